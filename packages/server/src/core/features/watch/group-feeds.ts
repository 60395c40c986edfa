/**
 * The feeds of one group. Looks up each new change of the ring once, and tells the feeds whose targets it matches, so a
 * watch on a quiet target costs a write nothing.
 *
 * State: the feeds by target, the position of the next change to look up, and the readers that wait for an intent.
 * Invariant: while there are feeds, each has been told of its matches up to `matchedThrough`, or that it missed some.
 */
import type { KeyRange, Version, WatchTarget } from '@kvorum/common';
import { bytesToMapKey, NO_KEY } from '@kvorum/common';
import { isHidden } from '@kvorum/common/internal';
import { keyAfter } from '../../storage/key-order.ts';
import type { ChangeRing, KeyVisitor } from './change-ring.ts';
import type { FeedReader, FeedSource } from './feed.ts';
import { Feed } from './feed.ts';
import { RangeTree } from './range-tree.ts';
import { CHANGE_COST, LOOKUP_COST } from './work.ts';

type KeyTarget = Exclude<WatchTarget, { type: 'lock' }>;

export class GroupFeeds implements FeedSource, KeyVisitor {
  readonly ring: ChangeRing;
  readonly #applied: { readonly revision: Version };
  readonly #feeds = new Map<string, Feed>();
  readonly #ranges = new RangeTree<Feed>();
  /** The readers that wait for an intent, by its revision. */
  readonly #held = new Map<Version, Set<FeedReader>>();
  #position = 0;
  #matchedThrough: Version = 0;
  /** The revision of the change that is being looked up. */
  #revision: Version = 0;
  #isHidden = false;
  #cost = 0;

  constructor(ring: ChangeRing, applied: { readonly revision: Version }) {
    this.ring = ring;
    this.#applied = applied;
  }

  get isEmpty(): boolean {
    return this.#feeds.size === 0;
  }

  get matchedThrough(): Version {
    return this.#matchedThrough;
  }

  get isBehind(): boolean {
    return !this.isEmpty && this.#matchedThrough < this.#applied.revision;
  }

  join(target: WatchTarget): Feed {
    if (this.isEmpty) {
      this.#position = this.ring.end;
      this.#matchedThrough = this.#applied.revision;
    }
    const name = nameOf(target);
    let feed = this.#feeds.get(name);
    if (feed === undefined) {
      feed = new Feed(target, this, this.#applied.revision);
      this.#feeds.set(name, feed);
      if (target.type !== 'lock') this.#ranges.add(rangeOf(target), feed);
    }
    feed.join();
    return feed;
  }

  leave(feed: Feed, reader: FeedReader): void {
    feed.leave(reader);
    for (const readers of this.#held.values()) readers.delete(reader);
    if (feed.hasReaders) return;
    this.#feeds.delete(nameOf(feed.target));
    if (feed.target.type !== 'lock') this.#ranges.delete(rangeOf(feed.target));
  }

  /**
   * The reader has read everything before this pending revision, and is to be woken when the revision is no longer
   * pending.
   */
  hold(reader: FeedReader, revision: Version): void {
    this.#held.set(revision, (this.#held.get(revision) ?? new Set()).add(reader));
  }

  /** Looks up new changes until that has cost `costMax`. Returns the cost. */
  match(costMax: number): number {
    if (!this.isBehind) return 0;
    const { ring } = this;
    this.#cost = 0;
    this.#releaseHeld();
    if (ring.floor > this.#matchedThrough) {
      for (const feed of this.#feeds.values()) feed.onMissed();
      this.#position = ring.positionAfter(ring.floor);
    }
    for (; this.#position < ring.end && this.#cost < costMax; this.#position += 1) {
      this.#cost += LOOKUP_COST;
      ring.visit(this.#position, this);
    }
    this.#matchedThrough = this.#position < ring.end ? ring.revisionAt(this.#position) - 1 : this.#applied.revision;
    return this.#cost;
  }

  onKey(bytes: Uint8Array, start: number, end: number, revision: Version): void {
    this.#revision = revision;
    this.#isHidden = isHidden(bytes, start, end);
    this.#ranges.eachContaining(bytes, start, end, this.#onMatch);
  }

  onClaim(name: Uint8Array, token: Version, revision: Version): void {
    this.#feeds.get(nameOf({ type: 'lock', name, token }))?.onMatch(revision);
    this.#feeds.get(nameOf({ type: 'lock', name, token: undefined }))?.onMatch(revision);
  }

  /** A finish takes a revision, so `match` runs after each one. */
  #releaseHeld(): void {
    for (const [revision, readers] of this.#held) {
      if (this.ring.isPending(revision)) continue;
      this.#held.delete(revision);
      for (const reader of readers) reader.wake(revision - 1);
    }
  }

  readonly #onMatch = (feed: Feed): void => {
    this.#cost += CHANGE_COST;
    if (this.#isHidden && feed.target.type === 'range' && !isHidden(feed.target.start)) return;
    feed.onMatch(this.#revision);
  };
}

export function rangeOf(target: KeyTarget): KeyRange {
  if (target.type === 'expiries') return { start: NO_KEY, end: undefined };
  return target.type === 'key' ? { start: target.key, end: keyAfter(target.key) } : target;
}

/** Targets with the same changes have the same name. A key has no character above U+00FF. */
function nameOf(target: WatchTarget): string {
  if (target.type === 'lock') return `lock ${target.token ?? ''} ${bytesToMapKey(target.name)}`;
  const { start, end } = rangeOf(target);
  return `keys ${bytesToMapKey(start)}${end === undefined ? '' : `…${bytesToMapKey(end)}`}`;
}
