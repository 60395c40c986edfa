/**
 * The flags of `npm run search`.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { textTable } from '@kvorum/common/internal';
import { count } from '../cli/figures.ts';
import { positiveInteger } from '../cli/flag-values.ts';
import { suggestion } from '../cli/near-names.ts';
import type { Scenario } from '../run/run.ts';
import { FINDS_FOLDER } from './finds.ts';
import { SUBJECTS } from './subjects.ts';

export interface SearchFlags {
  readonly minutes: number;
  readonly jobs: number;
  readonly only: readonly string[];
  readonly firstSeed?: number;
  /** The ids of the finds to replay; `true` means all. */
  readonly replay?: true | readonly string[];
}

/** New seeds lie above those of the tests and of commits. The upper end leaves room below 2^32, where seeds end. */
export const NEW_SEEDS = { min: 2_000_000_000, max: 4_000_000_000 };
/** A timer cannot wait much longer than three weeks. */
const MINUTES_MAX = 30_000;

const NOTES = `
Subjects, which get equal shares of the time:
${textTable(Object.entries(SUBJECTS), ['left', 'left'])
  .map((line) => `  ${line}`)
  .join('\n')}

A failure is saved at once in ${FINDS_FOLDER}, with the command that replays it, and the search goes on. A run that
crashes its process, or takes over ten minutes, is a failure too.

Examples:
  npm run search -- --minutes 60 --jobs 2
  npm run search -- --only crash-points,chaos-transactions
  npm run search -- --replay                                 see which finds still fail

The exit status is 0 if nothing failed, 1 if something failed or a flag is invalid, and 130 after Ctrl-C.
`;

export function searchCommand(scenarios: readonly Scenario[]): Command {
  const subjects = Object.keys(SUBJECTS);
  const known = [...subjects, ...scenarios.map(({ name }) => name)];
  return new Command('search')
    .configureHelp({ commandUsage: () => 'npm run search -- [options]' })
    .description('Tries new seeds for a given time, and keeps the failing ones.')
    .option('--minutes <n>', 'how long to search', minutes, 10)
    .option('--jobs <n>', 'number of worker processes', positiveInteger, 2)
    .addOption(
      new Option('--only <names>', 'comma-separated subjects or scenarios')
        .argParser((text) => namesAmong(known, text))
        .default(subjects, 'all subjects'),
    )
    .option('--first-seed <n>', 'the first seed (default: a random one)', firstSeed)
    .addOption(
      new Option('--replay [ids...]', 'run these finds again, or all, instead of searching').conflicts([
        'minutes',
        'only',
        'firstSeed',
      ]),
    )
    .addHelpText('after', NOTES);
}

function minutes(text: string): number {
  const value = Number(text);
  if (value > 0 && value <= MINUTES_MAX) return value;
  throw new InvalidArgumentError(`It takes a number above 0 and up to ${count(MINUTES_MAX)}, such as 60 or 0.5.`);
}

function firstSeed(text: string): number {
  const seed = positiveInteger(text);
  if (seed <= NEW_SEEDS.max) return seed;
  throw new InvalidArgumentError(`It takes a seed up to ${NEW_SEEDS.max}.`);
}

function namesAmong(known: readonly string[], text: string): string[] {
  const names = [...new Set(text.split(','))];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return names;
  const lists = '--help lists the subjects, and "npm run simulate -- --list" the scenarios.';
  throw new InvalidArgumentError(`There is no subject or scenario "${unknown}".${suggestion(unknown, known)} ${lists}`);
}
