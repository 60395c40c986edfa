/**
 * `kvorum server repair DIR`: has a node with a damaged log or state get them from the other members at its next start.
 */
import path from 'node:path';
import { Command } from 'commander';
import { repair } from './adapters/storage/repair.ts';

export async function main(): Promise<void> {
  const command = new Command('kvorum server repair')
    .description(
      'For a server that stops because its data are damaged. Sets its log and its state aside; when it is started again, it gets both ' +
        'from the other members of its groups while they serve, and votes again once it has them. They must all be there for that. ' +
        'Repair one server after the other: what most members have forgotten is lost.',
    )
    .argument('<dir>', 'the --data-dir of the server, which must not run')
    .option('--force', 'also when nothing is found to be damaged, as for a member that "kvorum client verify" names')
    .allowExcessArguments(false)
    .parse(process.argv.slice(3), { from: 'user' });

  const directory = path.resolve(command.args[0] as string);
  try {
    const { cluster, node, setAside } = await repair(directory, command.opts<{ force?: boolean }>().force === true);
    const whereabouts =
      setAside.length === 0 ? 'missing, so nothing was set aside' : `in ${setAside.join(' and ')} now`;
    process.stdout.write(
      `The log and the state of n${node} of cluster ${cluster} are ${whereabouts}.\n` +
        'Start the server as before: it gets both from the other members, and says when it votes again.\n' +
        'REPAIR NO OTHER SERVER BEFORE IT DOES: what most members have forgotten is lost. Then the damaged files can be deleted.\n',
    );
  } catch (error) {
    process.stderr.write(`kvorum server repair: ${directory} was not repaired: ${(error as Error).message}\n`);
    process.exitCode = 1;
  }
}
