/**
 * Reads the later pages of a run (common/src/key-value/page-run.ts). Each page is a parked read of its own, so a run
 * holds up other work no longer than one page does. The pages share the first one's proof of freshness.
 *
 * State: the pages of one run. Invariants: a run ends once, with at least its first page; an open run is always with
 * the scheduler, which limits their number; whatever would refuse or delay a later page ends the run before that page.
 */
import type { Answer, Clock, GetBlock, GroupReply, Query, ReadReply, Settings } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import type { PageRun } from '@kvorum/common/internal';
import { payloadBytes } from '../messages/read-budget.ts';
import type { Prefetcher } from '../storage/prefetcher.ts';
import type { ReadClaim, ReadScheduler, ReadSource } from './read-scheduler.ts';

export interface RunHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly settings: Settings;
  readonly readScheduler: ReadScheduler;
}

/** The read that has asked for a run. */
export interface RunOwner {
  readonly claim: ReadClaim;
  /** Answers the query for a later page. Anything but a page ends the run. Throws `COLD`. */
  read(query: Query): GroupReply | undefined;
  /** Gets the first page with its followers. The budget of the destination has not been charged for any of them. */
  done(reply: ReadReply): void;
}

/** A run begins no page after this time, so that a slow disk or a busy node does not make its client time out. */
const RUN_MS_MAX = 100;

const RUNS: ReadSource<OpenRun> = {
  claimOf: (run) => run.claim,
  attempt: (run, prefetcher) => run.readNext(prefetcher),
  refuse: (run) => run.end(),
};

/** Continues the run that `first` begins. Returns false if `first` is the whole reply, and the owner must send it. */
export function continueRun(host: RunHost, query: Query | GetBlock, first: ReadReply, owner: RunOwner): boolean {
  return 'run' in query && query.run !== undefined && new OpenRun(host, query, query.run, owner).begin(first);
}

class OpenRun {
  readonly #host: RunHost;
  readonly #bounds: PageRun;
  readonly #owner: RunOwner;
  readonly #deadlineMs: number;
  readonly #pages: ReadReply[] = [];
  /** The query for the next page. */
  #query: Query;
  #items = 0;
  #bytes = 0;

  constructor(host: RunHost, query: Query, bounds: PageRun, owner: RunOwner) {
    this.#host = host;
    this.#query = query;
    this.#bounds = bounds;
    this.#owner = owner;
    this.#deadlineMs = host.clock.monotonicMs() + RUN_MS_MAX;
  }

  get claim(): ReadClaim {
    return this.#owner.claim;
  }

  begin(first: ReadReply): boolean {
    const { readScheduler } = this.#host;
    if (!this.#add(first) || !readScheduler.tryOpenRun()) return false;
    readScheduler.park(RUNS, this);
    return true;
  }

  /** Returns the size of what it has read. */
  readNext(prefetcher: Prefetcher): number {
    const outcome = prefetcher.read(() => ({ page: this.#owner.read(this.#query) }));
    if (outcome === undefined) return 0;
    const { page } = outcome;
    const bytesBefore = this.#bytes;
    if (page !== undefined && isReadReply(page) && this.#add(page)) this.#host.readScheduler.park(RUNS, this);
    else this.end();
    return this.#bytes - bytesBefore;
  }

  end(): void {
    this.#host.readScheduler.closeRun();
    const [first, ...following] = this.#pages as [ReadReply, ...(ReadReply & Answer)[]];
    this.#owner.done(following.length === 0 ? first : { ...first, following });
  }

  /** Adds a page, and returns whether the run goes on. */
  #add(page: ReadReply): boolean {
    this.#pages.push(page);
    this.#bytes += payloadBytes(page);
    const next = continuationOf(this.#query, page);
    if (next === undefined) return false;
    this.#query = next.query;
    this.#items += next.items;
    const { clock, settings } = this.#host;
    return (
      this.#pages.length < this.#bounds.pagesMax &&
      this.#items < this.#bounds.itemsMax &&
      this.#bytes < settings.limits.readBytesPerConnectionMax / 2 &&
      clock.monotonicMs() < this.#deadlineMs
    );
  }
}

/** The query for the page after this one, and the items of this one. Undefined after the last page. */
function continuationOf(query: Query, page: ReadReply): { query: Query; items: number } | undefined {
  if (!('next' in page) || page.next === undefined) return undefined;
  if (query.type === 'scan' && page.type === 'page')
    return { query: query.reverse ? { ...query, end: page.next } : { ...query, key: page.next }, items: page.count };
  if (query.type === 'usage' && page.type === 'usage')
    return { query: { ...query, key: page.next }, items: page.rows.length };
  if (query.type === 'history' && page.type === 'history')
    return { query: { ...query, before: page.next }, items: page.changes.length };
  return undefined;
}
