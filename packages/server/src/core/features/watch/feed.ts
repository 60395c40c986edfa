/**
 * The changes of one target in one group, shared by all subscriptions to that target. The changes stay in the ring; the
 * feed remembers the revisions that matched lately, so that reading a sparse target skips the rest of the ring.
 *
 * State: those revisions, and the readers that have read all of them. Invariant: `#matches` has, in order, each
 * revision in (`#knownAbove`, the group's `matchedThrough`] that changed the target, or was prepared to.
 */
import type { Arena, Version, WatchEnd, WatchTarget } from '@kvorum/common';
import { Writer } from '@kvorum/common';
import { countBefore } from '../../storage/key-order.ts';
import type { ChangeRing } from './change-ring.ts';
import { CHANGE_COST } from './work.ts';

/** A reader that is further behind than this many matches scans the ring. */
const MATCHES_MAX = 256;
/** The number of examined changes at which a batch ends, once their revision is complete. */
const CHANGES_PER_BATCH_MAX = 4096;

export interface FeedReader {
  /** The feed has something new, and had nothing for this reader up to `quietThrough`. */
  wake(quietThrough: Version): void;
}

export interface FeedSource {
  readonly ring: ChangeRing;
  /** The feeds have been told of every match up to this revision. */
  readonly matchedThrough: Version;
}

/** The target's changes in (from, to], encoded. */
export interface Batch {
  readonly from: Version;
  readonly to: Version;
  readonly changes: Uint8Array;
  readonly count: number;
  readonly cost: number;
  /** True if revision `to + 1` has a pending change of the target. */
  readonly isHeld: boolean;
}

/** The end of a subscription that needs the purged change at this revision. */
export function purgedAt(revision: Version): WatchEnd {
  return { type: 'compacted', floor: revision, reason: 'overtaken' };
}

export class Feed {
  readonly target: WatchTarget;
  readonly #source: FeedSource;
  #knownAbove: Version;
  readonly #matches: Version[] = [];
  #readers = 0;
  readonly #idle = new Set<FeedReader>();

  /** `revision` is the group's applied revision. */
  constructor(target: WatchTarget, source: FeedSource, revision: Version) {
    this.target = target;
    this.#source = source;
    this.#knownAbove = revision;
  }

  get hasReaders(): boolean {
    return this.#readers > 0;
  }

  /** No change of the target is known above this revision. */
  get lastMatch(): Version {
    return this.#matches.at(-1) ?? this.#knownAbove;
  }

  join(): void {
    this.#readers += 1;
  }

  leave(reader: FeedReader): void {
    this.#readers -= 1;
    this.#idle.delete(reader);
  }

  /** The reader has reached `lastMatch`, and is to be woken by the next match. */
  rest(reader: FeedReader): void {
    this.#idle.add(reader);
    if (this.#idle.size === this.#readers) this.#forgetThrough(this.lastMatch);
  }

  onMatch(revision: Version): void {
    if (revision <= this.lastMatch) return;
    if (this.#matches.length === MATCHES_MAX) this.#forgetThrough(this.#matches[MATCHES_MAX / 2] as Version);
    this.#matches.push(revision);
    this.#wake(revision - 1);
  }

  /** The ring lost changes that were never matched. */
  onMissed(): void {
    this.#forgetThrough(Math.max(this.#knownAbove, this.#source.ring.floor));
    this.#wake(this.#source.matchedThrough);
  }

  /**
   * Reads whole revisions above `from`, up to the one that reaches `bytesMax`, and stops before a pending change of the
   * target. Returns undefined if the ring may have lost a change of the target, and the end if one is purged.
   */
  read(from: Version, bytesMax: number, arena: Arena): Batch | WatchEnd | undefined {
    const { ring } = this.#source;
    let to = this.#skip(from);
    if (to < this.lastMatch && to < ring.floor) return undefined;
    const writer = new Writer();
    let position = ring.positionAfter(to);
    let seen = 0;
    let count = 0;
    let isHeld = false;
    while (!isHeld && to < this.lastMatch && writer.length < bytesMax && seen < CHANGES_PER_BATCH_MAX) {
      if (position < ring.end && ring.revisionAt(position) <= to) position = ring.positionAfter(to);
      const revision = position < ring.end ? ring.revisionAt(position) : this.lastMatch;
      for (; position < ring.end && ring.revisionAt(position) === revision; position += 1) {
        seen += 1;
        if (!ring.matches(position, this.target)) continue;
        isHeld = ring.isPendingAt(position);
        if (isHeld) break;
        if (ring.isPurgedAt(position)) return purgedAt(revision);
        ring.write(position, writer);
        count += 1;
      }
      to = isHeld ? revision - 1 : this.#skip(revision);
    }
    const cost = seen * CHANGE_COST + writer.length;
    return { from, to, changes: writer.finish(arena), count, cost, isHeld };
  }

  /** The highest revision such that the target is known to be unchanged from this one up to it. */
  #skip(revision: Version): Version {
    if (revision < this.#knownAbove) return revision;
    const next = this.#matches[this.#countThrough(revision)];
    return next === undefined ? Math.max(revision, this.#source.matchedThrough) : next - 1;
  }

  #countThrough(revision: Version): number {
    return countBefore(this.#matches.length, (place) => (this.#matches[place] as Version) <= revision);
  }

  #forgetThrough(revision: Version): void {
    if (this.#matches.length > 0) this.#matches.splice(0, this.#countThrough(revision));
    this.#knownAbove = revision;
  }

  #wake(quietThrough: Version): void {
    if (this.#idle.size === 0) return;
    for (const reader of this.#idle) reader.wake(quietThrough);
    this.#idle.clear();
  }
}
