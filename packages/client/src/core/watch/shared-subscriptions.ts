/**
 * Lets the watchers of one target share a subscription, so that each change is sent and decoded once per client.
 *
 * Every watcher starts with a subscription of its own. Subscriptions of one target merge when they have reached the
 * same revisions, and a watcher that pauses leaves with a new subscription at those revisions.
 *
 * State: the cohorts of each target. A cohort is the watchers of one subscription.
 * Invariants: the watchers of a cohort have received exactly the same parts since they merged;
 * only a cohort with one watcher is paused, so a slow consumer delays no other.
 */
import type { Clock, GroupId, WatchStart, WatchTarget } from '@kvorum/common';
import type { KeySelection } from './key-selection.ts';
import { nameOf, targetOf } from './key-selection.ts';
import type { ChangeListener, Subscription } from './subscription.ts';

/** A watcher's handle on a subscription that may be shared. */
export type SubscriptionHandle = Pick<Subscription, 'pause' | 'resume' | 'markStale' | 'requestProgress' | 'close'>;

type Subscribe = (target: WatchTarget, starts: readonly WatchStart[], listener: ChangeListener) => Subscription;

interface Topic {
  readonly name: string;
  readonly target: WatchTarget;
  readonly cohorts: Set<Cohort>;
}

interface Cohort {
  readonly topic: Topic;
  readonly subscription: Subscription;
  readonly members: Set<Member>;
}

interface Member {
  readonly listener: ChangeListener;
  cohort: Cohort | undefined;
}

export class SharedSubscriptions {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #subscribe: Subscribe;
  readonly #topics = new Map<string, Topic>();
  /** The topics that have more than one cohort, and so may be merged. */
  readonly #divided = new Set<Topic>();
  #isMergeDue = false;

  constructor(clock: Pick<Clock, 'defer'>, subscribe: Subscribe) {
    this.#clock = clock;
    this.#subscribe = subscribe;
  }

  join(keys: KeySelection, starts: readonly WatchStart[], listener: ChangeListener): SubscriptionHandle {
    const name = nameOf(keys);
    const topic = this.#topics.get(name) ?? { name, target: targetOf(keys), cohorts: new Set() };
    this.#topics.set(name, topic);
    const member: Member = { listener, cohort: undefined };
    this.#open(topic, starts, member);
    return {
      pause: () => this.#pause(member),
      resume: () => member.cohort?.subscription.resume(),
      markStale: () => member.cohort?.subscription.markStale(),
      requestProgress: (groups: ReadonlySet<GroupId>) => member.cohort?.subscription.requestProgress(groups),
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

  /** Whether a target has several cohorts, which a later call of `mergeSoon` may merge. */
  get isDivided(): boolean {
    return this.#divided.size > 0;
  }

  #merge({ cohorts }: Topic): void {
    const byRevisions = new Map<string, Cohort>();
    for (const cohort of cohorts) {
      if (!cohort.subscription.isSteady) continue;
      const revisions = cohort.subscription.positions.map(({ from }) => from).join();
      const older = byRevisions.get(revisions);
      if (older === undefined) {
        byRevisions.set(revisions, cohort);
        continue;
      }
      for (const member of cohort.members) {
        this.#leave(member);
        member.cohort = older;
        older.members.add(member);
      }
    }
  }

  /**
   * A watcher pauses only between parts, or when it has taken the current one, so the subscription's revisions are its
   * own.
   */
  #pause(member: Member): void {
    const { cohort } = member;
    if (cohort !== undefined && cohort.members.size > 1) {
      this.#leave(member);
      this.#open(cohort.topic, cohort.subscription.positions, member).continueFrom(cohort.subscription);
    }
    member.cohort?.subscription.pause();
  }

  #open(topic: Topic, starts: readonly WatchStart[], member: Member): Subscription {
    const members = new Set([member]);
    const subscription = this.#subscribe(topic.target, starts, fanOut(members));
    member.cohort = { topic, subscription, members };
    topic.cohorts.add(member.cohort);
    if (topic.cohorts.size > 1) this.#divided.add(topic);
    return subscription;
  }

  #leave(member: Member): void {
    const { cohort } = member;
    member.cohort = undefined;
    if (cohort === undefined || !cohort.members.delete(member) || cohort.members.size > 0) return;
    const { topic, subscription } = cohort;
    subscription.close();
    topic.cohorts.delete(cohort);
    if (topic.cohorts.size <= 1) this.#divided.delete(topic);
    if (topic.cohorts.size === 0) this.#topics.delete(topic.name);
  }
}

function fanOut(members: ReadonlySet<Member>): ChangeListener {
  const tell = (call: (listener: ChangeListener) => void): void => {
    for (const { listener } of members) call(listener);
  };
  return {
    onProgress: (group, from, to, changes, largeCommits) => {
      for (const { listener } of members) listener.onProgress(group, from, to, changes, largeCommits);
    },
    hasBacklog: () => {
      for (const { listener } of members) if (listener.hasBacklog?.() === true) return true;
      return false;
    },
    onStart: (group, revision) => tell((each) => each.onStart?.(group, revision)),
    onReset: (group, reason) => tell((each) => each.onReset(group, reason)),
    onSplit: (layout) => tell((each) => each.onSplit?.(layout)),
    onStale: (groups, ageMs) => tell((each) => each.onStale?.(groups, ageMs)),
    onResumed: () => tell((each) => each.onResumed?.()),
    onError: (error) => tell((each) => each.onError(error)),
  };
}
