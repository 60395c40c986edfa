/** Lists the indexes that are registered in each partition, with their backlogs. Stateless. */
import type { GroupId, Layout } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { IndexListAnswer, IndexListQuery } from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import { hasLog } from '../../core/data-path/admission.ts';
import { pagesFrom } from '../../partitions/walk.ts';

export type ListedIndex = IndexListAnswer['indexes'][number] & { readonly group: GroupId };

/** `ask` sends the query to the group, and resolves with its answer. */
export async function listIndexes(
  layout: Layout | undefined,
  ask: (group: GroupId, query: IndexListQuery) => Promise<unknown>,
): Promise<ListedIndex[]> {
  if (layout === undefined || !hasLog(layout)) return [];
  const listIn = async (group: GroupId): Promise<ListedIndex[]> => {
    const listed: ListedIndex[] = [];
    const read = (key: Uint8Array) => ask(group, { type: 'index-list', key }) as Promise<IndexListAnswer>;
    for await (const { indexes } of pagesFrom(NO_KEY, read))
      for (const index of indexes) listed.push({ ...index, group });
    return listed;
  };
  return (await Promise.all(dataGroups(layout).map(listIn))).flat();
}
