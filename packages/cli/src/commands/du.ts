/** The command `du`, which tells what takes the space. */
import type { Usage } from '@kvorum/client';
import { showSize } from '@kvorum/common/internal';
import { numberFlag } from '../arguments/command-arguments.ts';
import { prefixArgument, sections } from '../arguments/command-spec.ts';
import { connect, defineCommand } from '../command.ts';
import { patternHint } from '../text/hints.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { alignColumns } from '../text/table.ts';

export const du = defineCommand({
  name: 'du',
  section: sections.data,
  summary: 'show what takes the space, by the next segment of the name',
  arguments: [prefixArgument],
  flags: [
    { name: '--separator', value: 'TEXT', summary: 'what ends a segment (default: both / and :)' },
    { name: '--limit', value: 'N', summary: 'number of rows, largest first (default: 100)' },
  ],
  example: 'du user:',
  details: [
    'The size is that of the live keys and values, without replicas or history. A Redis collection counts as one key',
    "with all its pages. A bucket's indexes are one row. A token sees only its prefixes. --timeout applies to each page.",
  ],
  parse: ({ operands: [prefix], flags }) => ({
    prefix: prefix?.bytes,
    separator: flags.get('--separator')?.bytes,
    limit: numberFlag(flags, '--limit', 1),
  }),
  async run({ prefix, separator, limit }, context) {
    const report = await context.client.du({ prefix, separator, limit, ...(await connect(context)) });
    const { entries, others, isEstimate } = report;
    const hasDatabases = entries.some(({ database }) => database > 0);
    const row = ({ keys, bytes }: Usage, name: string, database = '') => [
      showSize(bytes),
      String(keys),
      ...(hasDatabases ? [database] : []),
      name,
    ];
    const lines = alignColumns([
      ['SIZE', 'KEYS', ...(hasDatabases ? ['DB'] : []), 'NAME'],
      ...entries.map((entry) => row(entry, showBytes(entry.name), String(entry.database))),
      ...(others.entries > 0 ? [row(others, `(${others.entries} more)`)] : []),
      row(report, isEstimate ? '(total; an estimate, because the cluster took writes meanwhile)' : '(total)'),
    ]);
    const listed = entries.map(({ name, database, keys, bytes }) => ({
      ...bytesToJson('name', name),
      database,
      keys,
      bytes,
    }));
    const warning = report.keys === 0 ? patternHint('du', prefix) : undefined;
    return { json: { command: 'du', ...report, entries: listed }, lines, warning };
  },
});
