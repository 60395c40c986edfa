/**
 * Shares a node's time among the reads of all its groups, pins and exports. A read is charged the time that it took, so
 * no type of query needs a price.
 *
 * 1. A read runs at once, unless the turn's time or bytes are spent, or others are parked. A read of single keys passes
 *    parked ranges.
 * 2. Parked reads run in slices between turns. The next is the oldest read of the holder that has lately used the least
 *    time. A program's ranges and its single keys are separate holders, so its gets do not wait for its own scans.
 * 3. A cold read is parked again once its data is loaded. It then goes first within its holder, because it holds
 *    memory.
 * 4. The disk serves loads in order of arrival, so a range does not start while many others are cold. While many keys
 *    are cold, a holder below its share loads a few ahead of them.
 * 5. A read that is parked for `readWaitMsMax` is refused if the node has a backlog, because its client is about to
 *    send it again. One count or scan reads every group at once, so a few reads per group are no backlog: they are
 *    late because the node is slow, and a refusal would only send them to the end of the queue. As many are
 *    spared in the backlog of another holder.
 *
 * State: the parked reads, the recent time of each holder, and what this turn has spent. Invariant: a slice runs at
 * least one read.
 */
import type { Clock, GetBlock, GroupReply, Query, Settings, Versioned } from '@kvorum/common';
import type { Holder } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import { NO_TIME } from '../messages/read-budget.ts';
import type { ReaderId } from '../messages/reader-id.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';

export interface ReadClaim {
  readonly reader: ReaderId;
  readonly isRange: boolean;
  /** More than one for a batch of gets. */
  readonly operations: number;
}

/** The owner of one kind of reads. */
export interface ReadSource<Read> {
  claimOf(read: Read): ReadClaim;
  /** Answers the read, and returns the bytes that it has read. It is called again if it leaves `prefetcher` loading. */
  attempt(read: Read, prefetcher: Prefetcher): number;
  /** Refuses a read that was parked for too long. Absent if the reads may wait for any time. */
  refuse?(read: Read, why: GroupReply): void;
}

interface Parked extends Omit<ReadClaim, 'reader'> {
  readonly source: ReadSource<unknown>;
  readonly read: unknown;
  readonly holder: Holder;
  /** Holds the data of a cold read. */
  prefetcher?: Prefetcher;
  isAhead?: boolean;
}

/** A slice lasts as long as the work since the previous one, between this and `turnSliceMs`. */
const SLICE_MS_MIN = 2;
/** The time of every holder is halved after this much reading. */
const HALF_LIFE_US = 200_000;
/** The most ranges that load at once: enough to keep the reader threads busy. */
const COLD_RANGES_MAX = 32;
/** The cold keys that a read may have to wait for, and the most that a token loads ahead of others. */
const FEW_COLD_KEYS = 64;
/**
 * The most reads that are refused at once. A refusal is work too, and thousands would hold up the replies to other
 * clients.
 */
const REFUSALS_AT_ONCE_MAX = 128;
/**
 * More parked reads than this per group are a backlog. It allows for one call beside the key counts and page collectors
 * of a Redis port.
 */
const FEW_READS_PER_GROUP = 4;
/** The budget for replies allows one open run for each this many bytes. A page's objects outweigh its payload. */
const BUDGET_BYTES_PER_RUN = 16 * 1024 * 1024;
const KEY_QUERIES: readonly (Query | GetBlock)['type'][] = [
  'index-entry',
  'get',
  'gets',
  'ttl',
  'record',
  'lock-state',
  'removals',
  'quota-use',
];

export function isRangeQuery({ type }: Query | GetBlock): boolean {
  return !KEY_QUERIES.includes(type);
}

