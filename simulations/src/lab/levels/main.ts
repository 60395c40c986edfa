/** `kvorum levels`: runs a levels file, and exits with status 1 if the history violates its consistency level. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { levelNames, parseLevel } from '@kvorum/client/core';
import { protocols } from '@kvorum/server/core';
import { FileProblem } from 'kvorum/file-source';
import { terminalOutput } from '../../cli/console.ts';
import { positiveInteger, protocolName } from '../../cli/flag-values.ts';
import { delayOption, LOAD_DELAY_MS } from '../flags.ts';
import type { Delay } from '../lab-world.ts';
import { labTimes } from '../lab-world.ts';
import { levelsWithoutLog } from './complaints.ts';
import { example, EXAMPLE_INTRODUCTION, EXAMPLE_NEXT_STEPS, exampleText } from './example.ts';
import { readLevelsFile } from './levels-file.ts';
import { levelsText } from './levels-text.ts';
import { runLevelsFile } from './run-levels-file.ts';

/** Clients give up an attempt after a second, and some requests take six sequential messages. */
const DELAY_MS_MAX = 100;

const FILE_HELP = `
The file lists the servers, the level and each client's requests: set, get, or sleep for up to one second.
Servers are numbered from 0, and a client talks only to its own. To start from the built-in example:
  kvorum levels --example > levels.json
  kvorum levels levels.json

In the output, times are simulated, and a version identifies the write that a request made or saw.
Levels: ${levelNames.join(', ')}.
The exit status is 0 if the history satisfies the level, and 1 if not.
`;

interface LevelsFlags {
  readonly protocol?: string;
  readonly level?: string;
  readonly delay: Delay;
  readonly seed: number;
  readonly json?: true;
  readonly example?: true;
}

new Command('kvorum levels')
  .description(
    'Simulates the servers and clients in a file, and checks that reads satisfy the requested consistency level.',
  )
  .argument('[file]', 'the servers and clients, in JSON (default: a built-in example)')
  .option('--protocol <name>', 'replication protocol; overrides the file', protocolName)
  .option('--level <level>', 'consistency level of reads; overrides the file', levelName)
  .addOption(delayOption().default(LOAD_DELAY_MS))
  .option('--seed <n>', 'random seed, which determines for example how long clients sleep', positiveInteger, 1)
  .option('--json', 'print one JSON object')
  .addOption(
    new Option('--example', 'print the file of the built-in example instead of running it').conflicts([
      'protocol',
      'level',
      'delay',
      'seed',
    ]),
  )
  .allowExcessArguments(false)
  .addHelpText('after', FILE_HELP)
  .action((name: string | undefined, flags: LevelsFlags, command: Command) => {
    const { protocol, level, delay, seed, json } = flags;
    const output = terminalOutput();
    if (flags.example === true) {
      if (name !== undefined)
        command.error(`error: --example takes no file; to save it: kvorum levels --example > ${name}`);
      output.print([exampleText()]);
      return;
    }
    const file =
      name === undefined
        ? { ...example, protocol: protocol ?? example.protocol, level: level ?? example.level }
        : orRefuse(command, () => readLevelsFile(name, { protocol, level }));
    const problem = delayProblem(delay, file.servers);
    if (problem !== undefined) command.error(`error: --delay: ${problem}`);
    const hasLog = protocols.get(file.protocol)?.traits.order === 'log';
    if (level !== undefined && !hasLog && !levelsWithoutLog.includes(level))
      command.error(`error: --level: with ${file.protocol}, choose one of ${levelsWithoutLog.join(', ')}`);
    const run = runLevelsFile(file, seed, labTimes(delay));
    if (json === true) output.print([JSON.stringify(run)]);
    else if (name !== undefined) output.print(levelsText(run));
    else output.print([...EXAMPLE_INTRODUCTION, '', ...levelsText(run), '', ...EXAMPLE_NEXT_STEPS]);
    process.exitCode = run.complaints.length === 0 ? 0 : 1;
  })
  .parse();

function levelName(text: string): string {
  if (parseLevel(text) !== undefined) return text;
  throw new InvalidArgumentError(`Choose one of ${levelNames.join(', ')}.`);
}

function orRefuse<T>(command: Command, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
    return command.error(`error: ${error.message}`);
  }
}

function delayProblem(delay: Delay, servers: number): string | undefined {
  if (typeof delay !== 'number' && delay.length !== servers)
    return `the matrix is for ${delay.length} servers, and the file has ${servers}`;
  const isTooLong = [delay].flat(2).some((ms) => ms > DELAY_MS_MAX);
  return isTooLong ? `no more than ${DELAY_MS_MAX} ms` : undefined;
}
