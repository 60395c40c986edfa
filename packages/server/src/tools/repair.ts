/**
 * `kvorum server repair DIR`: prepares a node with a corrupt log or state to fetch both from the other members at its
 * next start.
 */
import path from 'node:path';
import { Command } from 'commander';
import { repair } from '../adapters/storage/repair.ts';
import { explainError } from '../adapters/storage/system-error.ts';

export async function main(): Promise<void> {
  const command = new Command('kvorum server repair')
    .description(
      'Repairs a node whose data is corrupt by moving its log and state aside. At its next start the node recovers both ' +
        'from the other members of its groups, which keep serving, and then resumes voting. All other members must be up. ' +
        'Repair one server at a time. If a majority is damaged, run "kvorum server salvage" before any repair, and "kvorum cluster recover" after the last.',
    )
    .argument('<dir>', 'the --data-dir of the server, which must be stopped')
    .option(
      '--force',
      'repair even if no corruption is found, for example on a member that "kvorum client verify" reports',
    )
    .addHelpText(
      'after',
      '\nExit status: 0 success; 1 an error, and nothing was changed; 4 an error after the repair began.',
    )
    .allowExcessArguments(false)
    .parse(process.argv.slice(3), { from: 'user' });

  const directory = path.resolve(command.args[0] as string);
  const { force = false } = command.opts<{ force?: boolean }>();
  let hasBegun = false;
  const fail = (error: Error): void => {
    const outcome = hasBegun ? 'may be partly repaired' : 'was not repaired';
    const remedy = hasBegun ? '; remove the cause, then repeat the repair with --force' : '';
    process.stderr.write(`kvorum server repair: ${directory} ${outcome}: ${explainError(error)}${remedy}\n`);
    process.exitCode = hasBegun ? 4 : 1;
  };
  // A commit that fails throws in the background, and never completes.
  process.once('uncaughtException', (error) => {
    fail(error);
    process.exit();
  });
  try {
    const { cluster, node, setAside } = await repair(directory, force, () => {
      hasBegun = true;
    });
    const whereabouts =
      setAside.length === 0 ? 'missing, so nothing was set aside' : `in ${setAside.join(' and ')} now`;
    process.stdout.write(
      `The log and the state of n${node} of cluster ${cluster} are ${whereabouts}.\n` +
        'Start the server as before: it recovers both from the other members, and logs when it resumes voting.\n' +
        'Until then, keep the corrupt files and REPAIR NO SERVER THAT CAN STILL START: writes that a majority has lost may be gone.\n' +
        'If another server cannot start either, "kvorum cluster status" shows whether a majority is left. Without one, keep a copy with\n' +
        '"kvorum server salvage" first. Then repair and start that server too, and run "kvorum cluster recover".\n',
    );
  } catch (error) {
    fail(error as Error);
  }
}
