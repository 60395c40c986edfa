/**
 * The compaction policy of a replicated log. The log keeps a bounded tail, so that a slow follower can catch up without
 * a snapshot.
 *
 * Stateless. Invariants: an entry is dropped only after its effects are durable in the applied state; the entries that
 * follow a snapshot in flight are kept until the log exceeds `retainedForSnapshotBytesMax`.
 */
import type { Limits } from '@kvorum/common';
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { entryBytes } from '@kvorum/consensus';

/**
 * The tail keeps at most one entry per this many bytes of its share, because an entry takes memory besides its payload.
 */
const BYTES_PER_ENTRY = 512;

/**
 * Returns the index below which the log should be compacted, or undefined to leave it as it is.
 *
 * @param durableIndex - The number of entries whose effects are on disk.
 * @param retainFrom - The first entry that the receiver of a snapshot in flight will need.
 * @param groups - The number of logs that share `retainedBytesPerNodeMax`.
 */
export function compactionIndex<T extends LogTypes>(
  log: ReplicatedLog<T>,
  durableIndex: number,
  retainFrom: number,
  limits: Limits,
  groups = 1,
): number | undefined {
  const shareBytes = limits.retainedBytesPerNodeMax / groups / 2;
  const retainedBytesMax = Math.min(limits.retainedBytesMax, shareBytes);
  const retainedEntriesMax = Math.min(limits.retainedEntriesMax, shareBytes / BYTES_PER_ENTRY);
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
