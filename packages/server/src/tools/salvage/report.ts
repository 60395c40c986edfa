/** What a salvage has saved and what it may lack, as text and as JSON. Stateless. */
import { isUtf8 } from 'node:buffer';
import type { GroupId, Version } from '@kvorum/common';
import { isHidden, nameStartOf, pluralize, textTable } from '@kvorum/common/internal';
import type { Unreadable } from './replayed-group.ts';
import type { DoubtfulWrite, Branch } from './transactions.ts';

export interface Salvaged {
  readonly file: string;
  readonly clusterId: string;
  readonly keys: number;
  /** The count of `du`, without the pages of large values. Present if it differs from `keys`. */
  readonly userKeys?: number;
  readonly groups: readonly {
    readonly group: GroupId;
    readonly directory: string;
    readonly revision: Version;
    readonly keys: number;
    readonly userKeys?: number;
    /** Whether the file is known to have every acknowledged write of the group. */
    readonly isComplete: boolean;
  }[];
  /** The data groups without a usable replica. */
  readonly lostGroups: readonly GroupId[];
  /** The damaged replicas that may have later writes than the file. */
  readonly passedOver: readonly { readonly group: GroupId; readonly directory: string }[];
  /** An element for each group that was taken from a damaged replica. */
  readonly unreadable: readonly Unreadable[];
  readonly isMetadataComplete: boolean;
  readonly hasUnfinishedRestore: boolean;
  readonly tokens: 'saved' | 'omitted' | 'none';
  readonly inDoubt: readonly DoubtfulWrite[];
  readonly tornTransactions: readonly Branch[];
  readonly tornCollections: readonly Uint8Array[];
  readonly damage: readonly string[];
  /** The directories without a usable replica. */
  readonly unused: readonly string[];
}

const LISTED_MAX = 20;

export function inDoubtFileOf(output: string): string {
  return `${output}.in-doubt.jsonl`;
}

export function groupsText(groups: readonly GroupId[]): string {
  return `${groups.length === 1 ? 'group' : 'groups'} ${groups.join(', ')}`;
}

/** A line for each thing that the file lacks or may lack. */
export function gapsOf(salvaged: Salvaged): string[] {
  const { groups, lostGroups, inDoubt, tornTransactions, tornCollections } = salvaged;
  const unproven = groups.filter(({ isComplete }) => !isComplete).map(({ group }) => group);
  const gaps: string[] = [];
  if (lostGroups.length > 0) gaps.push(`MISSING: all keys of ${groupsText(lostGroups)}, for lack of a usable replica.`);
  for (const { group, directory } of salvaged.passedOver)
    gaps.push(
      `OUTDATED: group ${group} comes from an older replica than the damaged one in ${directory}. ` +
        'To get its later writes, salvage that directory alone with --allow-partial.',
    );
  gaps.push(...salvaged.unreadable.flatMap(unreadableLines));
  if (salvaged.hasUnfinishedRestore) gaps.push('MAY BE MISSING: keys of a restore that the cluster had not finished.');
  if (unproven.length > 0)
    gaps.push(
      `MAY BE MISSING: the latest writes of ${groupsText(unproven)}, which the absent or damaged replicas could have acknowledged alone.`,
    );
  if (!salvaged.isMetadataComplete)
    gaps.push('MAY BE MISSING: the latest changes of quotas and tokens, including revocations.');
  if (tornTransactions.length > 0) {
    const branches = tornTransactions.map(({ group, revision }) => `group ${group} at revision ${revision}`);
    gaps.push(`TORN: committed transactions lack their part in ${listed(branches)}.`);
  }
  if (tornCollections.length > 0)
    gaps.push(`TORN: these large Redis collections lack their members: ${listed(tornCollections.map(keyName))}.`);
  if (inDoubt.length > 0)
    gaps.push(
      `IN DOUBT: left out ${pluralize(inDoubt.length, 'write')} of transactions that may have committed; review ${inDoubtFileOf(salvaged.file)}.`,
    );
  if (lostGroups.length > 0 || (unproven.length > 0 && groups.length > 1))
    gaps.push("MAY BE TORN: transactions across partitions, without a trace. Check your application's invariants.");
  return gaps;
}

