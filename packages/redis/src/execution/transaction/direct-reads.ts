/**
 * The port through which a gateway reads the partitions that its node leads, by a function call. A _direct read_ takes
 * no round of messages, but is stale if the node has been deposed and does not know it yet. Stateless.
 */
import type { RecordRead, TransactionParts } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';

/** @internal */
export interface DirectRead extends RecordRead {
  /** Whether the value is the write of a committed intent, which `served.revision` does not include yet. */
  readonly isFromIntent: boolean;
  /** The highest revision, in any partition, that the value depends on. */
  readonly latestRevision: Version;
}

/** The direct reads of one caller, with that caller's rights. @internal */
export interface DirectReads {
  /** Reads a key without its TTL. Returns undefined if the key needs an ordinary read. */
  read(key: Uint8Array): DirectRead | undefined;
  /**
   * Has a quorum confirm that the node still leads the read's partition, under the same ballot. If it does, later
   * direct reads include every write that was acknowledged before this call.
   */
  confirm(read: DirectRead, done: (leads: boolean) => void): void;
}

/**
 * How long a confirmation may take. A leader whose disk hangs never answers, and an ordinary read finds its successor.
 */
const CONFIRMATION_MS_MAX = 500;

export function isDirect(read: RecordRead | undefined): read is DirectRead {
  return read !== undefined && 'isFromIntent' in read;
}

/** Makes the reads part of the client's session, so that its later writes follow them in the causal order. */
export function inSessionOf(parts: TransactionParts, directReads: DirectReads): DirectReads {
  return {
    read(key) {
      const read = directReads.read(key);
      if (read !== undefined) parts.goBeyond(read.latestRevision);
      return read;
    },
    confirm: (read, done) => directReads.confirm(read, done),
  };
}

/** Confirms the leaders of all reads in one round. Resolves with the partitions that the node still leads. */
export function confirmLeaders(directReads: DirectReads, reads: readonly DirectRead[]): Promise<ReadonlySet<GroupId>> {
  const firstReads = new Map<GroupId, DirectRead>();
  for (const read of reads) {
    if (!firstReads.has(read.group)) firstReads.set(read.group, read);
  }
  const confirmed = new Set<GroupId>();
  if (firstReads.size === 0) return Promise.resolve(confirmed);
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, CONFIRMATION_MS_MAX, confirmed);
    let pending = firstReads.size;
    for (const [group, read] of firstReads) {
      directReads.confirm(read, (leads) => {
        if (leads) confirmed.add(group);
        pending -= 1;
        if (pending > 0) return;
        clearTimeout(timer);
        resolve(confirmed);
      });
    }
  });
}
