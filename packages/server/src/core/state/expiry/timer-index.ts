/**
 * The timers of the keys with a TTL, in the order in which they fire. They live in the storage; only the earliest are
 * in memory.
 *
 * State: the stored records, a queue of timers, and the horizon up to which the storage has been read into the queue.
 * Invariants: a key has at most one timer; the queue holds every timer that is before the horizon or not flushed yet,
 * so its first timer is the first of all if it is before the horizon; which timers fire never depends on the queue or
 * the horizon.
 */
import type { Flush } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import type { GroupStorage } from '../side-records.ts';
import { encodeRecord, flushAll, SideRecords, SingleRecord } from '../side-records.ts';
import type { ApplyContext, LogTime, Table } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { tombstoneBytes } from '../tombstone-limit.ts';
import { DeadlineQueue, isBefore } from './deadline-queue.ts';
import type { Timer, TimerSummary } from './timer-records.ts';
import { deadlineRecords, summaryRecords, timerName, timerOf, timerRecords } from './timer-records.ts';

/** The part of the index that is read at a time. */
const READ_BYTES = 16 * 1024;
/** After a flush the queue keeps this many timers that the storage has too. */
export const QUEUED_TIMERS_MAX = 256;
/** The floor follows log time even if every timer is cancelled before it fires. */
const FLOOR_LAG_MS_MAX = 10_000;
/** An entry's expiry stops with the key that reaches this. It is not a setting, because replicas must agree on it. */
const EXPIRED_BYTES_MAX = 1024 * 1024;
/** The key, its deadline and its timer. */
const RECORDS_PER_KEY = 3;

/** Removes the key of a due timer, unless the timer is stale. Returns the size of the value that it has read. */
type Fire = (timer: Timer, context: ApplyContext) => number;

const NONE: readonly never[] = [];
const END: Timer = { id: '', atMs: Infinity };
const noTimers: TimerSummary = { count: 0, floorMs: Infinity };

export class TimerIndex implements Table {
  readonly #summary: SingleRecord<TimerSummary>;
  readonly #deadlines: SideRecords<number>;
  readonly #timers: SideRecords<true>;
  readonly #fire: Fire;
  #queue = new DeadlineQueue<string>();
  #horizon: Timer;

  constructor(place: GroupStorage, fire: Fire) {
    this.#summary = new SingleRecord(place, summaryRecords, noTimers);
    this.#deadlines = new SideRecords(place, deadlineRecords);
    this.#timers = new SideRecords(place, timerRecords);
    this.#fire = fire;
    this.#horizon = { id: '', atMs: this.#summary.value.floorMs };
  }

  get size(): number {
    return this.#summary.value.count;
  }

  /** The number of timers in memory. */
  get queued(): number {
    return this.#queue.size;
  }

  get unflushedBytes(): number {
    return this.#deadlines.unflushedBytes + this.#timers.unflushedBytes;
  }

  deadlineOf(id: string): number | undefined {
    return this.#queue.get(id) ?? (this.#horizon.atMs === Infinity ? undefined : this.#deadlines.get(id));
  }

  /** Replaces the timer of the key. */
  set(id: string, atMs: number): void {
    const beforeMs = this.deadlineOf(id);
    if (beforeMs === atMs) return;
    if (beforeMs !== undefined) this.#remove({ id, atMs: beforeMs }, this.#summary.value.floorMs);
    this.#deadlines.create(id, atMs);
    this.#timers.create(timerName({ id, atMs }), true);
    this.#queue.set(id, atMs);
    this.#summarize(this.size + 1, Math.min(this.#summary.value.floorMs, atMs));
  }

  cancel(id: string): void {
    const atMs = this.deadlineOf(id);
    if (atMs !== undefined) this.#remove({ id, atMs }, this.#summary.value.floorMs);
  }

