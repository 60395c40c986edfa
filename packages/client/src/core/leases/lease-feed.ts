/**
 * Follows the lease feed of one group (see `WatchTarget`), which tells a holder that its lease has ended and a waiter
 * that it has its lock. A few leases get a subscription each, so the client hears nothing of other leases. Many share
 * one subscription to the whole feed.
 *
 * State: the followed leases by token, and the subscriptions. Invariants: a listener gets every change above its
 * `from`, or `onMissed`, unless the feed is unavailable; no listener is called before `follow` has returned; without
 * leases there is no subscription or timer.
 */
import type { CancelTimer, Change, GroupId, Version } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { Requests } from '../procedures/requests.ts';

/** The leases share a subscription once there are more than `above`, and until there are at most `until`. */
export const SHARING = { above: 32, until: 8 };
/** A lease that ends sooner costs no subscription. */
const SUBSCRIBE_AFTER_MS = 25;
/** The interval at which refused subscriptions are repeated, and `onUnavailable` is called. */
const REVIEW_MS = 5000;

export interface FeedListener {
  onChange(change: Change): void;
  /** Changes were lost. Those from now on will arrive. */
  onMissed(): void;
  /** Changes may be overdue. */
  onUnavailable?(): void;
}

interface Followed {
  readonly listener: FeedListener;
  from: Version;
  /** The splits of which the listener knows. A further one may have moved its claim out of this group. */
  splits: number;
  own: Stream | undefined;
}

interface Stream {
  close(): void;
  state: 'live' | 'stale' | 'refused';
  /** The revision up to which the changes have arrived, or were reported as missed. */
  through: Version;
  /** A lease that joins from an earlier revision may have missed a change. */
  joinsFrom: Version;
}

export class LeaseFeed {
  readonly #requests: Requests;
  readonly #group: GroupId;
  readonly #followed = new Map<Version, Followed>();
  #shared: Stream | undefined;
  #cancelUpdate: CancelTimer | undefined;
  #cancelReview: CancelTimer | undefined;

  constructor(requests: Requests, group: GroupId) {
    this.#requests = requests;
    this.#group = group;
  }

  /**
   * Follows the lease that the revision `token` created. A lease has one listener at a time. Returns a function that
   * stops it.
   */
  follow(token: Version, from: Version, listener: FeedListener): () => void {
    if (this.#followed.has(token)) return () => undefined;
    const followed: Followed = { listener, from, splits: this.#requests.splits, own: undefined };
    const isFollowed = (): boolean => this.#followed.get(token) === followed;
    this.#followed.set(token, followed);
    if (from < (this.#shared?.joinsFrom ?? 0))
      this.#requests.clock.defer(() => {
        if (isFollowed()) listener.onMissed();
      });
    this.#updateSoon();
    return () => {
      if (!isFollowed()) return;
      this.#followed.delete(token);
      followed.own?.close();
      if (this.#followed.size === 0) this.#stop();
      else this.#updateSoon();
    };
  }

  #stop(): void {
    this.#shared?.close();
    this.#cancelUpdate?.();
    this.#cancelReview?.();
    this.#shared = this.#cancelUpdate = this.#cancelReview = undefined;
  }

  #updateSoon(): void {
    this.#cancelUpdate ??= this.#requests.clock.setTimer(SUBSCRIBE_AFTER_MS, () => {
      this.#cancelUpdate = undefined;
      this.#update();
    });
  }

  /** Opens the subscriptions that the number of leases calls for. */
  #update(): void {
    this.#cancelReview ??= this.#requests.clock.setTimer(REVIEW_MS, () => this.#review());
    if (this.#followed.size <= (this.#shared === undefined ? SHARING.above : SHARING.until)) {
      this.#closeShared();
      for (const [token, each] of this.#followed) each.own ??= this.#subscribe(token, each.from);
    } else if (this.#shared === undefined) {
      let from = Infinity;
      for (const each of this.#followed.values()) {
        closeOwn(each);
        from = Math.min(from, each.from);
      }
      this.#shared = this.#subscribe(undefined, from);
    }
  }

  #review(): void {
    const unserved = [...this.#followed.values()].filter(({ own }) => (own ?? this.#shared)?.state !== 'live');
    if (this.#shared?.state === 'refused') this.#closeShared();
    for (const each of unserved) if (each.own?.state === 'refused') closeOwn(each);
    this.#cancelReview = undefined;
    this.#update();
    for (const { listener } of unserved) listener.onUnavailable?.();
  }

  #closeShared(): void {
    if (this.#shared === undefined) return;
    this.#shared.close();
    for (const each of this.#followed.values()) each.from = Math.max(each.from, this.#shared.through);
    this.#shared = undefined;
  }

  #subscribe(token: Version | undefined, start: Version): Stream {
    const affected = (): Followed[] =>
      token === undefined ? [...this.#followed.values()] : [this.#followed.get(token) ?? []].flat();
    let hasMissed = affected().some(({ splits }) => splits < this.#requests.splits);
    const stream: Stream = { close: () => subscription.close(), state: 'live', through: start, joinsFrom: start };
    const subscription = this.#requests.subscribe(
      { type: 'lock', name: NO_KEY, token },
      { group: this.#group, from: start },
      {
        onProgress: (_group, from, to, changes) => {
          if (hasMissed) {
            hasMissed = false;
            stream.joinsFrom = from;
            for (const each of affected()) {
              each.splits = this.#requests.splits;
              each.listener.onMissed();
            }
          }
          for (const change of changes) {
            stream.joinsFrom = change.revision;
            if ('token' in change) this.#followed.get(change.token)?.listener.onChange(change);
          }
          stream.through = to;
        },
        onReset: () => (hasMissed = true),
        onStale: () => (stream.state = 'stale'),
        onResumed: () => (stream.state = 'live'),
        onError: () => (stream.state = 'refused'),
      },
    );
    return stream;
  }
}

function closeOwn(followed: Followed): void {
  followed.own?.close();
  followed.from = followed.own?.through ?? followed.from;
  followed.own = undefined;
}
