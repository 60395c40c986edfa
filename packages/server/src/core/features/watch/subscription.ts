/**
 * The part of a watch that covers one group: a cursor into a feed, or into the durable history if the feed no longer
 * reaches it. It holds no changes, so a watcher that reads nothing costs only this object.
 *
 * State: `#sent`, the `to` of its last part, and `#scanned`, up to which nothing is left to send. Invariant: a
 * subscription is idle at its feed, or waits for an intent or a load, or its owner knows that it is due.
 */
import type { Arena, FloorReason, GroupId, Version, WatchEnd, WatchProgress, WatchTarget } from '@kvorum/common';
import { isCaughtUp } from '@kvorum/common/internal';
import type { Instant } from '../../support/instant.ts';
import type { CoordinationView } from '../../state/key-value-machine.ts';
import type { HistoryView } from '../../state/history/history-view.ts';
import type { Confirmations } from './confirmations.ts';
import type { Batch, Feed, FeedReader } from './feed.ts';
import type { GroupFeeds } from './group-feeds.ts';
import { rangeOf } from './group-feeds.ts';
import type { HistoryPlace, HistoryReader } from './history-reader.ts';
import { PART_COST } from './work.ts';

/** What the subscriptions share in one turn of the node. */
export interface Turn {
  readonly now: Instant;
  readonly arena: Arena;
  /** The last batch of each feed. Subscriptions at the same revision send the same bytes. */
  readonly batches: Map<Feed, Batch>;
  cost: number;
  sentChanges: number;
}

/** The group as its subscriptions see it. */
export interface SubscribedGroup {
  readonly id: GroupId;
  readonly feeds: GroupFeeds;
  readonly expiryFeeds: GroupFeeds;
  readonly confirmations: Confirmations;
  readonly history: HistoryView | undefined;
  readonly historyReader: HistoryReader;
  readonly largeCommits: CoordinationView['largeCommits'] | undefined;
  /**
   * Whether a replica snapshot is being installed. The storage may then hold another state than the history describes.
   */
  readonly isBeingReplaced: boolean;
}

const NO_CHANGES = new Uint8Array(0);

export class Subscription implements FeedReader {
  readonly #group: SubscribedGroup;
  readonly #feeds: GroupFeeds;
  readonly #feed: Feed;
  readonly #onDue: (subscription: Subscription) => void;
  #sent: Version;
  #scanned: Version;
  /** The position in the history; undefined while the subscription reads the ring. */
  #place: HistoryPlace | undefined;
  /** The last revision of the latest large commit that was sent. The client holds changes back until it gets there. */
  #awaited: Version = 0;
  #isHeld = false;
  #hasSent = false;
  #wasCaughtUp = false;

  /** Creates a subscription that is due at once. The member must have applied `from`. */
  constructor(group: SubscribedGroup, target: WatchTarget, from: Version, onDue: (subscription: Subscription) => void) {
    this.#group = group;
    this.#feeds = target.type === 'expiries' ? group.expiryFeeds : group.feeds;
    this.#feed = this.#feeds.join(target);
    this.#onDue = onDue;
    this.#sent = from;
    this.#scanned = from;
  }

  get group(): GroupId {
    return this.#group.id;
  }

  /** True if `read` can make progress. */
  get isDue(): boolean {
    return this.#isBehind() && !this.#isHeld;
  }

  /** True if the client knows that it is caught up, and it still is. */
  get isIdle(): boolean {
    return this.#wasCaughtUp && !this.#isBehind();
  }

  wake(quietThrough: Version): void {
    this.#scanned = Math.max(this.#scanned, quietThrough);
    this.#isHeld = false;
    this.#onDue(this);
  }

