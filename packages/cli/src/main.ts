/**
 * The program `kvorum client`: flags, one client, one session, the exit status.
 */
import { CommanderError } from 'commander';
import type { Client } from '@kvorum/client';
import { createClient } from '@kvorum/client';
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
import { isTerminal } from './text/style.ts';
import { hideRedisPassword } from './arguments/redis-url.ts';
import { ValueSource } from './input/value-source.ts';

export { clusterMain } from './cluster/cluster-program.ts';
export { enforceMain } from './access/enforce-program.ts';
export { tokenMain } from './access/token-program.ts';

/** With all servers refusing, waiting on is of little use; one that is being started still gets this long. */
const GIVE_UP_REFUSED_MS = 2000;

const signals = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;

export async function main(argv: readonly string[]): Promise<number> {
  guardStandardOutput();
  const altered = explainAlteredArguments(argv);
  if (altered !== undefined) {
    process.stderr.write(`error: ${altered}\n`);
    return exitStatus.usage;
  }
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
  // These are for the program of `lock`. Without a listener, SIGUSR1 opens the debugger of Node.js.
  for (const name of ['SIGUSR1', 'SIGUSR2']) process.on(name, () => undefined);
  process.once('SIGINT', endByInterrupt);
  const stop = new AbortController();
  let signalled = 0;
  for (const name of Object.keys(signals) as (keyof typeof signals)[]) {
    process.once(name, () => {
      // `lock` listens too while it runs a program. It passes the signal on, and the program decides the exit status.
      const isPassedOn = invocation.words.length > 0 && process.listenerCount(name) > 0;
      if (!isPassedOn) signalled = SIGNALLED + signals[name];
      stop.abort();
    });
  }
  const { servers, localPort, timeoutMs, after, security } = invocation;
  const giveUpRefusedMs = Math.min(GIVE_UP_REFUSED_MS, timeoutMs);
  // The library reads the variable.
  const name = invocation.name ?? (process.env['KVORUM_CLIENT_NAME'] ? undefined : 'kvorum-client');
  let client: Client;
  try {
    client = createClient({ servers, name, localPort, timeoutMs, giveUpRefusedMs, after, ...security });
  } catch (error) {
    process.stderr.write(`error: ${(error as Error).message}\n`);
    return exitStatus.usage;
  }
  try {
    const status = await run(invocation, client, stop.signal);
    return status === exitStatus.unknown || signalled === 0 ? status : signalled;
  } finally {
    await client.close({ timeoutMs: 0 });
    // A script that was left early would otherwise go on waiting for its input.
    process.stdin.destroy();
  }
}

async function run(invocation: Invocation, client: Client, signal: AbortSignal): Promise<number> {
  const { json, level, timeoutMs, parallel, words, execute } = invocation;
  const [dashboard, program] = [dashboardLink(invocation), programWords(invocation)];
  const options = { client, json, level, timeoutMs, parallel, signal, dashboard, program };
  if (words.length > 0) return runCommands(options, { type: 'command', words });
  if (execute !== undefined) return runCommands(options, { type: 'text', text: execute });
  const interactive = isTerminal(process.stdin) && isTerminal(process.stdout);
  if (interactive) {
    const failed = await waitForCluster(options);
    if (failed !== undefined) return failed;
  }
  return runSession({ ...options, interactive });
}

function programWords({ servers, securityWords }: Invocation): string[] {
  const launcher = process.env['npm_command'] === 'exec' ? ['npx'] : [];
  return [...launcher, 'kvorum', 'client', '-s', servers.join(','), ...securityWords];
}

/** Every node serves the dashboard on its own port, with TLS if the client uses TLS. */
function dashboardLink({ servers, security }: Invocation): string {
  const { KVORUM_CA_FILE, KVORUM_TOKEN_FILE } = process.env;
  const credentials = [security.tls, security.tokenFile, KVORUM_CA_FILE, KVORUM_TOKEN_FILE];
  const usesTls = credentials.some(Boolean) || servers.some((server) => /^(?:wss|https):/i.test(server));
  return `${usesTls ? 'https' : 'http'}://${servers[0]?.replaceAll(/^\w+:\/\/|\/$/gi, '')}/ui/`;
}

/** Undefined when the prompt can be opened: there is a cluster, or one that is being formed. */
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
    const status = new Session({ ...options, output, values: new ValueSource() }).showError(error);
    return client.connected.length > 0 && !signal.aborted ? undefined : status;
  } finally {
    await output.release();
  }
}