  expire(context: ApplyContext): void {
    for (
      let bytes = 0;
      context.expiredKeys < context.expiredKeysMax && bytes < EXPIRED_BYTES_MAX && context.tombstoneBytesLeft > 0;
      context.expiredKeys += 1
    ) {
      const timer = this.takeDue(context.logMs);
      if (timer === undefined) return;
      const readBytes = timer.id.length + this.#fire(timer, context);
      bytes += readBytes;
      context.tombstoneBytesLeft -= RECORDS_PER_KEY * tombstoneBytes(timer.id.length);
      context.workBytes += KEY_WORK_BYTES + readBytes;
    }
    context.isExpiryCut = true;
  }

  /**
   * The timers that `expire` may fire in this entry. Reads them into the queue, so that `expire` reads no more of the
   * index.
   */
  peekDue({ logMs, expiredKeysMax }: Pick<ApplyContext, 'logMs' | 'expiredKeysMax'>): readonly Timer[] {
    for (; ; this.#readOn()) {
      const due = this.#knownDue(logMs, expiredKeysMax);
      if (due.length === expiredKeysMax || this.#horizon.atMs > logMs) return due;
    }
  }

  /** The first due timers, as far as the queue is complete. */
  #knownDue(logMs: number, countMax: number): readonly Timer[] {
    if ((this.#queue.first ?? END).atMs > logMs) return NONE;
    const due: Timer[] = [];
    for (const timer of this.#queue.inOrder()) {
      if (due.length === countMax || timer.atMs > logMs || !isBefore(timer, this.#horizon)) break;
      due.push(timer);
    }
    return due;
  }

  /** Removes and returns the first timer, if it is due. */
  takeDue(logMs: number): Timer | undefined {
    while (!this.#isFirstKnown() && this.#horizon.atMs <= logMs) this.#readOn();
    const { first } = this.#queue;
    if (first !== undefined && first.atMs <= logMs) {
      this.#remove(first, first.atMs);
      return first;
    }
    if (logMs - this.#summary.value.floorMs > FLOOR_LAG_MS_MAX) this.#summarize(this.size, logMs);
    return undefined;
  }

  /**
   * The time until the next timer is due. It reads nothing, so it may be too early until an entry has moved the
   * horizon.
   */
  dueInMs({ logMs }: LogTime): number {
    return Math.min(this.#queue.first?.atMs ?? Infinity, this.#horizon.atMs) - logMs;
  }

  /** The stored summary of an index that keeps only this number of the timers. */
  recordsWith(count: number): StateRecord[] {
    return count === 0 ? [] : [encodeRecord(summaryRecords, '', { ...this.#summary.value, count })];
  }

  checkRecord(record: StateRecord): void {
    this.#deadlines.checkRecord(record);
    this.#timers.checkRecord(record);
  }

  startFlush(): Flush {
    return flushAll([this.#summary, this.#deadlines, this.#timers], () => {
      if (this.#queue.size > 2 * QUEUED_TIMERS_MAX) this.#trim();
    });
  }

  #isFirstKnown(): boolean {
    return this.#horizon.atMs === Infinity || isBefore(this.#queue.first ?? END, this.#horizon);
  }

  #remove(timer: Timer, floorMs: number): void {
    this.#deadlines.remove(timer.id);
    this.#timers.remove(timerName(timer));
    this.#queue.delete(timer.id);
    this.#summarize(this.size - 1, floorMs);
  }

  #summarize(count: number, floorMs: number): void {
    this.#summary.set(count > 0 ? { count, floorMs } : noTimers);
    if (count <= 0) this.#horizon = END;
  }

  /** Reads the next part of the stored timers into the queue, and advances the horizon. */
  #readOn(): void {
    const part = this.#timers.storedPart(timerName(this.#horizon), READ_BYTES, new SkipBudget());
    for (const { name, isRemoved } of part) {
      if (isRemoved || this.#timers.isChanged(name)) continue;
      const { id, atMs } = timerOf(name);
      this.#queue.set(id, atMs);
    }
    const last = part.at(-1);
    this.#horizon = last === undefined ? END : timerOf(`${last.name}\0`);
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
