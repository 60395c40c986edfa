/**
 * The `entries-read` and `lag` of a consumer group. Stateless.
 *
 * A stream knows how many entries it ever had, and the highest id that XDEL has deleted. That gives the ordinal of its
 * last entry, and that of its first if no gap follows it. A group counts on from there while no gap lies ahead of it.
 * Otherwise both figures are unknown, as they are in Redis 7.0.
 */
import type { Position } from './consumer-group.ts';
import type { Stream } from './stream.ts';
import { ZERO_ID } from './stream.ts';
import type { Entry } from './tree.ts';

export function entriesAddedTo({ entries, removedCount }: Stream): bigint {
  return BigInt.asIntN(64, removedCount + BigInt(entries.size));
}

/** Returns the position of a group after the delivery of its next entries, of which there is at least one. */
export function positionAfter(stream: Stream, { entriesRead }: Position, delivered: readonly Entry[]): Position {
  const [firstId] = delivered[0] as Entry;
  const [lastDeliveredId] = delivered.at(-1) as Entry;
  const first = entriesRead === undefined ? ordinalOf(stream, firstId) : entriesRead + 1n;
  const countsOn = first !== undefined && !hasGapFrom(stream, firstId);
  return {
    lastDeliveredId,
    entriesRead: countsOn ? first + BigInt(delivered.length - 1) : ordinalOf(stream, lastDeliveredId),
  };
}

export function lagOf(stream: Stream, { lastDeliveredId, entriesRead }: Position): bigint | undefined {
  const added = entriesAddedTo(stream);
  if (added === 0n) return 0n;
  const read = (hasGapFrom(stream, lastDeliveredId) ? undefined : entriesRead) ?? ordinalOf(stream, lastDeliveredId);
  return read === undefined ? undefined : BigInt.asIntN(64, added - read);
}

/** Whether XDEL has left a gap after the first entry, at or above the id. */
function hasGapFrom(stream: Stream, id: string): boolean {
  const { maxDeletedId } = stream;
  return maxDeletedId !== ZERO_ID && maxDeletedId >= id && countUpTo(stream, maxDeletedId) > 0;
}

/** Returns the number of entries that were ever added up to the id, if it is known. */
function ordinalOf(stream: Stream, id: string): bigint | undefined {
  const { entries, lastId, removedCount } = stream;
  if (id > lastId) return undefined;
  if (id === lastId || entries.size === 0) return entriesAddedTo(stream);
  if (entries.rankOf(id) > 0 || hasGapFrom(stream, ZERO_ID)) return undefined;
  return removedCount + BigInt(countUpTo(stream, id));
}

/** Returns the number of present entries with this id or a lower one. */
export function countUpTo({ entries }: Stream, id: string): number {
  return entries.rankOf(`${id}\0`);
}
