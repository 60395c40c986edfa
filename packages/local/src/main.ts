/**
 * The program `kvorum local`, which is also what `npm start` runs: a three-node cluster on this machine, with a prompt
 * and a dashboard. Leaving the prompt stops the servers; their data stays. Without a terminal, standard input is a
 * script. With `--no-prompt`, it runs until a signal.
 */
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, hideTokens } from '@kvorum/client';
import { runSession } from '@kvorum/cli';
import { programsEnded } from '@kvorum/cli/internal';
import { hideFromGit, makeDirectory, unblockTerminal } from '@kvorum/server';
import { explainError, permissionModelRefusal } from '@kvorum/server/internal';
import type { Spinner } from 'yocto-spinner';
import yoctoSpinner from 'yocto-spinner';
import type { ControlServer } from './control/control-server.ts';
import { deferExit } from './defer-exit.ts';
import { noteFirstStart } from './first-start.ts';
import type { Flags } from './flags.ts';
import { help, parseFlags } from './flags.ts';
import { hasCluster } from './folders.ts';
import { LocalCluster } from './local-cluster.ts';
import { runUnattended, serveUnattended } from './unattended.ts';

export async function main(argv: readonly string[]): Promise<number> {
  let flags: Flags | undefined;
  try {
    flags = parseFlags(argv);
  } catch (error) {
    process.stderr.write(`error: ${hideTokens((error as Error).message)}\n"kvorum local --help" explains the flags\n`);
    return 1;
  }
  if (flags === undefined) {
    process.stdout.write(help);
    return 0;
  }
  const refusal = permissionModelRefusal();
  if (refusal !== undefined) {
    process.stderr.write(`cannot start the cluster: ${refusal}\n`);
    return 1;
  }
  // This process restarts the servers and serves the dashboard, also while the terminal takes no output.
  unblockTerminal();
  const mode = modeOf(flags);
  if (mode === 'unattended') return runUnattended((signal) => run(flags, mode, signal));
  const status = await deferExit((signal) => run(flags, mode, signal));
  // Whatever standard input may still have to say.
  process.stdin.destroy();
  return status;
}

/** Who uses the cluster: a person at a prompt, the commands of standard input, or only other programs. */
type Mode = 'prompt' | 'script' | 'unattended';

function modeOf({ noPrompt }: Flags): Mode {
  if (noPrompt) return 'unattended';
  return process.stdin.isTTY && process.stdout.isTTY ? 'prompt' : 'script';
}

const INPUT_ENDED = 'Standard input has ended, so the servers stop. With --no-prompt, they keep running.\n';
const ADMIN_TIMEOUT_MS = 20_000;
/** How long an aborted session may take to end. It may be stuck at a question, or on output that nobody reads. */
const SESSION_END_MS = 2000;

async function run(flags: Flags, mode: Mode, signal: AbortSignal): Promise<number> {
  const { firstPort, redisPort, redisAllowFlush } = flags;
  const directory = path.resolve('.kvorum', 'local');
  const interactive = mode === 'prompt';
  const spinner = interactive ? startSpinner('Starting the servers ...') : undefined;
  const onNotice = (message: string): void => {
    if (spinner === undefined) process.stderr.write(`${message}\n`);
    else spinner.info(message).start();
  };
  const undoFirstStart = noteFirstStart(directory);
  let cluster: LocalCluster | undefined;
  let hasStarted = false;
  try {
    makeDirectory(directory);
    hideFromGit(directory);
    const wantsSingleLeader = redisPort !== undefined && !hasCluster(directory);
    cluster = await LocalCluster.start(directory, { firstPort, redisPort, redisAllowFlush, onNotice, signal });
    await cluster.ready();
    hasStarted = true;
    if (wantsSingleLeader) await setSingleLeader(cluster, signal);
    spinner?.success(`The servers listen on ${cluster.addresses.join(', ')}; their data and logs are in ${directory}`);
    return await Promise.race([serve(cluster, flags, mode, signal), abandonSession(signal)]);
  } catch (error) {
    if (signal.aborted) {
      spinner?.stop();
      return 1;
    }
    const message = error instanceof Error ? explainError(error) : String(error);
    if (spinner === undefined) process.stderr.write(`cannot start the cluster: ${message}\n`);
    else spinner.error(`Cannot start the cluster: ${message}`);
    return 1;
  } finally {
    await stopWithSpinner(cluster, interactive);
    if (!hasStarted) undoFirstStart();
  }
}

/** The first server has the Redis port that the user chose, and commands are fastest at the node that leads. */
async function setSingleLeader({ addresses }: LocalCluster, signal: AbortSignal): Promise<void> {
  const client = await connect({ servers: addresses, tls: false });
  try {
    await client.cluster.change({ type: 'leaders', mode: 'single' }, { timeoutMs: ADMIN_TIMEOUT_MS, signal });
  } finally {
    await client.close();
  }
}

/** Resolves when an aborted session has had its time. The program of a `lock` keeps its servers until it has ended. */
async function abandonSession(signal: AbortSignal): Promise<number> {
  if (!signal.aborted) await once(signal, 'abort');
  await programsEnded();
  await delay(SESSION_END_MS, undefined, { ref: false });
  return 1;
}

async function serve(cluster: LocalCluster, flags: Flags, mode: Mode, signal: AbortSignal): Promise<number> {
  const client = await connect({ servers: cluster.addresses, tls: false });
  let dashboard: ControlServer | undefined;
  try {
    // All servers run this binary, so an upgrade is complete.
    await client.cluster.finalize({ timeoutMs: ADMIN_TIMEOUT_MS, signal });
    const { startControlServer } = await import('./control/control-server.ts');
    dashboard = await startControlServer(cluster, client);
    printAddresses(cluster, dashboard, mode);
    if (mode === 'unattended') return await serveUnattended(cluster, signal);
    const status = await runSession({
      client,
      interactive: mode === 'prompt',
      continueOnError: flags.continueOnError,
      signal,
      dashboard: dashboard.link,
      news: cluster.news.subscribe([]),
    });
    if (mode === 'script' && process.stdin.readableEnded && !signal.aborted) process.stderr.write(INPUT_ENDED);
    return status;
  } finally {
    await dashboard?.close();
    await client.close({ timeoutMs: 0 });
  }
}

/** The standard output of a script holds only its results. The dashboard's token appears there only at a prompt. */
function printAddresses({ redisUrl, redisAddresses }: LocalCluster, { link }: ControlServer, mode: Mode): void {
  const { stdout, stderr } = process;
  if (redisUrl !== undefined) {
    const lines = [`Redis: ${redisUrl}`, `Redis for caches: ${redisUrl}/1`, `Sentinels: ${redisAddresses.join(',')}`];
    (mode === 'script' ? stderr : stdout).write(`${lines.join('\n')}\n`);
  }
  (mode === 'prompt' ? stdout : stderr).write(`Dashboard: ${link}\n`);
}

async function stopWithSpinner(cluster: LocalCluster | undefined, interactive: boolean): Promise<void> {
  const spinner = interactive ? startSpinner('Stopping the servers ...') : undefined;
  await cluster?.stop();
  spinner?.success('The servers have stopped');
}

function startSpinner(text: string): Spinner {
  // The spinner's own signal handlers would exit at once.
  return yoctoSpinner({ text, handleSignals: false }).start();
}
