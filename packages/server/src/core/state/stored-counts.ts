/**
 * The counts of partitions up to a group's latest cut. The record is a list of `uint`s, and is absent until the first
 * cut. The tables are loaded anew after every change of it. Stateless.
 */
import type { Counts } from '@kvorum/common/internal';
import { readCounts, writeCounts } from './splits/cut-command.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { GROUP_RECORD, storedRecord } from './side-records.ts';

export const countsRecord: RecordKind<Counts> = {
  prefix: [GROUP_RECORD.counts],
  what: (group) => `the counts of partitions of group ${group}`,
  write: writeCounts,
  read: readCounts,
};

/** Undefined before the group's first cut. Throws CorruptRecord or UnknownFormat. */
export function storedCounts(place: GroupStorage): Counts | undefined {
  return storedRecord(place, countsRecord, '');
}

/** The number of cuts that the stored state has passed, including those of the group's ancestors. */
export function storedSplits(place: GroupStorage): number {
  return splitsAfter(storedCounts(place));
}

export function splitsAfter(counts: Counts | undefined): number {
  return counts === undefined ? 0 : counts.length - 1;
}
