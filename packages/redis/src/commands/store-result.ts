/** The last step of the STORE commands. Stateless. */
import { MEMBER_BYTES } from '../data/algebra.ts';
import { Dictionary } from '../data/dictionary.ts';
import type { Draft } from '../data/draft.ts';
import type { Scored } from '../data/sorted-set.ts';
import { encodeScore, SortedSet } from '../data/sorted-set.ts';
import { bytesOfEntry } from '../data/tree.ts';

/** The time to store a member, in members of a union. A sorted set has two trees. */
const STORING_COST = { set: 0.5, zset: 3 };
const TREE_COUNTS = { set: 1, zset: 2 };

/** The members that a result can have at most, and about their size in one tree. */
type Extent = Pick<Dictionary, 'size' | 'bytes'>;

/**
 * Announces the work of storing a result. A command calls it as early as it can, because a request that moves to a
 * thread, or becomes a large request, starts again.
 */
export function expectResult(draft: Draft, type: 'set' | 'zset', { size, bytes }: Extent): void {
  draft.host.expectWork?.(STORING_COST[type] * size, TREE_COUNTS[type] * bytes);
}

export function extentOf(entries: readonly Scored[]): Extent {
  return { size: entries.length, bytes: entries.reduce((sum, { member }) => sum + bytesOfEntry([member, '']), 0) };
}

/** Returns the extent of so many average members of the sorted set. */
export function extentOfPart({ order }: SortedSet, size: number): Extent {
  return { size, bytes: size === 0 ? 0 : (order.top.bytes * size) / order.size };
}

/**
 * Replaces the key's value and TTL, or deletes the key for an empty result. Returns the number of members. The result
 * gets its pages only when the draft ends, so one that is deleted before then has none.
 */
export function storeResult(draft: Draft, key: string, type: 'set' | 'zset', entries: readonly Scored[]): number {
  if (entries.length === 0) {
    if (draft.has(key)) draft.delete(key);
    return 0;
  }
  const bytes = entries.reduce((sum, { member }) => sum + MEMBER_BYTES + member.length, 0);
  draft.countComputed(key, bytes);
  const fields = new Dictionary();
  for (const { member, score } of entries) fields.set(member, type === 'set' ? '' : encodeScore(score));
  draft.set(key, type === 'set' ? { type, fields } : new SortedSet(fields), 'none');
  return entries.length;
}
