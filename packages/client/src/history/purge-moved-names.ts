/**
 * Erases the names of deleted keys from the purged changes that precede a split. The parent stores those changes, and
 * cannot tell whether a key that has moved still exists, so the client looks the key up. Stateless.
 */
import type { KeyRange } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { HistoryPosition, PastChange } from '@kvorum/common/internal';
import { dataGroups, hasRule, layoutAfter, MOVED_KEYS, splitsOf } from '@kvorum/common/internal';
import { unexpected } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import { refreshLayout } from '../calls/current-layout.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { filterOf } from './read-history.ts';
import { Partition } from '../partitions/partition.ts';
import { pagesFrom, repeatAfterSplit } from '../partitions/walk.ts';

/** The size of a page, whose keys are looked up in parallel. */
const CHANGES_MAX = 256;

/** Call it after the purge of the range. Returns whether it has erased any name. */
export async function purgeMovedNames(context: ClientContext, options: CallOptions, range: KeyRange): Promise<boolean> {
  const filter = { ...filterOf(range, CHANGES_MAX), isDetailed: true, heir: MOVED_KEYS } as const;
  let hasErased = false;
  await repeatAfterSplit(async () => {
    for (const parent of await parentsIn(context, options)) {
      const read = (before: HistoryPosition | undefined) =>
        parent.ask(context, { ...filter, before }, 'history', options);
      for await (const { changes } of pagesFrom(undefined, read)) {
        const deleted = await positionsOfDeleted(context, options, changes);
        for (const segment of new Set(deleted.map((position) => position.segment))) {
          const offsets = deleted.filter((position) => position.segment === segment).map(({ offset }) => offset);
          await parent.submit(context, { type: 'purge-names', key: NO_KEY, segment, offsets }, options);
          hasErased = true;
        }
      }
    }
  });
  return hasErased;
}

/** The groups that have been split; none before the finalize. */
async function parentsIn(context: ClientContext, options: CallOptions): Promise<Partition[]> {
  const cached = await context.ready(options);
  if (splitsOf(cached) === 0) return [];
  const layout = hasRule(cached, 'purgedNames') ? cached : await refreshLayout(context, cached, options);
  if (!hasRule(layout, 'purgedNames')) return [];
  return Partition.all(layout, dataGroups(layoutAfter(layout, splitsOf(layout) - 1)));
}

async function positionsOfDeleted(
  context: ClientContext,
  options: CallOptions,
  changes: readonly PastChange[],
): Promise<HistoryPosition[]> {
  const lookups = changes.map(async ({ key, position }) => {
    const { reply } = await context.submit({ type: 'ttl', key }, options);
    if (reply.type !== 'ttl') throw unexpected(reply);
    return reply.found === undefined ? [position] : [];
  });
  return (await Promise.all(lookups)).flat();
}
