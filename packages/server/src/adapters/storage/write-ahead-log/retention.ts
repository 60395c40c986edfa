/**
 * Decides which segments the WAL keeps. A segment is free once no group needs it or an older one. A group that rarely
 * writes would pin old segments forever. So the live records of the oldest segment are copied to the end of the log if
 * they are very few, or if the log has grown long in relation to its live data.
 *
 * The WAL thus stays below about twice the retained entries plus 56 MiB.
 */

/** The number of segments up to which a log never counts as long. */
const SEGMENTS_MIN = 4;
/**
 * The multiple of its live bytes that a long log's segments beyond `SEGMENTS_MIN` exceed. Copying then costs no more
 * than the writes in between.
 */
const SLACK = 2;
/** The share of live data up to which a segment counts as nearly free. */
const REST_PART = 1 / 64;

export interface GroupNeed {
  readonly oldestSegment: number;
  /** The size of the group's entries in its oldest segment. */
  readonly oldestBytes: number;
  /** The size of all the group's entries. */
  readonly bytes: number;
}

export interface Retention {
  /** The oldest needed segment. Older ones are free. */
  readonly oldest: number;
  /** Whether to copy the live records out of the oldest segment. */
  readonly copies: boolean;
  /** How many files are worth keeping, free ones included. */
  readonly filesMax: number;
}

/** Decides which segments to keep. `newest` is the active segment. */
export function retention(groups: Iterable<GroupNeed>, newest: number, segmentBytes: number): Retention {
  let oldest = newest;
  let oldestBytes = 0;
  let bytes = 0;
  for (const group of groups) {
    if (group.oldestSegment < oldest) oldestBytes = 0;
    oldest = Math.min(oldest, group.oldestSegment);
    if (group.oldestSegment === oldest) oldestBytes += group.oldestBytes;
    bytes += group.bytes;
  }
  const segments = newest - oldest + 1;
  const filesMax = SEGMENTS_MIN + Math.ceil((SLACK * bytes) / segmentBytes);
  const isNearlyFree = segments > SEGMENTS_MIN && oldestBytes <= segmentBytes * REST_PART;
  return { oldest, copies: isNearlyFree || segments > filesMax, filesMax };
}
