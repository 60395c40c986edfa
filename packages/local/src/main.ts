/**
 * The program `kvorum local`, which is also what `npm start` runs: a three-node cluster on this machine, with a prompt
 * and a dashboard. Leaving the prompt stops the servers; their data stays. Without a terminal, standard input is a
 * script.
 */
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '@kvorum/client';
import { connect } from '@kvorum/client';
import { runSession } from '@kvorum/cli';
import { programsEnded } from '@kvorum/cli/internal';
import { makeIgnoredDirectory, unblockTerminal } from '@kvorum/server';
import type { Spinner } from 'yocto-spinner';
import yoctoSpinner from 'yocto-spinner';
import type { ControlServer } from './control/control-server.ts';
import { deferExit } from './defer-exit.ts';
import type { LocalClusterOptions } from './local-cluster.ts';
import { FIRST_PORT, LocalCluster, NODES_MAX, PORT_MAX } from './local-cluster.ts';

const help = `Usage: kvorum local [-p PORT] [--redis-port PORT]

Starts three servers on this machine and opens a prompt on them; leaving the prompt stops them. Their data and logs stay in
.kvorum/local of the directory it is started in. A server that dies is restarted. Without a terminal, standard input is
a script. Data of release 0.0, in the folders node-1..3, is migrated at the first start; those folders are kept.
The servers listen on loopback without TLS, and ignore KVORUM_* variables.
The command exits only after its servers have ended, also on a signal or an error.

It prints the link to a dashboard that can also kill, pause, restart and add nodes (up to ${NODES_MAX} in all) and run a small load.
The link contains a token that is valid until the prompt exits; without a terminal, the link goes to standard error.
The command "dashboard" prints it again.
A node that is killed there stays down until it is restarted. Added nodes start again with the cluster.

  -p, --port PORT    the first of three ports (default: ${FIRST_PORT}, others if they are taken; 0 picks free ports)
  --redis-port PORT  the first server also serves the Redis protocol there, and its URL is printed; 0 picks a free port
  -h, --help         show this help

Examples:
  kvorum local
  kvorum local --redis-port 6379
  printf 'put a 1\\nget a\\n' | kvorum local
`;

export async function main(argv: readonly string[]): Promise<number> {
  let ports: Ports | undefined;
  try {
    ports = parseFlags(argv);
  } catch (error) {
    process.stderr.write(`error: ${(error as Error).message}\n"kvorum local --help" explains the flags\n`);
    return 1;
  }
  if (ports === undefined) {
    process.stdout.write(help);
    return 0;
  }
  // This process restarts the servers and serves the dashboard, also while the terminal takes no output.
  unblockTerminal();
  const interactive = process.stdin.isTTY && process.stdout.isTTY;
  const status = await deferExit((signal) => run(ports, path.resolve('.kvorum', 'local'), interactive, signal));
  // Whatever standard input may still have to say.
  process.stdin.destroy();
  return status;
}

type Ports = Pick<LocalClusterOptions, 'firstPort' | 'redisPort'>;

/** Undefined: help is asked for. */
function parseFlags(argv: readonly string[]): Ports | undefined {
  const options = {
    port: { type: 'string', short: 'p' },
    'redis-port': { type: 'string' },
    help: { type: 'boolean', short: 'h' },
  } as const;
  const { values } = parseArgs({ args: [...argv], options });
  if (values.help === true) return undefined;
  const { port = String(FIRST_PORT), 'redis-port': redisPort } = values;
  return {
    firstPort: parsePort(port, PORT_MAX - 2),
    redisPort: redisPort === undefined ? undefined : parsePort(redisPort, PORT_MAX),
  };
}

function parsePort(text: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  throw new Error(`a port is a whole number from 0 to ${max}, not "${text}"`);
}

const FINALIZE_TIMEOUT_MS = 20_000;
/** How long an aborted session may take to end. It may be stuck at a question, or on output that nobody reads. */
const SESSION_END_MS = 2000;

async function run(ports: Ports, directory: string, interactive: boolean, signal: AbortSignal): Promise<number> {
  const spinner = interactive ? startSpinner('Starting the servers ...') : undefined;
  const onNotice = (message: string): void => {
    if (spinner === undefined) process.stderr.write(`${message}\n`);
    else spinner.info(message).start();
  };
  let cluster: LocalCluster | undefined;
  try {
    makeIgnoredDirectory(directory);
    cluster = await LocalCluster.start(directory, { ...ports, onNotice, signal });
    await cluster.ready();
    spinner?.success(`The servers listen on ${cluster.addresses.join(', ')}; their data and logs are in ${directory}`);
    return await Promise.race([openSession(cluster, interactive, signal), abandonSession(signal)]);
  } catch (error) {
    if (signal.aborted) {
      spinner?.stop();
      return 1;
    }
    const message = error instanceof Error ? error.message : String(error);
    if (spinner === undefined) process.stderr.write(`cannot start the cluster: ${message}\n`);
    else spinner.error(`Cannot start the cluster: ${message}`);
    return 1;
  } finally {
    await stopWithSpinner(cluster, interactive);
  }
}

/** Resolves when an aborted session has had its time. The program of a `lock` keeps its servers until it has ended. */
async function abandonSession(signal: AbortSignal): Promise<number> {
  if (!signal.aborted) await once(signal, 'abort');
  await programsEnded();
  await delay(SESSION_END_MS);
  return 1;
}

async function openSession(cluster: LocalCluster, interactive: boolean, signal: AbortSignal): Promise<number> {
  const client = await connect({ servers: cluster.addresses, tls: false });
  let dashboard: ControlServer | undefined;
  try {
    // All servers run this binary, so an upgrade is complete.
    await client.cluster.finalize({ timeoutMs: FINALIZE_TIMEOUT_MS, signal });
    dashboard = await openDashboard(cluster, client, interactive);
    return await runSession({
      client,
      interactive,
      signal,
      dashboard: dashboard.link,
      news: cluster.news.subscribe([]),
    });
  } finally {
    await dashboard?.close();
    await client.close({ timeoutMs: 0 });
  }
}

async function openDashboard(cluster: LocalCluster, client: Client, interactive: boolean): Promise<ControlServer> {
  const { startControlServer } = await import('./control/control-server.ts');
  const dashboard = await startControlServer(cluster, client);
  // The standard output of a script holds only its results.
  const output = interactive ? process.stdout : process.stderr;
  if (cluster.redisUrl !== undefined) output.write(`Redis: ${cluster.redisUrl}\n`);
  output.write(`Dashboard: ${dashboard.link}\n`);
  return dashboard;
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
