/**
 * One replica as watches see it. Decides where each watch starts: a cursor that the member has applied is served at
 * once, and any other start waits for the leader's revision and for the member to reach it.
 *
 * A subscription waits to start while an intent writes its target. Starting below the intent would deliver writes that
 * were acknowledged before the watch was opened. The expiry feed has a ring of its own, because the history has no
 * named keys from which that feed could catch up.
 *
 * State: the group's watches, and those that wait to start. Invariants: a start is judged only by a query that was sent
 * after its request had arrived; no subscription starts at or above an open intent that writes its target; a
 * watch is added only with the replica's number of splits.
 */
import type { GroupId, Version, WatchEnd, WatchTarget } from '@kvorum/common';
import { WATCH_PROGRESS_MS } from '@kvorum/common';
import type { Instant } from '../../support/instant.ts';
import { mark } from '../../support/marks.ts';
import type { LogState } from '../../replication/applied-view.ts';
import type { HistoryView } from '../../state/history/history-view.ts';
import { rangeLock } from '../../state/intents/lock-set.ts';
import { mayWatchInRestore } from '../../state/restore-gate.ts';
import type { ChangeRing } from './change-ring.ts';
import type { RevisionQuery } from './confirmations.ts';
import { Confirmations } from './confirmations.ts';
import { GroupFeeds, rangeOf } from './group-feeds.ts';
import type { HistoryReader } from './history-reader.ts';
import type { SubscribedGroup } from './subscription.ts';
import type { Watch } from './watch.ts';

type WatchedState = Pick<LogState, 'revision' | 'isBeingReplaced' | 'coordination' | 'splits'>;

interface Start {
  from: Version | undefined;
  readonly hasCursor: boolean;
  /** The number of queries that were sent before the request arrived. */
  readonly queries: number;
  readonly deadlineMs: number;
}

export class WatchedGroup implements SubscribedGroup {
  readonly id: GroupId;
  readonly feeds: GroupFeeds;
  /** The expiry feed, which has a ring of its own. */
  readonly expiryFeeds: GroupFeeds;
  readonly confirmations: Confirmations;
  readonly historyReader: HistoryReader;
  readonly #applied: WatchedState;
  readonly #watches = new Set<Watch>();
  readonly #starts = new Map<Watch, Start>();
  #needsQuery = false;

  constructor(
    id: GroupId,
    ring: ChangeRing,
    expiries: ChangeRing,
    historyReader: HistoryReader,
    applied: WatchedState,
    query: RevisionQuery,
  ) {
    this.id = id;
    this.feeds = new GroupFeeds(ring, applied);
    this.expiryFeeds = new GroupFeeds(expiries, applied);
    this.confirmations = new Confirmations(query);
    this.historyReader = historyReader;
    this.#applied = applied;
  }

  get history(): HistoryView | undefined {
    return this.#applied.coordination?.history.view;
  }

  get largeCommits(): SubscribedGroup['largeCommits'] {
    return this.#applied.coordination?.largeCommits;
  }

  get isBeingReplaced(): boolean {
    return this.#applied.isBeingReplaced;
  }

  get isWatched(): boolean {
    return this.#watches.size > 0;
  }

  get hasStarts(): boolean {
    return this.#starts.size > 0;
  }

  /** Whether a restore keeps watches of this target out. */
  refuses(target: WatchTarget): boolean {
    return this.#applied.coordination?.hasExclusiveRestore === true && !mayWatchInRestore(target);
  }

  add(watch: Watch, from: Version | undefined, now: Instant, waitMsMax: number): void {
    const { revision } = this.#applied;
    this.#watches.add(watch);
    if (from !== undefined && this.#canStart(watch.target, from)) {
      this.#needsQuery ||= (this.confirmations.ageMsOf(revision, now) ?? Infinity) > WATCH_PROGRESS_MS;
      watch.subscribe(this, from);
    } else {
      this.#needsQuery = true;
      this.#starts.set(watch, {
        from,
        hasCursor: from !== undefined,
        queries: this.confirmations.queries,
        deadlineMs: now.monotonicMs + waitMsMax,
      });
    }
  }

  delete(watch: Watch): void {
    this.#watches.delete(watch);
    this.#starts.delete(watch);
  }

  /** Makes the next `step` query the leader. All watches of a turn share one query. */
  refresh(): void {
    this.#needsQuery = true;
  }

  /** Starts or ends the watches that wait, as far as that can be decided now. */
  step(now: Instant): void {
    if (this.#applied.coordination?.hasExclusiveRestore === true)
      for (const watch of this.#watches) if (this.refuses(watch.target)) watch.end(this.id, { type: 'unavailable' });
    if (this.#needsQuery) this.confirmations.ask(now);
    this.#needsQuery = false;
    for (const [watch, start] of this.#starts) {
      const confirmed = this.confirmations.revisionAfter(start.queries);
      start.from ??= confirmed;
      // A start within a large transaction would deliver only its later parts.
      if (!start.hasCursor && start.from !== undefined)
        start.from = this.largeCommits?.overlapping(start.from, start.from)?.at(-1)?.last ?? start.from;
      if (start.hasCursor && confirmed !== undefined && confirmed < (start.from ?? 0)) {
        watch.end(this.id, { type: 'future', revision: confirmed });
      } else if (start.from !== undefined && this.#canStart(watch.target, start.from)) {
        this.#starts.delete(watch);
        watch.subscribe(this, start.from);
      } else if (now.monotonicMs >= start.deadlineMs) watch.end(this.id, { type: 'unavailable' });
    }
  }

  /** Why a new watch must end at once, if it was routed under other splits than the replica's. */
  endOfMisrouted(watch: Watch, epoch: number): WatchEnd | undefined {
    if (watch.splits === this.#applied.splits) return undefined;
    return watch.splits < this.#applied.splits ? { type: 'moved', epoch } : { type: 'unavailable' };
  }

  /** Ends the watches from before a cut, which would miss the changes of the children. They are the oldest. */
  endOutdated(epoch: number): void {
    for (const watch of this.#watches) {
      if (watch.splits === this.#applied.splits) return;
      mark('split-watch-ended');
      watch.end(this.id, { type: 'moved', epoch });
    }
  }

  endAll(end: WatchEnd): void {
    for (const watch of this.#watches) watch.end(this.id, end);
  }

  /**
   * Like a read, a start waits for the intents on its target: one at or below `from` could commit later, and would
   * never be delivered. The state knows them all, while the ring lacks those from before its floor.
   */
  #canStart(target: WatchTarget, from: Version): boolean {
    if (from > this.#applied.revision) return false;
    // An expiry is never part of an intent.
    if (target.type === 'expiries') return true;
    const intents = this.#applied.coordination?.intents;
    return target.type === 'lock' || from < (intents?.blockerOf(rangeLock(rangeOf(target), false)) ?? Infinity);
  }
}
