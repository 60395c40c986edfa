/**
 * Lets the watchers of one target share a subscription, so that each change is sent and decoded once per client.
 *
 * Every watcher starts with a subscription of its own. Subscriptions of one target merge when they have reached the same revisions,
 * and a watcher that pauses leaves with a new subscription at those revisions.
 *
 * State: the shares of each target. Invariants: the watchers of a share have received exactly the same parts since they merged;
 * only a share with one watcher is paused, so a slow consumer delays no other.
 */
import type { Clock, GroupId, WatchStart, WatchTarget } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { KeySelection } from './key-selection.ts';
import { targetOf } from './key-selection.ts';
import type { Subscription, SubscriptionListener } from './subscription.ts';

/** A watcher's handle on a subscription that may be shared. */
export type Seat = Pick<Subscription, 'pause' | 'resume' | 'markStale' | 'requestProgress' | 'close'>;

type Subscribe = (target: WatchTarget, starts: readonly WatchStart[], listener: SubscriptionListener) => Subscription;

interface Topic {
  readonly name: string;
  readonly target: WatchTarget;
  readonly shares: Set<Share>;
}

interface Share {
  readonly topic: Topic;
  readonly subscription: Subscription;
  readonly members: Set<Member>;
}

interface Member {
  readonly listener: SubscriptionListener;
  share: Share | undefined;
}

export class SharedSubscriptions {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #subscribe: Subscribe;
  readonly #topics = new Map<string, Topic>();
  /** The topics that have more than one share, and so may be merged. */
  readonly #divided = new Set<Topic>();
  #isMergeDue = false;

  constructor(clock: Pick<Clock, 'defer'>, subscribe: Subscribe) {
    this.#clock = clock;
    this.#subscribe = subscribe;
  }

  join(keys: KeySelection, starts: readonly WatchStart[], listener: SubscriptionListener): Seat {
    const name = `${keys.type} ${bytesToMapKey(keys.bytes)}`;
    const topic = this.#topics.get(name) ?? { name, target: targetOf(keys), shares: new Set() };
    this.#topics.set(name, topic);
    const member: Member = { listener, share: undefined };
    this.#open(topic, starts, member);
    return {
      pause: () => this.#pause(member),
      resume: () => member.share?.subscription.resume(),
      markStale: () => member.share?.subscription.markStale(),
      requestProgress: (groups: ReadonlySet<GroupId>) => member.share?.subscription.requestProgress(groups),
      close: () => this.#leave(member),
    };
  }

  /** Merges in a turn of its own, when no part is being delivered. */
  mergeSoon(): void {
    if (this.#isMergeDue || this.#divided.size === 0) return;
    this.#isMergeDue = true;
    this.#clock.defer(() => {
      this.#isMergeDue = false;
      for (const topic of this.#divided) this.#merge(topic);
    });
  }

  #merge({ shares }: Topic): void {
    const byRevisions = new Map<string, Share>();
    for (const share of shares) {
      if (!share.subscription.isSteady) continue;
      const revisions = share.subscription.positions.map(({ from }) => from).join();
      const older = byRevisions.get(revisions);
      if (older === undefined) {
        byRevisions.set(revisions, share);
        continue;
      }
      for (const member of share.members) {
        this.#leave(member);
        member.share = older;
        older.members.add(member);
      }
    }
  }

  /** A watcher pauses only between parts, or when it has taken the current one, so the subscription's revisions are its own. */
  #pause(member: Member): void {
    const { share } = member;
    if (share !== undefined && share.members.size > 1) {
      this.#leave(member);
      this.#open(share.topic, share.subscription.positions, member).continueFrom(share.subscription);
    }
    member.share?.subscription.pause();
  }

  #open(topic: Topic, starts: readonly WatchStart[], member: Member): Subscription {
    const members = new Set([member]);
    const subscription = this.#subscribe(topic.target, starts, fanOut(members));
    member.share = { topic, subscription, members };
    topic.shares.add(member.share);
    if (topic.shares.size > 1) this.#divided.add(topic);
    return subscription;
  }

  #leave(member: Member): void {
    const { share } = member;
    member.share = undefined;
    if (share === undefined || !share.members.delete(member) || share.members.size > 0) return;
    const { topic, subscription } = share;
    subscription.close();
    topic.shares.delete(share);
    if (topic.shares.size <= 1) this.#divided.delete(topic);
    if (topic.shares.size === 0) this.#topics.delete(topic.name);
  }
}

function fanOut(members: ReadonlySet<Member>): SubscriptionListener {
  const tell = (call: (listener: SubscriptionListener) => void): void => {
    for (const { listener } of members) call(listener);
  };
  return {
    onProgress: (group, from, to, changes) => {
      for (const { listener } of members) listener.onProgress(group, from, to, changes);
    },
    hasBacklog: () => {
      for (const { listener } of members) if (listener.hasBacklog?.() === true) return true;
      return false;
    },
    onStart: (group, revision) => tell((each) => each.onStart?.(group, revision)),
    onReset: (group, reason) => tell((each) => each.onReset(group, reason)),
    onStale: (groups, ageMs) => tell((each) => each.onStale?.(groups, ageMs)),
    onResumed: () => tell((each) => each.onResumed?.()),
    onError: (error) => tell((each) => each.onError(error)),
  };
}
