/**
 * Carries the marks of indexes through a backup, so that the records that were unsettled are unsettled again after a
 * restore. Stateless.
 *
 * A restore registers only the indexes that had marks. It verifies none, and so the first use builds each index
 * again, which also gives it entry lists and deletes the entries that were orphans. A superfluous mark costs a client
 * one read.
 */
import type { GroupId, Layout, TransactionOperation } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import type { IndexListQuery, IndexMarksAnswer, IndexMarksQuery } from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import type { Execute } from '../partitions/command-scope.ts';
import type { MarksBlock, SavedMarks } from '../core/backup-blocks.ts';
import type { ListedIndex } from '../records/indexes/list-indexes.ts';
import { listIndexes } from '../records/indexes/list-indexes.ts';
import { pagesFrom } from '../partitions/walk.ts';

/** Sends the query to the group, and resolves with its answer. */
export type AskGroup = (group: GroupId, query: IndexListQuery | IndexMarksQuery) => Promise<unknown>;

/** A transaction of this many marks fits the limits, even with the longest keys. */
const MARKS_PER_COMMAND_MAX = 500;

export async function listMarkedIndexes(layout: Layout | undefined, ask: AskGroup): Promise<ListedIndex[]> {
  return (await listIndexes(layout, ask)).filter(({ marks }) => marks > 0);
}

/** Yields the marks of these indexes, a page at a time. */
export async function* readMarks(
  indexes: readonly ListedIndex[],
  ask: AskGroup,
): AsyncGenerator<MarksBlock, void, undefined> {
  for (const { group, marker } of indexes) {
    const read = (after: number) =>
      ask(group, { type: 'index-marks', key: marker, after }) as Promise<IndexMarksAnswer>;
    for await (const { marks } of pagesFrom(0, read))
      if (marks.length > 0) yield { type: 'marks', marker, records: marks.map(({ record }) => record) };
  }
}

/**
 * Registers the index in every group, and marks the records. It may be repeated. The marker's group registers first,
 * because it ends the other registrations if the marker is deleted.
 */
export async function restoreMarks(layout: Layout, execute: Execute, { marker, records }: SavedMarks): Promise<void> {
  const register = (group: GroupId) => execute({ type: 'index-register', key: marker }, group);
  await register(groupOfKey(layout, marker));
  const byGroup = new Map(dataGroups(layout).map((group) => [group, new Array<TransactionOperation>()]));
  for (const key of records) byGroup.get(groupOfKey(layout, key))?.push({ type: 'mark', key, marker });
  const markIn = async ([group, all]: [GroupId, TransactionOperation[]]): Promise<void> => {
    await register(group);
    while (all.length > 0) {
      const { key } = all[0] as TransactionOperation;
      await execute({ type: 'atomic', key, checks: [], operations: all.splice(0, MARKS_PER_COMMAND_MAX) });
    }
  };
  await Promise.all([...byGroup].map(markIn));
}
