/**
 * The entry point of `kvorum client`: parses the flags, runs one session on one client, and returns the exit status.
 */
import { CommanderError } from 'commander';
import type { Client } from '@kvorum/client';
import { inTermsOfFlags } from '@kvorum/common/internal';
import { hideTokenFromProcessList } from './arguments/connection-flags.ts';
import { ClaimableOutput } from './output/claimable-output.ts';
import { exitStatus, SIGNALLED } from './process/exit-status.ts';
import { runCommands, runSession } from './index.ts';
import { endByInterrupt } from './process/interrupt.ts';
import { explainAlteredArguments } from './process/process-arguments.ts';
import type { Invocation } from './program.ts';
import { parseInvocation } from './program.ts';
import { Session } from './session/session.ts';
import { withSpinner } from './output/spinner.ts';
import { guardStandardOutput } from './process/standard-streams.ts';
import { targetClient } from './target-client.ts';
import { isTerminal } from './text/style.ts';
import { hideRedisPassword } from './arguments/redis-url.ts';
import { ValueSource } from './input/value-source.ts';

export { clusterMain } from './cluster/cluster-program.ts';
export { enforceMain } from './access/enforce-program.ts';
export { tokenMain } from './access/token-program.ts';

/** How long the client retries while all servers refuse connections, in case one of them is just starting. */
const GIVE_UP_REFUSED_MS = 2000;

const SIGNAL_NUMBERS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;

export async function main(argv: readonly string[]): Promise<number> {
  guardStandardOutput();
  const altered = explainAlteredArguments(argv);
  if (altered !== undefined) {
    process.stderr.write(`error: ${altered}\n`);
    return exitStatus.usage;
  }
  hideTokenFromProcessList('kvorum client', argv);
  // The title replaces the arguments in process lists.
  const line = ['kvorum', ...argv].join(' ').replaceAll('\n', ';');
  if (/\bimport\b/i.test(line) && hideRedisPassword(line) !== line) process.title = 'kvorum client import';
  let invocation: Invocation;
  try {
    invocation = parseInvocation(argv);
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitStatus.done : exitStatus.usage;
    throw error;
  }
  // These signals are for the program that `lock` runs. Without a listener, SIGUSR1 opens the debugger of Node.js.
  for (const name of ['SIGUSR1', 'SIGUSR2']) process.on(name, () => undefined);
  process.once('SIGINT', endByInterrupt);
  const stop = new AbortController();
  let signalStatus = 0;
  for (const name of Object.keys(SIGNAL_NUMBERS) as (keyof typeof SIGNAL_NUMBERS)[]) {
    process.once(name, () => {
      // `lock` listens too while it runs a program. It passes the signal on, and the program decides the exit status.
      const isPassedOn = invocation.words.length > 0 && process.listenerCount(name) > 0;
      if (!isPassedOn) signalStatus = SIGNALLED + SIGNAL_NUMBERS[name];
      stop.abort();
    });
  }
  const { target, localPort, timeoutMs, after, security } = invocation;
  const giveUpRefusedMs = Math.min(GIVE_UP_REFUSED_MS, timeoutMs);
  // The library reads KVORUM_CLIENT_NAME itself if it is given no name.
  const defaultName = process.env['KVORUM_CLIENT_NAME'] ? undefined : 'kvorum-client';
  const name = invocation.name ?? defaultName;
  let client: Client;
  try {
    const { signal } = stop;
    client = await targetClient(target, { name, localPort, timeoutMs, giveUpRefusedMs, after, signal, ...security });
  } catch (error) {
    process.stderr.write(`error: ${inTermsOfFlags((error as Error).message)}\n`);
    return exitStatus.usage;
  }
  try {
    const status = await run(invocation, client, stop.signal);
    return status === exitStatus.unknown || signalStatus === 0 ? status : signalStatus;
  } finally {
    await client.close({ timeoutMs: 0 });
    // A script that was left early would otherwise go on waiting for its input.
    process.stdin.destroy();
  }
}

async function run(invocation: Invocation, client: Client, signal: AbortSignal): Promise<number> {
  const { json, level, timeoutMs, parallel, continueOnError, words, execute } = invocation;
  const dashboard = dashboardLink(invocation);
  const program = programWords(invocation);
  const namespace = invocation.target.url?.namespace;
  const options = { client, namespace, json, level, timeoutMs, parallel, continueOnError, signal, dashboard, program };
  if (words.length > 0) return runCommands(options, { type: 'command', words });
  if (execute !== undefined) return runCommands(options, { type: 'text', text: execute });
  const interactive = isTerminal(process.stdin) && isTerminal(process.stdout);
  if (interactive) {
    const failureStatus = await waitForCluster(options);
    if (failureStatus !== undefined) return failureStatus;
  }
  return runSession({ ...options, interactive });
}

function programWords({ shellWords }: Invocation): string[] {
  const launcher = process.env['npm_command'] === 'exec' ? ['npx'] : [];
  return [...launcher, 'kvorum', 'client', ...shellWords];
}

/** Every node serves the dashboard on its own port, with TLS if the client uses TLS. A directory has none. */
function dashboardLink({ target, servers, isTls }: Invocation): string | undefined {
  if (target.directory !== undefined) return undefined;
  return `${isTls ? 'https' : 'http'}://${servers[0]}/ui/`;
}

/** Returns undefined if the prompt can open, because a cluster exists or is forming; otherwise the exit status. */
async function waitForCluster(options: {
  readonly client: Client;
  readonly json: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}): Promise<number | undefined> {
  const { client, signal } = options;
  const output = new ClaimableOutput(process.stdout, process.stderr, process.env);
  try {
    await withSpinner(output, 'connecting ...', () => client.ready({ signal }));
    return undefined;
  } catch (error) {
    const session = new Session({ ...options, output, values: new ValueSource() });
    const status = session.showError(error);
    return client.connected.length > 0 && !signal.aborted ? undefined : status;
  } finally {
    await output.release();
  }
}