function unreadableLines({ group, keys, ranges, logEntries, isPositionLost }: Unreadable): string[] {
  const outdated = 'Its keys may have older values, and deleted ones may be back.';
  const lines: string[] = [];
  if (keys.length > 0) lines.push(`${pluralize(keys.length, 'key')} of group ${group}: ${listed(keys.map(keyName))}.`);
  if (ranges.length > 0) {
    const spans = ranges.map(
      ({ start, end }) =>
        `from ${start.length > 0 ? keyName(start) : 'the start'} to ${end ? keyName(end) : 'the end'}`,
    );
    lines.push(`an unknown number of keys of group ${group}: ${listed(spans)}.`);
  }
  if (isPositionLost)
    lines.push(`the position of group ${group}, so its log was not replayed and its TTLs are too long. ${outdated}`);
  else if (logEntries > 0)
    lines.push(
      `a record that the log of group ${group} needs, so the last ${logEntries} of its entries could not be replayed. ${outdated}`,
    );
  return lines.map((line) => `UNREADABLE: ${line}`);
}

export function reportLines(salvaged: Salvaged): string[] {
  const { file, clusterId, keys, userKeys = keys, groups, damage, unused, tokens } = salvaged;
  const gaps = gapsOf(salvaged);
  const rows = groups.map((each) =>
    [each.group, each.userKeys ?? each.keys, each.revision, each.isComplete ? 'yes' : 'unknown', each.directory].map(
      String,
    ),
  );
  return [
    ...textTable([['GROUP', 'KEYS', 'REVISION', 'COMPLETE', 'FROM'], ...rows]),
    '',
    `Saved ${pluralize(userKeys, 'key')}${tokens === 'saved' ? ' and the tokens' : ''} of cluster ${clusterId} in ${file}.`,
    ...damage.map((finding) => `DAMAGE: ${finding}`),
    ...unused.map((directory) => `${directory} has no usable replica.`),
    ...(gaps.length > 0 ? gaps : ['No acknowledged write is missing, unless a directory is an old copy.']),
    ...(tokens === 'omitted' ? ['The tokens were left out; create them again, or repeat with --tokens.'] : []),
    'Load the file into a new cluster with "kvorum client restore".',
  ];
}

export function reportJson(salvaged: Salvaged): object {
  const { file, inDoubt, tornCollections } = salvaged;
  return {
    ...salvaged,
    isComplete: gapsOf(salvaged).length === 0,
    inDoubt: inDoubt.length === 0 ? undefined : { writes: inDoubt.length, file: inDoubtFileOf(file) },
    unreadable: salvaged.unreadable.map((each) => ({
      ...each,
      keys: each.keys.map((key) => bytesJson('key', 'keyEncoding', key)),
      ranges: each.ranges.map(({ start, end }) => ({
        ...bytesJson('start', 'startEncoding', start),
        ...(end && bytesJson('end', 'endEncoding', end)),
      })),
    })),
    tornCollections: tornCollections.map((key) => bytesJson('key', 'keyEncoding', key)),
  };
}

/** One JSON object per line, with keys and values as an export has them. */
export function* inDoubtLines(writes: readonly DoubtfulWrite[]): Iterable<Uint8Array> {
  for (const { key, value, ...rest } of writes) {
    const line = {
      ...rest,
      ...bytesJson('key', 'keyEncoding', key),
      ...(value && bytesJson('value', 'encoding', value)),
    };
    yield Buffer.from(`${JSON.stringify(line)}\n`);
  }
}

function bytesJson(field: string, encodingField: string, bytes: Uint8Array): Record<string, string> {
  const buffer = Buffer.from(bytes);
  return isUtf8(buffer)
    ? { [field]: buffer.toString() }
    : { [field]: buffer.toString('base64'), [encodingField]: 'base64' };
}

function keyName(key: Uint8Array): string {
  const start = nameStartOf(key) ?? 0;
  if (start === 0 && isHidden(key)) return 'an internal key';
  const name = JSON.stringify(Buffer.from(key.subarray(start)).toString());
  if (start === 0) return name;
  // A hexadecimal digit before the name selects the database.
  return `${name} of database ${parseInt(Buffer.from(key).toString('latin1', start - 1, start), 16)}`;
}

function listed(items: readonly string[]): string {
  const more = items.length - LISTED_MAX;
  return items.slice(0, LISTED_MAX).join(', ') + (more > 0 ? ` and ${more} more, which --json lists` : '');
}
