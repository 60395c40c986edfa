/**
 * The frame of the administrative programs, `kvorum cluster`, `token` and `security enforce`: their common flags, one
 * client, one action, and the exit status.
 */
import { Command, CommanderError } from 'commander';
import type { Client } from '@kvorum/client';
import { DEFAULT_SERVER, DEFAULT_TIMEOUT_MS } from '@kvorum/client';
import { ownClientNames } from '@kvorum/common/internal';
import type { ClusterAction } from './run-command.ts';
import { runClusterCommand } from './run-command.ts';
import { exitStatus } from '../process/exit-status.ts';
import { collectServers, parseTimeout } from '../arguments/flag-values.ts';
import { endByInterrupt } from '../process/interrupt.ts';
import { Output } from '../output/output.ts';
import { printError } from '../output/report.ts';
import type { Connection, ConnectionFlags } from '../arguments/connection-flags.ts';
import { connectionOf, hideTokenFromProcessList } from '../arguments/connection-flags.ts';
import { addSecurityFlags } from '../arguments/security-flags.ts';
import { explainError } from '../explain-error.ts';
import { namespaceRefusal } from '../namespace-refusal.ts';
import { targetClient } from '../target-client.ts';

interface Flags extends ConnectionFlags {
  readonly json?: boolean;
}

/** `ifUnknown` is the advice after an unknown outcome. */
export type RunAction = (action: ClusterAction, ifUnknown?: string) => Promise<void>;

export interface AdminProgram {
  readonly name: string;
  readonly description: string;
  readonly moreHelp: string;
  addCommands(program: Command, run: RunAction): void;
}

export async function runAdminProgram(definition: AdminProgram, argv: readonly string[]): Promise<number> {
  hideTokenFromProcessList(definition.name, argv);
  let status: number = exitStatus.done;
  const program = new Command(definition.name)
    .description(definition.description)
    .option(
      '-s, --server <HOST:PORT>',
      `any node of the cluster; repeatable; or a directory or a URL without a namespace, as in "kvorum client --help" (default: $KVORUM_URL or ${DEFAULT_SERVER})`,
      collectServers,
    )
    .option('--json', 'print the result or the error as one JSON object')
    .option(
      '--timeout <DURATION>',
      `how long each request may take, such as 10s; a number without a unit is milliseconds (default: ${DEFAULT_TIMEOUT_MS})`,
      parseTimeout,
    )
    .addHelpText('afterAll', definition.moreHelp)
    .showHelpAfterError(`"${definition.name} --help" lists the commands and flags`)
    .configureHelp({ helpWidth: 120, showGlobalOptions: true })
    .exitOverride();
  definition.addCommands(addSecurityFlags(program), async (action, ifUnknown) => {
    status = await inProcess(definition.name, program.opts<Flags>(), action, ifUnknown);
  });
  try {
    await program.parseAsync(argv, { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitStatus.done : exitStatus.usage;
    throw error;
  }
}

/** Runs the action on the standard streams. The first Ctrl-C aborts its signal. */
async function inProcess(
  name: string,
  flags: Flags,
  action: ClusterAction,
  ifUnknown: string | undefined,
): Promise<number> {
  const isJson = flags.json ?? false;
  const output = new Output(process.stdout, process.stderr, process.env);
  let connection: Connection;
  let client: Client;
  try {
    connection = connectionOf(flags);
    client = await clientOf(name, connection);
  } catch (error) {
    const shown = explainError(error, undefined, []);
    if (shown === undefined) throw error;
    printError({ output, isJson }, shown);
    return output.finish(exitStatus.usage);
  }
  const interrupted = new AbortController();
  const interrupt = (): void => {
    endByInterrupt();
    interrupted.abort();
  };
  process.once('SIGINT', interrupt);
  try {
    const { timeoutMs, caFile } = connection;
    const context = { client, caFile, isJson, timeoutMs, input: process.stdin, output, signal: interrupted.signal };
    return await runClusterCommand(context, action, ifUnknown);
  } finally {
    process.off('SIGINT', interrupt);
    await client.close({ timeoutMs: 0 });
    // An open pipe that was read from would keep the process alive.
    process.stdin.destroy();
  }
}

function clientOf(program: string, { target, timeoutMs, security }: Connection): Promise<Client> {
  const namespace = target.url?.namespace;
  if (namespace !== undefined) throw namespaceRefusal(`"${program}"`, namespace);
  return targetClient(target, { name: ownClientNames.admin, timeoutMs, ...security });
}
