/** `kvorum server inspect DIR`: prints a summary of a data directory. Exits with status 1 if it finds corruption. */
import path from 'node:path';
import { Command } from 'commander';
import { formatAddress, nodeName } from '@kvorum/common';
import { textTable } from '@kvorum/common/internal';
import { DirectoryUnusable } from '../adapters/storage/data-directory.ts';
import type { GroupInspection, Inspection } from '../adapters/storage/inspection.ts';
import { inspect, NoDataDirectory } from '../adapters/storage/inspection.ts';
import { explainError } from '../adapters/storage/system-error.ts';
import { CorruptRecord, UnknownFormat } from '../core/index.ts';

const TAGS_SHOWN_MAX = 10;

export async function main(): Promise<void> {
  const command = new Command('kvorum server inspect')
    .description(
      'Summarizes a data directory and checks all of it for corruption. Read-only, and safe to run while a server uses the directory.',
    )
    .argument('<dir>', 'the --data-dir of the server')
    .option('--json', 'print the result as one JSON object')
    .allowExcessArguments(false)
    .parse(process.argv.slice(3), { from: 'user' });

  try {
    const found = await inspect(path.resolve(command.args[0] as string));
    const text = command.opts<{ json?: boolean }>().json === true ? JSON.stringify(found) : describe(found);
    process.stdout.write(`${text}\n`);
    process.exitCode = found.damage.length === 0 ? 0 : 1;
  } catch (error) {
    const isKnown = [NoDataDirectory, DirectoryUnusable, UnknownFormat, CorruptRecord].some(
      (kind) => error instanceof kind,
    );
    if (!isKnown && (error as NodeJS.ErrnoException).code === undefined) throw error;
    process.stderr.write(`kvorum server inspect: ${explainError(error as Error)}\n`);
    process.exitCode = 1;
  }
}

function describe(found: Inspection): string {
  const { directory, format, usedBy, node, cluster, starts, layout, commits, groups } = found;
  const own = layout?.nodes.find(({ id }) => id === node);
  const use = usedBy === undefined ? 'not in use' : `in use by process ${usedBy}`;
  const facts = [
    ['directory', `${directory}, format ${format}; ${use}`],
    ['node', node === 0 ? 'not yet a member of a cluster' : `${nodeName(node)} of cluster ${cluster}`],
    ['address', own === undefined ? '' : formatAddress(own.address)],
    ['incarnation', `${starts}`],
    ['log', commits === undefined ? '' : `${commits} commits`],
  ].filter(([, value]) => value !== '');
  const header = ['GROUP', 'PROTOCOL', 'LOG', 'LOG BYTES', 'APPLIED', 'KEYS', 'STATE BYTES'];
  const groupLines = groups.length === 0 ? [] : ['', ...textTable([header, ...groups.map(row)]), ''];
  return [...textTable(facts), ...groupLines, ...shadowLines(groups), ...tagLines(groups), ...damageLines(found)].join(
    '\n',
  );
}

function damageLines({ damage, directory }: Inspection): string[] {
  if (damage.length === 0) return ['No corruption found.'];
  return [
    ...damage.map((each) => `DAMAGE: ${each}`),
    `Run "kvorum server repair ${directory}" to recover the data from the other nodes.`,
  ];
}

/** Lists the copies of a split, whose disk space the groups' sizes leave out. */
function shadowLines(groups: readonly GroupInspection[]): string[] {
  const rows = groups.flatMap(({ group, shadows }) =>
    shadows
      ? [[group, shadows.partitions, shadows.copiedBytes, shadows.isReady ? 'ready' : 'copying'].map(String)]
      : [],
  );
  if (rows.length === 0) return [];
  return [...textTable([['SHADOWS OF GROUP', 'FOR PARTITIONS', 'COPIED BYTES', 'STATE'], ...rows]), ''];
}

/** Lists the largest routing tags, because the keys of one tag cannot be spread over several groups. */
function tagLines(groups: readonly GroupInspection[]): string[] {
  const tags = groups.flatMap(({ group, largestTags }) => largestTags.map((tag) => ({ group, ...tag })));
  const largest = tags.sort((a, b) => b.bytes - a.bytes).slice(0, TAGS_SHOWN_MAX);
  if (largest.length === 0) return [];
  const rows = largest.map(({ tag, group, keys, bytes }) => [`{${tag}}`, group, keys, bytes].map(String));
  return [...textTable([['LARGEST TAGS', 'GROUP', 'KEYS', 'BYTES'], ...rows]), ''];
}

function row({ group, protocol, log, appliedIndex, keys, bytes }: GroupInspection): string[] {
  const entries = log === undefined ? '-' : `${log.begin} to ${log.end}`;
  return [group, protocol, entries, log?.bytes ?? '-', appliedIndex ?? '-', keys ?? '-', bytes ?? '-'].map(String);
}
