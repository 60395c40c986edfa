/**
 * The compaction policy of a replicated log. The log keeps a bounded tail, so that a slow follower can catch up without
 * a snapshot.
 *
 * Stateless. Invariants: an entry is dropped only after its effects are durable in the applied state; the entries that
 * follow a snapshot in flight are kept until the log exceeds `retainedForSnapshotBytesMax`.
 */
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { entryBytes } from '@kvorum/consensus';
import type { GroupLimits } from '../support/group-limits.ts';

/**
 * Returns the index below which the log should be compacted, or undefined to leave it as it is.
 *
 * @param durableIndex - The number of entries whose effects are on disk.
 * @param retainFrom - The first entry that the receiver of a snapshot in flight will need.
 */
export function compactionIndex<T extends LogTypes>(
  log: ReplicatedLog<T>,
  durableIndex: number,
  retainFrom: number,
  limits: GroupLimits,
): number | undefined {
  const { retainedBytesMax, retainedEntriesMax } = limits;
  // Without these entries, the receiver would need another snapshot as soon as it has installed this one.
  const pinnedFrom = log.logBytes > limits.retainedForSnapshotBytesMax ? Infinity : retainFrom;
  const limit = Math.min(durableIndex, pinnedFrom);
  let index = log.compactedIndex;
  let bytes = log.logBytes;
  // `retainFrom` may lie in the part that is already compacted.
  if (limit <= index) return undefined;
  // Letting the tail grow to twice its size keeps compactions rare.
  if (limit - index <= 2 * retainedEntriesMax && bytes <= 2 * retainedBytesMax) return undefined;
  for (const entry of log.entries(index, Math.min(limit, log.logLength))) {
    if (limit - index <= retainedEntriesMax && bytes <= retainedBytesMax) break;
    bytes -= entryBytes(entry);
    index += 1;
  }
  return index;
}
