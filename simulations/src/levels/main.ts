/**
 * `kvorum levels`: runs what a file says, and ends with status 1 when its consistency level was not kept.
 */
import { Command, InvalidArgumentError } from 'commander';
import { levelNames, parseLevel } from '@kvorum/client/core';
import { protocols } from '@kvorum/server/core';
import { FileProblem } from 'kvorum/file-source';
import { terminalOutput } from '../cli/console.ts';
import { positiveInteger, protocolName } from '../cli/flag-values.ts';
import { delayOption, LOAD_DELAY_MS } from '../lab/flags.ts';
import type { Delay } from '../lab/lab-world.ts';
import { labTimes } from '../lab/lab-world.ts';
import { levelsWithoutLog } from './complaints.ts';
import { readLevelsFile } from './levels-file.ts';
import { levelsText } from './levels-text.ts';
import { runLevelsFile } from './run-levels-file.ts';

/** Clients give up a request after a second, and some take six messages one after the other. */
const DELAY_MS_MAX = 100;

const EXAMPLE = `
Example file. Servers are numbered from 0, a sleep lasts up to one second, and ports are ignored.
  { "num_servers": 3, "consistency_level": "session", "clients": [
    { "client_number": 0, "server_number": 0, "requests": [{ "type": "set", "key": "a", "value": 1 }] },
    { "client_number": 1, "server_number": 2, "requests": [{ "type": "sleep" }, { "type": "get", "key": "a" }] } ] }

Kvorum's repository has more in simulations/examples/levels.
`;

interface LevelsFlags {
  readonly protocol?: string;
  readonly level?: string;
  readonly delay: Delay;
  readonly seed: number;
  readonly json?: true;
}

new Command('kvorum levels')
  .description(
    'Simulates the servers and clients in a file, and checks that reads satisfy the requested consistency level.',
  )
  .argument('<file>', 'in JSON')
  .option('--protocol <name>', 'replication protocol; overrides the file', protocolName)
  .option('--level <level>', 'consistency level of reads; overrides the file', levelName)
  .addOption(delayOption().default(LOAD_DELAY_MS))
  .option('--seed <n>', 'random seed, which determines for example how long clients sleep', positiveInteger, 1)
  .option('--json', 'print one JSON object')
  .allowExcessArguments(false)
  .addHelpText('after', EXAMPLE)
  .action((name: string, { protocol, level, delay, seed, json }: LevelsFlags, command: Command) => {
    const file = orRefuse(command, () => readLevelsFile(name, { protocol, level }));
    const problem = delayProblem(delay, file.servers);
    if (problem !== undefined) command.error(`error: --delay: ${problem}`);
    const hasLog = protocols.get(file.protocol)?.traits.order === 'log';
    if (level !== undefined && !hasLog && !levelsWithoutLog.includes(level))
      command.error(`error: --level: with ${file.protocol} there is ${levelsWithoutLog.join(', ')}`);
    const run = runLevelsFile(file, seed, labTimes(delay));
    terminalOutput().print(json === true ? [JSON.stringify(run)] : levelsText(run));
    process.exitCode = run.complaints.length === 0 ? 0 : 1;
  })
  .parse();

function levelName(text: string): string {
  if (parseLevel(text) !== undefined) return text;
  throw new InvalidArgumentError(`It is one of ${levelNames.join(', ')}.`);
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
