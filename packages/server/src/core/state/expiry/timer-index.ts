/**
 * The timers of the keys with a TTL, in the order in which they fire. They live in the storage; only the earliest are in memory.
 *
 * State: the stored records, a queue of timers, and the horizon up to which the storage has been read into the queue. Invariants: a
 * key has at most one timer; the queue holds every timer that is before the horizon or not flushed yet, so its first timer is the
 * first of all if it is before the horizon; which timers fire never depends on the queue or the horizon.
 */
import type { Flush } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { GroupStorage } from '../side-records.ts';
import { joinFlushes, nameOf, SideRecords } from '../side-records.ts';
import { DeadlineQueue, isBefore } from './deadline-queue.ts';
import type { Timer, TimerSummary } from './timer-records.ts';
import { deadlineRecords, summaryRecords, timerName, timerOf, timerRecords } from './timer-records.ts';

/** The part of the index that is read at a time. */
const READ_BYTES = 16 * 1024;
/** After a flush the queue keeps this many timers that the storage has too. */
export const QUEUED_TIMERS_MAX = 256;
/** The floor follows log time even if every timer is cancelled before it fires. */
const FLOOR_LAG_MS_MAX = 10_000;

const END: Timer = { id: '', atMs: Infinity };
const noTimers: TimerSummary = { count: 0, floorMs: Infinity };

export class TimerIndex {
  readonly #summaries: SideRecords<TimerSummary>;
  readonly #deadlines: SideRecords<number>;
  readonly #timers: SideRecords<true>;
  #summary: TimerSummary;
  #queue = new DeadlineQueue<string>();
  #horizon: Timer;

  constructor(place: GroupStorage) {
    this.#summaries = new SideRecords(place, summaryRecords);
    this.#deadlines = new SideRecords(place, deadlineRecords);
    this.#timers = new SideRecords(place, timerRecords);
    this.#summary = this.#summaries.get('') ?? noTimers;
    this.#horizon = { id: '', atMs: this.#summary.floorMs };
  }

  get size(): number {
    return this.#summary.count;
  }

  /** The number of timers in memory. */
  get queued(): number {
    return this.#queue.size;
  }

  get unflushedBytes(): number {
    return this.#deadlines.unflushedBytes + this.#timers.unflushedBytes;
  }

  /** Replaces the timer of the key. */
  set(id: string, atMs: number): void {
    const beforeMs = this.#deadlineOf(id);
    if (beforeMs === atMs) return;
    if (beforeMs !== undefined) this.#remove({ id, atMs: beforeMs }, this.#summary.floorMs);
    this.#deadlines.create(id, atMs);
    this.#timers.create(timerName({ id, atMs }), true);
    this.#queue.set(id, atMs);
    this.#summarize(this.size + 1, Math.min(this.#summary.floorMs, atMs));
  }

  cancel(id: string): void {
    const atMs = this.#deadlineOf(id);
    if (atMs !== undefined) this.#remove({ id, atMs }, this.#summary.floorMs);
  }

  /** Removes and returns the first timer, if it is due. */
  takeDue(logMs: number): Timer | undefined {
    while (!this.#isFirstKnown && this.#horizon.atMs <= logMs) this.#readOn();
    const { first } = this.#queue;
    if (first !== undefined && first.atMs <= logMs) {
      this.#remove(first, first.atMs);
      return first;
    }
    if (logMs - this.#summary.floorMs > FLOOR_LAG_MS_MAX) this.#summarize(this.size, logMs);
    return undefined;
  }

  /** No timer fires earlier; Infinity if there is none. Reads one part at most, so many tombstones make it too early for a while. */
  nextMs(): number {
    if (!this.#isFirstKnown) this.#readOn();
    return Math.min(this.#queue.first?.atMs ?? Infinity, this.#horizon.atMs);
  }

  startFlush(): Flush {
    const flush = joinFlushes(this.#summaries.startFlush(), this.#deadlines.startFlush(), this.#timers.startFlush());
    return {
      records: flush.records,
      flushed: () => {
        flush.flushed();
        if (this.#queue.size > 2 * QUEUED_TIMERS_MAX) this.#trim();
      },
    };
  }

  get #isFirstKnown(): boolean {
    return this.#horizon.atMs === Infinity || isBefore(this.#queue.first ?? END, this.#horizon);
  }

  #deadlineOf(id: string): number | undefined {
    return this.#queue.get(id) ?? (this.#horizon.atMs === Infinity ? undefined : this.#deadlines.get(id));
  }

  #remove(timer: Timer, floorMs: number): void {
    this.#deadlines.remove(timer.id);
    this.#timers.remove(timerName(timer));
    this.#queue.delete(timer.id);
    this.#summarize(this.size - 1, floorMs);
  }

  #summarize(count: number, floorMs: number): void {
    if (count > 0) {
      this.#summary = { count, floorMs };
      this.#summaries.set('', this.#summary);
    } else {
      this.#summary = noTimers;
      this.#summaries.remove('');
      this.#horizon = END;
    }
  }

  /** Moves the horizon over the next part of the stored timers. */
  #readOn(): void {
    const part = this.#timers.storedPart(timerName(this.#horizon), READ_BYTES, new SkipBudget());
    for (const { key, value } of part) {
      const name = nameOf(key);
      if (value === undefined || this.#timers.isChanged(name)) continue;
      const { id, atMs } = timerOf(name);
      this.#queue.set(id, atMs);
    }
    const last = part.at(-1);
    this.#horizon = last === undefined ? END : timerOf(`${nameOf(last.key)}\0`);
  }

  /** Forgets the later timers that the storage has. */
  #trim(): void {
    const all = this.#queue;
    this.#queue = new DeadlineQueue();
    for (let { first } = all; first !== undefined && this.#queue.size < QUEUED_TIMERS_MAX; { first } = all) {
      this.#queue.set(first.id, first.atMs);
      all.delete(first.id);
    }
    if (all.first !== undefined && isBefore(all.first, this.#horizon)) this.#horizon = { ...all.first };
    for (const { id, atMs } of all.all) if (this.#deadlines.isChanged(id)) this.#queue.set(id, atMs);
  }
}
