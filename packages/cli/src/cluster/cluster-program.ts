/**
 * The program `kvorum cluster`: the commands, flags and help for administering a running cluster.
 */
import type { Command } from 'commander';
import { Argument, InvalidArgumentError } from 'commander';
import type { ChangeRequest } from '@kvorum/client';
import { escapesOption } from '../arguments/escapes-flag.ts';
import type { RunAction } from './admin-program.ts';
import { runAdminProgram } from './admin-program.ts';
import { runCanStop } from './can-stop-command.ts';
import type { ChangeFlags } from './change-commands.ts';
import { runChange, runRecover } from './change-commands.ts';
import type { ClientsFlags } from './clients-command.ts';
import { runClients } from './clients-command.ts';
import type { PurgeFlags } from './history-commands.ts';
import { runPurgeHistory } from './history-commands.ts';
import type { ClusterCommandContext } from './run-command.ts';
import { runScrub } from './scrub-command.ts';
import { defineBackupInterval, defineHistory, defineLeaders, defineQuota, REPEAT } from './setting-commands.ts';
import { runStatus } from './status-command.ts';
import { collectAddresses, parseClientName } from '../arguments/flag-values.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';

const splitHelp = `
Each node first copies its data while the cluster serves, and needs free disk space for that copy. Until the copy is
complete, "kvorum cluster cancel" stops the split. Writes then pause briefly. Partitions never merge, and more
transactions span partitions afterwards.
`;

const moreHelp = `
A change prints its plan, asks for confirmation, shows its progress, and returns when it is complete. --yes skips the question,
and --dry-run only prints the plan. Ctrl-C detaches: the change continues in the cluster. Repeating a command is safe, and
resumes waiting. --timeout does not limit moves.

To upgrade a cluster, restart one node at a time with the new release, then finalize. Until then, any node can return to the
previous release. After finalizing, rollback is not possible. A cluster that is older, or was never finalized under the
previous release, raises its version by itself, irreversibly: stop all nodes and copy their data directories first.

Sizes: 16G, 16Gi and 16GiB are the same binary size, and 16GB is decimal; likewise with K, M and T.

Exit status: 0 success; 1 usage error, the change is refused or not confirmed, or the output cannot be written; 2 a node or a
quorum that the command needs does not answer, or runs an older release; 3 the change was cancelled or rolled back, the node
cannot be stopped, a file is damaged, a node still has purged values, or there is no client to disconnect; 4 the outcome is
unknown or could not be printed, so repeat the command; 5 access denied; 130 interrupted or detached.

Examples:
  kvorum cluster status -s 10.0.0.1:45678
  kvorum cluster clients --token-name shop --disconnect
  kvorum cluster add 10.0.0.4:45678 10.0.0.5:45678 -s 10.0.0.1:45678
  kvorum cluster set replication 5 --dry-run
  kvorum cluster set partitions 12
  kvorum cluster set leaders single n2
  kvorum cluster set history --age 7d --size 4GiB --keep-previous config/
  kvorum cluster set quota logs/ --size 16GiB
  kvorum cluster quota
  kvorum cluster purge history secrets/ --prefix
  kvorum cluster drain n2 --yes
  kvorum cluster can-stop n3 --wait
  kvorum cluster finalize -s 10.0.0.1:45678
`;

export function clusterMain(argv: readonly string[]): Promise<number> {
  const description = 'Administers a running Kvorum cluster.';
  return runAdminProgram({ name: 'kvorum cluster', description, moreHelp, addCommands }, argv);
}

