/**
 * The frame of the administrative programs, `kvorum cluster`, `token` and `security enforce`: their common flags, one
 * client, one action, and the exit status.
 */
import { Command, CommanderError } from 'commander';
import type { Client } from '@kvorum/client';
import { createClient, DEFAULT_SERVER, DEFAULT_TIMEOUT_MS, KvorumError } from '@kvorum/client';
import { ownClientNames } from '@kvorum/common/internal';
import type { ClusterAction } from './run-command.ts';
import { runClusterCommand } from './run-command.ts';
import { exitStatus } from '../process/exit-status.ts';
import { collectServers, parseTimeout } from '../arguments/flag-values.ts';
import { endByInterrupt } from '../process/interrupt.ts';
import { Output } from '../output/output.ts';
import { printError } from '../output/report.ts';
import type { SecurityFlags } from '../arguments/security-flags.ts';
import { addSecurityFlags, securityOptions } from '../arguments/security-flags.ts';

interface Flags extends SecurityFlags {
  readonly server?: string[];
  readonly json?: boolean;
  readonly timeout: number;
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
  let status: number = exitStatus.done;
  const program = new Command(definition.name)
    .description(definition.description)
    .option(
      '-s, --server <HOST:PORT>',
      `any node of the cluster; repeatable; wss://HOST:PORT requires TLS (default: ${DEFAULT_SERVER})`,
      collectServers,
    )
    .option('--json', 'print the result or the error as one JSON object')
    .option(
      '--timeout <DURATION>',
      'how long each request may take, such as 10s; a number without a unit is milliseconds',
      parseTimeout,
      DEFAULT_TIMEOUT_MS,
    )
    .addHelpText('afterAll', definition.moreHelp)
    .showHelpAfterError(`"${definition.name} --help" lists the commands and flags`)
    .configureHelp({ helpWidth: 120, showGlobalOptions: true })
    .exitOverride();
  definition.addCommands(addSecurityFlags(program), async (action, ifUnknown) => {
    status = await inProcess(program.opts<Flags>(), action, ifUnknown);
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
async function inProcess(flags: Flags, action: ClusterAction, ifUnknown: string | undefined): Promise<number> {
  const { server = DEFAULT_SERVER, json: isJson = false, timeout: timeoutMs } = flags;
  const output = new Output(process.stdout, process.stderr, process.env);
  let client: Client;
  try {
    client = createClient({ servers: server, name: ownClientNames.admin, timeoutMs, ...securityOptions(flags) });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    printError({ output, isJson }, error);
    return output.finish(exitStatus.usage);
  }
  const interrupted = new AbortController();
  const interrupt = (): void => {
    endByInterrupt();
    interrupted.abort();
  };
  process.once('SIGINT', interrupt);
  try {
    const context = { client, isJson, timeoutMs, input: process.stdin, output, signal: interrupted.signal };
    return await runClusterCommand(context, action, ifUnknown);
  } finally {
    process.off('SIGINT', interrupt);
    await client.close({ timeoutMs: 0 });
    // An open pipe that was read from would keep the process alive.
    process.stdin.destroy();
  }
}
