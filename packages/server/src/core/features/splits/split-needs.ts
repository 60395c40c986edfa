/** The disk space and the time that a split's preparation takes on one node. Stateless. */
import type { Limits } from '@kvorum/common';
import type { AppliedStateStorage, DiskSpace } from '../../storage/storage-ports.ts';

/** What a split would take on this node. */
export interface SplitNeeds {
  /** The disk space for one copy of the data. */
  readonly bytes: number;
  /** The part of `bytes` that every child takes once more. */
  readonly commonBytes: number;
  /** The disk space that a plan may count on; Infinity without a limit. */
  readonly spareBytes: number;
  /** A rough estimate of the time in which a busy node copies `bytes`. */
  readonly durationMs: number;
}

/** Shadows leave this multiple of the disk's reserve free, so that the copy stops before writes are refused. */
export const RESERVES_KEPT = 1.25;
/** A plan also leaves room for the garbage that the storage tolerates there: as much as is free above the reserve. */
const RESERVES_PLANNED = RESERVES_KEPT + (RESERVES_KEPT - 1);
/** The size of the data comes from a sample, and the reserve grows with the copy. */
const SPACE_MARGIN = 1.25;
/** About the rate of the copy under a full load of puts. An idle node is faster. */
const COPIED_BYTES_PER_SECOND = 12 * 1024 * 1024;

/** `unwrittenBytes` is the size of the changes that the storage has yet to get. */
export function splitNeedsOf(
  { liveBytes = 0, commonShare = 0 }: AppliedStateStorage,
  unwrittenBytes: number,
  space: DiskSpace | undefined,
  limits: Limits,
): SplitNeeds {
  const dataBytes = liveBytes + unwrittenBytes;
  const bytes = Math.ceil(SPACE_MARGIN * dataBytes);
  const rate = Math.min(COPIED_BYTES_PER_SECOND, limits.snapshotBytesPerSecond);
  return {
    bytes,
    commonBytes: Math.ceil(commonShare * bytes),
    spareBytes: Math.max(0, bytesBeyond(RESERVES_PLANNED, space) - limits.flushBytes),
    durationMs: Math.ceil((1000 * dataBytes) / rate),
  };
}

/** The free space beyond a multiple of the reserve. */
export function bytesBeyond(reserves: number, space: DiskSpace | undefined): number {
  return space === undefined ? Infinity : space.freeBytes - reserves * space.reserveBytes;
}
