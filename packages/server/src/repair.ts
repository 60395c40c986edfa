/** `kvorum server repair DIR`: prepares a node with a corrupt log or state to fetch both from the other members at its next start. */
import path from 'node:path';
import { Command } from 'commander';
import { repair } from './adapters/storage/repair.ts';

export async function main(): Promise<void> {
  const command = new Command('kvorum server repair')
    .description(
      'Repairs a node whose data is corrupt by moving its log and state aside. At its next start the node recovers both ' +
        'from the other members of its groups, which keep serving, and then resumes voting. All other members must be up. ' +
        'Repair one server at a time: data that a majority of members has lost cannot be recovered.',
    )
    .argument('<dir>', 'the --data-dir of the server, which must be stopped')
    .option(
      '--force',
      'repair even if no corruption is found, for example on a member that "kvorum client verify" reports',
    )
    .allowExcessArguments(false)
    .parse(process.argv.slice(3), { from: 'user' });

  const directory = path.resolve(command.args[0] as string);
  try {
    const { cluster, node, setAside } = await repair(directory, command.opts<{ force?: boolean }>().force === true);
    const whereabouts =
      setAside.length === 0 ? 'missing, so nothing was set aside' : `in ${setAside.join(' and ')} now`;
    process.stdout.write(
      `The log and the state of n${node} of cluster ${cluster} are ${whereabouts}.\n` +
        'Start the server as before: it recovers both from the other members, and logs when it resumes voting.\n' +
        'REPAIR NO OTHER SERVER BEFORE IT DOES: data that a majority has lost cannot be recovered. Afterwards you can delete the corrupt files.\n',
    );
  } catch (error) {
    process.stderr.write(`kvorum server repair: ${directory} was not repaired: ${(error as Error).message}\n`);
    process.exitCode = 1;
  }
}
