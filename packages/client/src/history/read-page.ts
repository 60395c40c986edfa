/**
 * Reads a page of a group's history. The changes from before a split stay with the parent, so a child's history
 * continues there. Callers see one history with one reach. Stateless.
 */
import type { Version } from '@kvorum/common';
import type { HistoryAnswer, HistoryQuery, HistoryReach, InheritedHistory, PastChange } from '@kvorum/common/internal';
import { NEVER, pagesIn } from '@kvorum/common/internal';
import { unexpected } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import type { Partition } from '../partitions/partition.ts';

export interface HistoryPage extends Omit<HistoryAnswer, 'type' | 'inherited'> {
  /** The group's revision when it answered. */
  readonly revision: Version;
}

export type DetailedPage = HistoryPage & { readonly reach: HistoryReach };

/** Returns the pages of a run as one page, with the reach of the last. A position stays valid after a split. */
export async function readHistoryPage(
  context: ClientContext,
  options: CallOptions,
  partition: Partition,
  query: HistoryQuery,
): Promise<HistoryPage> {
  const reply = await partition.ask(context, query, 'history', options);
  const pages = pagesIn(reply);
  const changes = pages.flatMap((page) => page.changes);
  const { next, reach, logMs, inherited } = pages.at(-1) ?? reply;
  const own = { changes, next, reach, logMs, revision: reply.served.revision };
  if (inherited === undefined) return own;

  const cut = { segment: inherited.firstSegment, offset: 0 };
  const askParent = (part: Partial<HistoryQuery>) => {
    const parent = partition.sibling(inherited.parent);
    return readHistoryPage(context, options, parent, { ...query, heir: query.heir ?? partition.group, ...part });
  };
  if (changes.length > 0 || next !== undefined) {
    const earlier = reach && (await askParent({ before: cut, sinceWallMs: NEVER }));
    return { ...own, next: next ?? cut, reach: joinedReach(reach, inherited, earlier?.reach) };
  }
  const earlier = await askParent({ before: query.before && query.before.segment < cut.segment ? query.before : cut });
  return {
    ...own,
    changes: earlier.changes.map((change) => withHome(change, inherited)),
    next: earlier.next,
    reach: joinedReach(reach, inherited, earlier.reach),
  };
}

/** Like `readHistoryPage`, with the details of each change, and the reach. */
export async function readDetailedPage(
  context: ClientContext,
  options: CallOptions,
  partition: Partition,
  query: HistoryQuery,
): Promise<DetailedPage> {
  const page = await readHistoryPage(context, options, partition, { ...query, isDetailed: true });
  if (page.reach === undefined) throw unexpected({ type: 'history' });
  return { ...page, reach: page.reach };
}

/** What the parent has lost since the split concerns the child only up to the split. */
function joinedReach(
  own: HistoryReach | undefined,
  { revision, timeMs }: InheritedHistory,
  parents: HistoryReach | undefined,
): HistoryReach | undefined {
  if (own === undefined || parents === undefined) return undefined;
  return {
    ...own,
    floor: Math.max(own.floor, Math.min(parents.floor, revision)),
    sinceMs: Math.max(own.sinceMs, Math.min(parents.sinceMs, timeMs)),
  };
}

/** Names the group that has decided the change, so that its transaction keeps its id. */
function withHome(change: PastChange, { parent }: InheritedHistory): PastChange {
  return change.details?.home === 0 ? { ...change, details: { ...change.details, home: parent } } : change;
}
