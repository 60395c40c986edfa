/**
 * The program `kvorum cluster`: commands that administer a running cluster.
 */
import { Command, CommanderError } from 'commander';
import type { Client } from '@kvorum/client';
import { createClient, DEFAULT_SERVER, DEFAULT_TIMEOUT_MS, KvorumError } from '@kvorum/client';
import { exitStatus, statusOfError } from './exit-status.ts';
import { collectServers, parseTimeout } from './flag-values.ts';
import { HumanPrinter } from './human-printer.ts';
import { runCommands } from './index.ts';
import { JsonPrinter } from './json-printer.ts';
import { Output } from './output.ts';

interface Flags {
  readonly server?: string[];
  readonly json?: boolean;
  readonly timeout: number;
}

/** Resolves with the exit status. */
type Action = (client: Client, flags: Flags) => Promise<number>;

const moreHelp = `
To upgrade a cluster, restart one node at a time with the new release, then finalize. Until then, any node can return to the
previous release. After finalizing, rollback is not possible.

Exit status: 0 success; 1 usage error, or the output cannot be written; 2 no node answers, or finalize finds a member that is down or
runs an older release; 4 the outcome is unknown, so repeat the command.

Examples:
  kvorum cluster status -s 10.0.0.1:45678
  kvorum cluster finalize -s 10.0.0.1:45678
`;

export async function clusterMain(argv: readonly string[]): Promise<number> {
  let status: number = exitStatus.done;
  const program = new Command('kvorum cluster')
    .description('Administers a running Kvorum cluster.')
    .option(
      '-s, --server <HOST:PORT>',
      `any node of the cluster; repeatable (default: ${DEFAULT_SERVER})`,
      collectServers,
    )
    .option('--json', 'print the result or the error as one JSON object')
    .option('--timeout <MS>', 'how long the command may take, in milliseconds', parseTimeout, DEFAULT_TIMEOUT_MS)
    .addHelpText('afterAll', moreHelp)
    .showHelpAfterError('"kvorum cluster --help" lists the commands and flags')
    .configureHelp({ helpWidth: 120, showGlobalOptions: true })
    .exitOverride();
  const add = (name: string, description: string, action: Action): void => {
    program
      .command(name)
      .description(description)
      .action(async () => {
        status = await withClient(program.opts<Flags>(), action);
      });
  };
  add('status', 'show health, the release of each node and the cluster version', showStatus);
  add('finalize', 'finish an upgrade: raise the cluster version, which rules out a rollback', finalize);
  try {
    await program.parseAsync(argv, { from: 'user' });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? exitStatus.done : exitStatus.usage;
    throw error;
  }
}

async function withClient(flags: Flags, action: Action): Promise<number> {
  const client = createClient({ servers: flags.server ?? DEFAULT_SERVER, timeoutMs: flags.timeout });
  try {
    return await action(client, flags);
  } finally {
    await client.close();
  }
}

function showStatus(client: Client, { json = false, timeout }: Flags): Promise<number> {
  return runCommands({ client, json, timeoutMs: timeout }, { type: 'command', words: ['status'] });
}

async function finalize(client: Client, { json = false }: Flags): Promise<number> {
  const output = new Output(process.stdout, process.stderr, process.env);
  const printer = json ? new JsonPrinter(output) : new HumanPrinter(output);
  try {
    printer.result({ type: 'finalized', ...(await client.cluster.finalize()) }, undefined);
    return await output.finish(exitStatus.done);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    printer.error(error);
    return output.finish(statusOfError(error));
  }
}