function addCommands(program: Command, run: RunAction): void {
  const changeCommand = (name: string, description: string, yes?: string): Command =>
    withChangeFlags(program.command(name).description(description), yes);
  const change = (request: ChangeRequest, flags: ChangeFlags): Promise<void> =>
    run((context) => runChange(context, request, flags));

  program
    .command('status')
    .description('show health, versions, security, nodes, spares and the change in progress')
    .action(() => run(runStatus));
  program
    .command('clients')
    .description("list each node's connections by token, address and client name, or disconnect some")
    .option('--node <NODE>', 'only at this node: a name such as n3, or an address')
    .option('--token-name <NAME>', 'only the clients that use this token', parseClientName)
    .option('--address <IP>', 'only the clients at this address, or behind a proxy there', parseClientName)
    .option('--name <NAME>', 'only the clients with this name; "" selects those without one', parseClientName)
    .option('--disconnect', 'close the selected connections; needs the role admin')
    .action((flags: ClientsFlags) => run((context) => runClients(context, flags)));
  program
    .command('can-stop')
    .description('succeed only if every group keeps a caught-up majority without the node or host')
    .argument('<NODE>', 'a name such as n3, an address, or a host without a port for all its nodes')
    .option('--wait', 'wait until that is so, without a time limit')
    .action((node: string, { wait = false }: { wait?: boolean }) => run((context) => runCanStop(context, node, wait)));
  program
    .command('scrub')
    .description('make nodes reread their files, and succeed only if none is damaged')
    .argument('[NODE...]', 'a name such as n3, or an address (default: every member)')
    .option('--no-wait', 'return once the scrubs have started')
    .action((lists: string[], { wait }: { wait: boolean }) => {
      const nodes = lists.flatMap((list) => list.split(','));
      return run((context) => runScrub(context, nodes, wait));
    });
  changeCommand('add', 'make members of waiting spares, and move replicas onto them')
    .argument('<HOST:PORT...>', 'the address of a spare: a server that was started with -s MEMBER', collectAddresses)
    .action((addresses: string[], flags: ChangeFlags) => change({ type: 'add', addresses }, flags));
  changeCommand('drain', 'move all replicas off nodes, alive or dead, and remove the nodes')
    .argument('<NODE...>', 'a name such as n3, or an address')
    .action((nodes: string[], flags: ChangeFlags) =>
      change({ type: 'drain', nodes: nodes.flatMap((list) => list.split(',')) }, flags),
    );
  changeCommand('rebalance', 'even out replicas and leaders, and spread each group over zones and hosts').action(
    (flags: ChangeFlags) => change({ type: 'rebalance' }, flags),
  );
  const set = changeCommand('set', 'change replication, partitions, leaders, history, quota or backup-interval');
  set
    .command('replication')
    .description('give every group N replicas')
    .argument('<N>', 'an odd number, at most the number of nodes', parseFactor)
    .action((factor: number) => change({ type: 'replication', factor }, set.opts()));
  set
    .command('partitions')
    .description('split the partitions until there are N')
    .argument('<N>', 'the present count times a whole number from 2 to 16', parseCount)
    .addHelpText('after', splitHelp)
    .action((count: number) => change({ type: 'partitions', count }, set.opts()));
  defineLeaders(set.command('leaders'), run);
  defineHistory(set.command('history'), run);
  defineQuota(set.command('quota'), run);
  defineBackupInterval(set.command('backup-interval'), run);
  defineHistory(withChangeFlags(program.command('history')), run);
  defineQuota(withChangeFlags(program.command('quota').alias('quotas')), run);
  changeCommand('purge', '"purge history" drops past changes, and erases their values from all files')
    .addArgument(new Argument('<WHAT>', 'what to purge').choices(['history']))
    .argument('[KEY]', 'only the changes of this key')
    .option('--prefix', 'take KEY as a prefix')
    .addOption(escapesOption())
    .option('--wait', 'wait for the erasure, and exit with status 3 if a node still has the values (default)')
    .option('--no-wait', 'return before the nodes have erased the values from their files')
    .action((_what: string, key: string | undefined, flags: PurgeFlags) =>
      run((context) => runPurgeHistory(context, { ...flags, key }), REPEAT),
    );
  changeCommand('cancel', 'stop the change in progress; completed moves stay').action((flags: ChangeFlags) =>
    change({ type: 'cancel' }, flags),
  );
  changeCommand(
    'recover',
    'restart groups that have permanently lost their majority; may lose writes and tear transactions',
    'has no effect: type the cluster id, or use --confirm',
  )
    .option('--confirm <CLUSTER_ID>', 'accept the loss of data without being asked')
    .action((flags: ChangeFlags) => run((context) => runRecover(context, flags)));
  program
    .command('finalize')
    .description('finish an upgrade: raise the cluster version, which rules out a rollback')
    .action(() => run(finalize));
}

function withChangeFlags(command: Command, yes = 'apply the plan without asking'): Command {
  return command.option('-y, --yes', yes).option('--dry-run', 'print the plan and change nothing');
}

async function finalize({ client, output, signal }: ClusterCommandContext): Promise<Report> {
  const { clusterVersion, changed } = await client.cluster.finalize({ signal });
  const line = ok(output, `the cluster version is ${changed ? 'now' : 'already'} ${clusterVersion}`);
  return { json: { command: 'finalize', clusterVersion, changed }, lines: [line], hasWritten: changed };
}

function parseCount(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('A count of partitions is a whole number from 1, such as 12.');
}

function parseFactor(text: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('A replication factor is an odd number from 1, such as 3.');
}
