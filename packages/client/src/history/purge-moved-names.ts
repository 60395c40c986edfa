/**
 * Erases the names of deleted keys from the purged changes that precede a split. The parent stores those changes, and
 * cannot tell whether a key that has moved still exists, so the client looks the key up. Stateless.
 */
import type { KeyRange } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { GroupAddress, HistoryPosition, PastChange } from '@kvorum/common/internal';
import { dataGroups, hasRule, layoutAfter, MOVED_KEYS, splitsOf } from '@kvorum/common/internal';
import { repeatAfterSplit } from '../calls/across-splits.ts';
import { unexpected } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import { refreshLayout } from '../calls/current-layout.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { addressesOf } from '../core/routing/addresses.ts';
import { filterOf } from './read-history.ts';

/** The size of a page, whose keys are looked up in parallel. */
const CHANGES_MAX = 256;

/** Call it after the purge of the range. Returns whether it has erased any name. */
export async function purgeMovedNames(context: ClientContext, options: CallOptions, range: KeyRange): Promise<boolean> {
  const filter = { ...filterOf(range, CHANGES_MAX), isDetailed: true, heir: MOVED_KEYS } as const;
  let hasErased = false;
  await repeatAfterSplit(async () => {
    for (const parent of await parentsIn(context, options)) {
      let before: HistoryPosition | undefined;
      do {
        const { reply } = await context.submit({ ...filter, before }, options, undefined, parent);
        if (reply.type !== 'history') throw unexpected(reply);
        const deleted = await positionsOfDeleted(context, options, reply.changes);
        for (const segment of new Set(deleted.map((position) => position.segment))) {
          const offsets = deleted.filter((position) => position.segment === segment).map(({ offset }) => offset);
          await context.submit({ type: 'purge-names', key: NO_KEY, segment, offsets }, options, undefined, parent);
          hasErased = true;
        }
        before = reply.next;
      } while (before !== undefined);
    }
  });
  return hasErased;
}

/** The groups that have been split; none before the finalize. */
async function parentsIn(context: ClientContext, options: CallOptions): Promise<GroupAddress[]> {
  const cached = await context.ready(options);
  if (splitsOf(cached) === 0) return [];
  const layout = hasRule(cached, 'purgedNames') ? cached : await refreshLayout(context, cached, options);
  if (!hasRule(layout, 'purgedNames')) return [];
  return addressesOf(layout, dataGroups(layoutAfter(layout, splitsOf(layout) - 1)));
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
