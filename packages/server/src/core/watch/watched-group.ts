/**
 * One replica as watches see it. Decides where each watch starts: a cursor that the member has applied is served at once, and any
 * other start waits for the leader's revision and for the member to reach it.
 *
 * State: the group's watches, and those that wait to start. Invariant: a start is judged only by a query that was sent after its
 * request had arrived.
 */
import type { GroupId, Version, WatchEnd } from '@kvorum/common';
import { WATCH_PROGRESS_MS } from '@kvorum/common';
import type { Instant } from '../instant.ts';
import type { ChangeRing } from './change-ring.ts';
import type { RevisionQuery } from './confirmations.ts';
import { Confirmations } from './confirmations.ts';
import { GroupFeeds } from './group-feeds.ts';
import type { SubscribedGroup } from './subscription.ts';
import type { Watch } from './watch.ts';

interface Start {
  from: Version | undefined;
  /** The number of queries that were sent before the request arrived. */
  readonly queries: number;
  readonly deadlineMs: number;
}

export class WatchedGroup implements SubscribedGroup {
  readonly id: GroupId;
  readonly feeds: GroupFeeds;
  readonly confirmations: Confirmations;
  readonly #applied: { readonly revision: Version };
  readonly #watches = new Set<Watch>();
  readonly #starts = new Map<Watch, Start>();
  #needsQuery = false;

  constructor(id: GroupId, ring: ChangeRing, applied: { readonly revision: Version }, query: RevisionQuery) {
    this.id = id;
    this.feeds = new GroupFeeds(ring, applied);
    this.confirmations = new Confirmations(query);
    this.#applied = applied;
  }

  get isWatched(): boolean {
    return this.#watches.size > 0;
  }

  get hasStarts(): boolean {
    return this.#starts.size > 0;
  }

  add(watch: Watch, from: Version | undefined, now: Instant, waitMsMax: number): void {
    const { revision } = this.#applied;
    this.#watches.add(watch);
    if (from !== undefined && from <= revision) {
      this.#needsQuery ||= (this.confirmations.ageMsOf(revision, now) ?? Infinity) > WATCH_PROGRESS_MS;
      watch.subscribe(this, from);
    } else {
      this.#needsQuery = true;
      this.#starts.set(watch, { from, queries: this.confirmations.queries, deadlineMs: now.monotonicMs + waitMsMax });
    }
  }

  delete(watch: Watch): void {
    this.#watches.delete(watch);
    this.#starts.delete(watch);
  }

  /** Has the next `step` ask the leader. All watches of a turn share one query. */
  refresh(): void {
    this.#needsQuery = true;
  }

  /** Starts or ends the watches that wait, as far as that can be decided now. */
  step(now: Instant): void {
    if (this.#needsQuery) this.confirmations.ask(now);
    this.#needsQuery = false;
    for (const [watch, start] of this.#starts) {
      const confirmed = this.confirmations.revisionAfter(start.queries);
      start.from ??= confirmed;
      if (confirmed !== undefined && confirmed < (start.from ?? 0)) {
        watch.end(this.id, { type: 'future', revision: confirmed });
      } else if (start.from !== undefined && start.from <= this.#applied.revision) {
        this.#starts.delete(watch);
        watch.subscribe(this, start.from);
      } else if (now.monotonicMs >= start.deadlineMs) watch.end(this.id, { type: 'unavailable' });
    }
  }

  endAll(end: WatchEnd): void {
    for (const watch of this.#watches) watch.end(this.id, end);
  }
}