/** @internal */
export class ReadScheduler {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'defer'>;
  readonly #storage: Pick<AppliedStateStorage, 'prefetch' | 'isSlow'>;
  readonly #settings: Settings;
  /** The number of groups. One that has several shares (group-limits.ts) counts as that many. */
  readonly #groupCount: () => number;
  /** The reads that can run, weighed by their operations. */
  readonly #ready = new Holdings<Parked>();
  /** The ready reads that are not ranges. */
  readonly #readyKeys = new Set<Parked>();
  /** The ranges that rule 4 holds back. */
  readonly #held = new Holdings<Parked>();
  /** When rule 5 refuses each ready or held read, earliest first. */
  readonly #deadlines = new Map<Parked, number>();
  readonly #loading = new Map<Prefetcher, Parked>();
  readonly #coldRanges = new Set<Parked>();
  /** The reads of single keys that are loading, weighed by their operations. */
  readonly #coldKeys = new Holdings<Parked>();
  /** The cold reads of single keys that load ahead. */
  readonly #ahead = new Set<Parked>();
  readonly #usedUs = new Holdings<string>();
  /** The prefetcher that all reads use. A cold read takes it over, and a new one replaces it. */
  #prefetcher: Prefetcher;
  /** The runs that hold their earlier pages while the next one is parked. */
  #openRuns = 0;
  #spentMs = 0;
  #spentBytes = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(
    clock: Pick<Clock, 'monotonicMs' | 'defer'>,
    storage: Pick<AppliedStateStorage, 'prefetch' | 'isSlow'>,
    settings: Settings,
    groupCount: () => number = () => 1,
  ) {
    this.#clock = clock;
    this.#storage = storage;
    this.#settings = settings;
    this.#groupCount = groupCount;
    this.#prefetcher = this.#newPrefetcher();
  }

  /** Rule 1. */
  run<Read>(source: ReadSource<Read>, read: Read): void {
    const rangesWait = this.#ready.total > 0 || this.#isDiskBusy();
    if (this.#mustKeysWait() || (rangesWait && source.claimOf(read).isRange)) return this.park(source, read);
    if (this.#coldKeys.total > FEW_COLD_KEYS) return this.#runParked(parkedOf(source, read));
    this.#attempt(source, read, this.#prefetcher);
    if (!this.#prefetcher.isLoading) return;
    const parked = parkedOf(source, read);
    this.#charge(parked.holder, 0);
    this.#awaitLoad(parked);
  }

  /**
   * Runs the read of a key for a caller that cannot wait, and charges it to this turn. Returns undefined instead if the
   * read would be parked (rule 1), or could be cold.
   */
  tryNow<Read extends { readonly found: Versioned | undefined }>(
    read: (nowMs: number) => Read | undefined,
  ): Read | undefined {
    if (this.#mustKeysWait() || this.#storage.isSlow === true) return undefined;
    const startedMs = this.#clock.monotonicMs();
    const result = read(startedMs);
    this.#spentMs += this.#clock.monotonicMs() - startedMs;
    this.#spentBytes += result?.found?.value.length ?? 0;
    return result;
  }

  /** Runs the read in a later slice. */
  park<Read>(source: ReadSource<Read>, read: Read): void {
    this.#enqueue(parkedOf(source, read));
  }

  /** Counts a run of pages as open until `closeRun`. Returns false instead if the node has no memory for another. */
  tryOpenRun(): boolean {
    if (this.#openRuns * BUDGET_BYTES_PER_RUN >= this.#settings.limits.readBytesPerNodeMax) return false;
    this.#openRuns += 1;
    return true;
  }

  closeRun(): void {
    this.#openRuns -= 1;
  }

  /** The factor by which a read may exceed a limit on pending reads. */
  overdraft(claim: ReadClaim): number {
    const pending = this.#coldKeys.total > this.#ready.total ? this.#coldKeys : this.#ready;
    return pending.overdraft(holderOf(claim), claim.operations);
  }

  endTurn(): void {
    this.#spentMs = 0;
    this.#spentBytes = 0;
  }

  /** Refuses overdue reads, so that held ones expire even if no load completes. */
  onHeartbeatRound(): void {
    if (this.#held.total > 0) this.#refuseOverdue();
  }

  /** Stops running parked reads. Their sources answer them. */
  stop(): void {
    this.#isStopped = true;
  }

  #mustKeysWait(): boolean {
    return this.#readyKeys.size > 0 || this.#isSpent(this.#settings.timings.turnSliceMs);
  }

  #isDiskBusy(): boolean {
    return this.#coldRanges.size >= COLD_RANGES_MAX;
  }

  #fewReads(): number {
    return FEW_READS_PER_GROUP * this.#groupCount();
  }

  #hasBacklog(): boolean {
    return this.#deadlines.size + this.#loading.size > this.#fewReads();
  }

  /** Whether another holder's queue is longer by more than a read per group. */
  #isBelowShare({ holder }: Parked): boolean {
    return [this.#ready, this.#held].some((queue) => queue.yielding(holder, this.#groupCount()).size > 0);
  }

  #isSpent(sliceMs: number): boolean {
    return this.#spentMs >= sliceMs || this.#spentBytes > this.#settings.limits.readBytesPerTurnMax;
  }

  #enqueue(parked: Parked): void {
    if (parked.source.refuse !== undefined)
      this.#deadlines.set(parked, this.#clock.monotonicMs() + this.#settings.timings.readWaitMsMax);
    // Rule 3: time is never charged to this path.
    const holder = parked.prefetcher === undefined ? parked.holder : parked.holder.with(-1, 'loaded');
    this.#ready.set(parked, holder, parked.operations);
    if (!parked.isRange) this.#readyKeys.add(parked);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const scheduledMs = this.#clock.monotonicMs();
    this.#clock.defer(() => this.#runSlice(this.#clock.monotonicMs() - scheduledMs));
  }

  /** Runs parked reads for one slice (rules 2 and 4). */
  #runSlice(waitedMs: number): void {
    if (this.#isStopped) return;
    const sliceMs = Math.max(SLICE_MS_MIN, Math.min(waitedMs, this.#settings.timings.turnSliceMs));
    this.endTurn();
    do {
      const released = this.#isDiskBusy() ? undefined : this.#held.takeLeast(this.#usedUs);
      if (released !== undefined) this.#ready.set(released, released.holder);
      const next = this.#ready.takeLeast(this.#usedUs);
      if (next === undefined) break;
      if (next.isRange && next.prefetcher === undefined && this.#isDiskBusy()) this.#held.set(next, next.holder);
      else this.#runParked(next);
    } while (!this.#isSpent(sliceMs));
    // The bytes still count, because the slice's replies leave with those of the next turn.
    this.#spentMs = 0;
    this.#refuseOverdue();
    this.#isScheduled = false;
    if (this.#ready.total > 0 || (this.#held.total > 0 && !this.#isDiskBusy())) this.#schedule();
  }

  /** Rule 5. */
  #refuseOverdue(): void {
    if (!this.#hasBacklog()) return;
    const nowMs = this.#clock.monotonicMs();
    let left = REFUSALS_AT_ONCE_MAX;
    let spared = 0;
    for (const [parked, deadlineMs] of this.#deadlines) {
      if (deadlineMs > nowMs || left === 0) break;
      if (spared < this.#fewReads() && this.#isBelowShare(parked)) {
        spared += 1;
        continue;
      }
      left -= 1;
      for (const each of [this.#deadlines, this.#ready, this.#readyKeys, this.#held, this.#coldRanges])
        each.delete(parked);
      parked.source.refuse?.(parked.read, NO_TIME);
    }
  }

  /** Rule 4. */
  #mayLoadAhead({ holder, isRange, operations }: Parked): boolean {
    if (isRange || this.#coldKeys.yielding(holder, FEW_COLD_KEYS).size === 0) return false;
    let keys = operations;
    for (const other of this.#ahead) if (other.holder[0] === holder[0]) keys += other.operations;
    return keys <= FEW_COLD_KEYS;
  }

  #runParked(parked: Parked): void {
    if (parked.prefetcher === undefined && this.#mayLoadAhead(parked))
      [parked.prefetcher, parked.isAhead] = [this.#newPrefetcher(true), true];
    const { source, read, holder, prefetcher = this.#prefetcher } = parked;
    const beforeMs = this.#spentMs;
    this.#deadlines.delete(parked);
    this.#readyKeys.delete(parked);
    this.#attempt(source, read, prefetcher);
    this.#charge(holder, this.#spentMs - beforeMs);
    if (prefetcher.isLoading) this.#awaitLoad(parked);
    else this.#coldRanges.delete(parked);
  }

  #attempt<Read>(source: ReadSource<Read>, read: Read, prefetcher: Prefetcher): void {
    const startedMs = this.#clock.monotonicMs();
    this.#spentBytes += source.attempt(read, prefetcher);
    this.#spentMs += this.#clock.monotonicMs() - startedMs;
  }

  /**
   * Adds a read's time to its holder. A pause of the process can make any read look long, so none is charged more than
   * a turn.
   */
  #charge(holder: Holder, ms: number): void {
    this.#usedUs.add(holder.join(), holder, 1 + Math.floor(1000 * Math.min(ms, this.#settings.timings.turnSliceMs)));
    if (this.#usedUs.total >= 2 * HALF_LIFE_US) this.#usedUs.halve();
  }

  #awaitLoad(parked: Parked): void {
    if (parked.prefetcher === undefined) {
      parked.prefetcher = this.#prefetcher;
      this.#prefetcher = this.#newPrefetcher();
    }
    this.#loading.set(parked.prefetcher, parked);
    if (parked.isRange) this.#coldRanges.add(parked);
    else this.#coldKeys.set(parked, parked.holder, parked.operations);
    if (parked.isAhead === true) this.#ahead.add(parked);
  }

  #newPrefetcher(isUrgent = false): Prefetcher {
    const onLoaded = (): void => {
      const parked = this.#loading.get(prefetcher);
      if (parked === undefined) return;
      this.#loading.delete(prefetcher);
      this.#coldKeys.delete(parked);
      this.#ahead.delete(parked);
      this.#enqueue(parked);
    };
    const prefetcher = new Prefetcher(this.#storage, onLoaded, isUrgent);
    return prefetcher;
  }
}

function parkedOf<Read>(source: ReadSource<Read>, read: Read): Parked {
  const claim = source.claimOf(read);
  return { source, read, holder: holderOf(claim), isRange: claim.isRange, operations: Math.max(1, claim.operations) };
}

function holderOf({ reader: [token, host, name, connection], isRange }: ReadClaim): Holder {
  return [`${token}`, `${host}`, `${name}`, isRange ? 'ranges' : 'keys', `${connection}`, 'new'];
}
