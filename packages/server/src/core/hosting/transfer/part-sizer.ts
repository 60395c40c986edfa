/**
 * Chooses the size of the parts that a node requests from one sender of replica snapshots.
 *
 * The window has a fixed number of parts, so their size decides how much of the link a transfer uses. The quickest
 * part so far gives the round trip. Whatever a part takes beyond that, it has spent occupying the sender or the link,
 * and the clients' messages have waited behind it. Parts grow while that delay is tolerable, and shrink otherwise. At
 * a round trip of 300 ms, for example, each of the four parts may take 75 ms, and together they fill the link.
 *
 * State: the size, the shortest time from a request to its part, and the number of parts since the last late one.
 */
import type { Limits } from '@kvorum/common';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';

/** The delay that is tolerated however short the round trip is. */
const TOLERATED_MS_MIN = 15;
const GROWTH_FACTOR = 1.5;
const SHRINK_FACTOR = 0.8;
/** The largest part of several chunks. It fits into a message. */
const PART_BYTES_MAX = 2 * 1024 * 1024;
/** The share of `peerBacklogBytesMax` that the windows of a node's transfers take together. */
const BACKLOG_SHARE = 1 / 4;
/** Under a ceiling on the rate, one write takes the parts of at most this time, so that bursts stay short. */
const WRITE_SECONDS_MAX = 1 / 32;

/** The largest part that the memory budget allows each of so many transfers. */
export function partBytesWithin({ peerBacklogBytesMax }: Limits, transfers: number): number {
  return Math.min(PART_BYTES_MAX, (peerBacklogBytesMax * BACKLOG_SHARE) / (SNAPSHOT_WINDOW * transfers));
}

/** The most that the parts of one write may take together: half of the largest window. */
export function writeBytesWithin(limits: Limits): number {
  const withinMemory = (SNAPSHOT_WINDOW / 2) * partBytesWithin(limits, limits.snapshotFetchesMax);
  const withinRate = limits.snapshotBytesPerSecond * WRITE_SECONDS_MAX;
  return Math.min(withinMemory, Math.max(withinRate, SNAPSHOT_WINDOW * limits.snapshotChunkBytes));
}

export class PartSizer {
  readonly #limits: Limits;
  #bytes: number;
  #roundTripMs = Infinity;
  #promptParts = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
    this.#bytes = limits.snapshotChunkBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** A part of `bytes` has arrived, `tookMs` after the request for one of `askedBytes`. */
  onPart(askedBytes: number, bytes: number, tookMs: number): void {
    const { snapshotChunkBytes, snapshotBytesPerSecond, snapshotFetchesMax } = this.#limits;
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
    const toleratedMs = Math.max(TOLERATED_MS_MIN, this.#roundTripMs / SNAPSHOT_WINDOW);
    const isLate = tookMs > this.#roundTripMs + toleratedMs;
    this.#promptParts = isLate ? 0 : this.#promptParts + 1;
    // The first parts of a window find any link idle, and a part that is mostly empty says nothing about larger ones.
    const hasRoom = this.#promptParts >= SNAPSHOT_WINDOW && bytes >= askedBytes / 2;
    let wanted = this.#bytes;
    if (isLate) wanted = Math.min(wanted, askedBytes * SHRINK_FACTOR);
    else if (hasRoom) wanted = Math.max(wanted, askedBytes * GROWTH_FACTOR);
    // Under a ceiling on the rate, larger parts would only make the transfer burstier.
    const withinRate = (snapshotBytesPerSecond * (this.#roundTripMs + toleratedMs)) / 1000;
    const allowed = Math.min(wanted, withinRate, partBytesWithin(this.#limits, snapshotFetchesMax));
    this.#bytes = Math.max(snapshotChunkBytes, Math.ceil(allowed));
  }
}
