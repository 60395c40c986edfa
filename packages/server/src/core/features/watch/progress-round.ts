/**
 * One round of progress reports. On a connection with thousands of watches, idle ones take turns, because reporting to
 * all of them would cost both sides more than their changes do. See invariant 3 in watch-protocol.ts.
 *
 * State: the watches that the round has not reached, and the groups whose freshness it has proven to each connection.
 */
import type { GroupId } from '@kvorum/common';
import { isCaughtUp } from '@kvorum/common/internal';
import type { Turn } from './subscription.ts';
import type { Watch, WatchLink } from './watch.ts';
import { PART_COST } from './work.ts';

/** A connection gets about this many reports for idle watches in a round. */
const IDLE_REPORTS_MAX = 1000;

export class ProgressRound {
  readonly #watches: Iterator<Watch>;
  readonly #watchesByLink: ReadonlyMap<WatchLink, number>;
  readonly #proven = new Map<WatchLink, Set<GroupId>>();

  constructor(watches: Iterator<Watch>, watchesByLink: ReadonlyMap<WatchLink, number>) {
    this.#watches = watches;
    this.#watchesByLink = watchesByLink;
  }

  /** Returns true once the round is complete. */
  proceed(turn: Turn, costMax: number): boolean {
    while (turn.cost < costMax) {
      const next = this.#watches.next();
      if (next.done === true) return true;
      this.#visit(next.value, turn);
    }
    return false;
  }

  #visit(watch: Watch, turn: Turn): void {
    const { link } = watch;
    const rounds = Math.ceil((this.#watchesByLink.get(link) ?? 0) / IDLE_REPORTS_MAX);
    if (rounds <= 1) {
      watch.reportProgress(turn);
      return;
    }
    const proven = this.#proven.get(link) ?? new Set();
    this.#proven.set(link, proven);
    if (watch.skipsReport(rounds, proven)) turn.cost += PART_COST;
    else for (const part of watch.reportProgress(turn)) if (isCaughtUp(part)) proven.add(part.group);
  }
}