  /**
   * The next changes, undefined if there is nothing to report yet, or the end. Unless it is still due, it waits to be
   * woken.
   */
  read(turn: Turn, bytesMax: number): WatchProgress | WatchEnd | undefined {
    const floor = this.#group.history?.endedThrough ?? 0;
    if (!this.#hasSent && this.#sent < floor && this.#feed.target.type !== 'lock')
      return compactedAt({ floor, floorReason: this.#group.history?.floorReason ?? 'overtaken' });
    const recent = this.#batch(turn, bytesMax);
    if (recent !== undefined) this.#place = undefined;
    const batch = recent ?? this.#catchUp(turn, bytesMax);
    if (batch === 'cold') {
      this.#isHeld = true;
      this.#group.historyReader.wait(this);
      return undefined;
    }
    if ('type' in batch) return batch;
    this.#scanned = batch.to;
    this.#isHeld = batch.isHeld;
    if (batch.isHeld) this.#feeds.hold(this, batch.to + 1);
    else if (!this.#isBehind()) this.#feed.rest(this);
    turn.sentChanges += batch.count;
    const endsWait = this.#sent < this.#awaited && this.#awaited <= batch.to;
    return batch.count > 0 || !this.#hasSent || endsWait ? this.#part(turn, batch.changes) : undefined;
  }

  /** Undefined before the first part, which tells the client that this member can serve its cursor. */
  progress(turn: Turn): WatchProgress | undefined {
    if (!this.#hasSent) return undefined;
    if (!this.#isBehind()) this.#scanned = Math.max(this.#scanned, this.#feeds.matchedThrough);
    return this.#part(turn, NO_CHANGES);
  }

  close(): void {
    this.#feeds.leave(this.#feed, this);
    this.#group.historyReader.leave(this);
  }

  #isBehind(): boolean {
    return this.#scanned < this.#feed.lastMatch;
  }

  #batch(turn: Turn, bytesMax: number): Batch | WatchEnd | undefined {
    const shared = turn.batches.get(this.#feed);
    if (shared?.from === this.#scanned && shared.changes.length <= bytesMax) return shared;
    const batch = this.#feed.read(this.#scanned, bytesMax, turn.arena);
    if (batch === undefined || 'type' in batch) return batch;
    turn.batches.set(this.#feed, batch);
    turn.cost += batch.cost;
    return batch;
  }

  /** Reads from the durable history, which has no changes of locks, and no expiries of named keys. */
  #catchUp(turn: Turn, bytesMax: number): Batch | WatchEnd | 'cold' {
    const { history, historyReader, isBeingReplaced } = this.#group;
    const { ring } = this.#feeds;
    const { target } = this.#feed;
    if (target.type === 'expiries') return compactedAt(ring);
    if (history === undefined || target.type === 'lock' || history.floor >= ring.floor) return compactedAt(ring);
    if (isBeingReplaced) return { type: 'unavailable' };
    this.#place ??= { low: 0, high: Infinity };
    const read = { range: rangeOf(target), from: this.#scanned, through: ring.floor, bytesMax };
    const batch = historyReader.read(history, this.#place, read, turn.arena);
    if (typeof batch === 'object' && 'cost' in batch) turn.cost += batch.cost;
    return batch ?? compactedAt(read.from < history.floor ? history : ring);
  }

  #part(turn: Turn, changes: Uint8Array): WatchProgress {
    const { id: group, confirmations } = this.#group;
    const from = this.#sent;
    const to = this.#scanned;
    this.#sent = to;
    this.#hasSent = true;
    turn.cost += PART_COST + changes.length;
    const part = { type: 'progress', group, from, to, changes, ageMs: confirmations.ageMsOf(to, turn.now) } as const;
    this.#wasCaughtUp = isCaughtUp(part);
    const largeCommits = changes.length > 0 ? this.#group.largeCommits?.overlapping(from, to) : undefined;
    if (largeCommits === undefined) return part;
    this.#awaited = largeCommits.at(-1)?.last ?? 0;
    return { ...part, largeCommits };
  }
}

function compactedAt({ floor, floorReason }: { floor: Version; floorReason: FloorReason }): WatchEnd {
  return { type: 'compacted', floor, reason: floorReason };
}
