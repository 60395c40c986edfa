/**
 * The results of commands with an idempotency key. They live in the storage. All are kept equally long, so they expire
 * in the order in which they were stored, and every access is a point read.
 *
 * State: the stored records, the bounds of the queue, and its first deadline once it has been read. Invariants: each
 * result has one deadline record; no result is removed before its deadline; an entry removes a bounded number, which
 * depends on the log alone.
 */
import type { KeyRange, LogFields } from '@kvorum/common';
import { copyBytes, decodeAll, IDEMPOTENCY_RETENTION_MS, readCommandResult, writeCommandResult } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';
import { isInRange } from '../../storage/key-order.ts';
import type { Flush } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { ERASED_REPLY, holdsValues } from '../erased-reply.ts';
import type { GroupStorage } from '../side-records.ts';
import { flushAll, numberToName, SideRecords, SingleRecord } from '../side-records.ts';
import type { ApplyContext, LogTime, Table } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { tombstoneBytes } from '../tombstone-limit.ts';
import type { ResultDeadline, ResultQueue, StoredResult } from './result-records.ts';
import { deadlineRecords, queueRecords, resultRecords } from './result-records.ts';

/** Deadlines are rounded up to this, so that an idle group needs at most one tick per second for them. */
const DEADLINE_STEP_MS = 1000;

/** What one step of a purge reads, counting `KEY_WORK_BYTES` for each result. */
const SWEEP_BYTES = 256 * 1024;

/** A purge of the results that are numbered below `resultsEnd`. Later ones hold no values from before it. */
export interface ResultPurge extends KeyRange {
  readonly resultsEnd: number;
}

const NEVER: ResultDeadline = { name: '', atMs: Infinity };
const emptyQueue: ResultQueue = { first: 0, end: 0 };

/** Whether the result may hold a value of a key in one of the ranges. */
export function holdsValuesIn(ranges: readonly KeyRange[], { result, keys }: StoredResult): boolean {
  const covers = (range: KeyRange): boolean => keys?.some((key) => isInRange(range, key)) ?? true;
  return ranges.some(covers) && holdsValues(decodeAll(result, readCommandResult));
}

export class ResultTable implements Table {
  readonly #storage: GroupStorage['storage'];
  readonly #queue: SingleRecord<ResultQueue>;
  readonly #results: SideRecords<StoredResult>;
  readonly #deadlines: SideRecords<ResultDeadline>;
  #firstDeadline: ResultDeadline | undefined;
  #unflushedResultBytes = 0;

  constructor(place: GroupStorage) {
    this.#storage = place.storage;
    this.#queue = new SingleRecord(place, queueRecords, emptyQueue);
    this.#results = new SideRecords(place, resultRecords);
    this.#deadlines = new SideRecords(place, deadlineRecords);
  }

  get size(): number {
    return this.#queue.value.end - this.#queue.value.first;
  }

  /** The number of the next result. */
  get end(): number {
    return this.#queue.value.end;
  }

  get unflushedBytes(): number {
    return this.#unflushedResultBytes + this.#results.unflushedBytes + this.#deadlines.unflushedBytes;
  }

  get(name: string): StoredResult | undefined {
    return this.size === 0 ? undefined : this.#results.get(name);
  }

  /** Reads what `get` may read. An earlier command of the same entry may add to an empty table. */
  probe(name: string): void {
    this.#results.get(name);
  }

  /** The name must have no result. Also removes one overdue result, so that expiry keeps up with any rate of writes. */
  add(name: string, stored: StoredResult, { leaseMs }: LogTime): void {
    this.#removeDue(leaseMs);
    const { first, end } = this.#queue.value;
    const atMs = Math.ceil((leaseMs + IDEMPOTENCY_RETENTION_MS) / DEADLINE_STEP_MS) * DEADLINE_STEP_MS;
    this.#results.create(name, stored);
    this.#deadlines.create(numberToName(end), { name, atMs });
    this.#unflushedResultBytes += sizeOf(stored);
    this.#queue.set({ first, end: end + 1 });
    if (first === end) this.#firstDeadline = { name, atMs };
  }

  /** The results that these steps of a purge visit, newest first from below the number `end`. Throws `COLD`. */
  resultsToSweep(end: number, steps: number): { name: string; stored: StoredResult | undefined }[] {
    const found = [];
    // A queue that ends below the cursor has run empty and begun again.
    const first = end > this.end ? end : this.#queue.value.first;
    for (let number = end - 1, bytes = 0; number >= first && bytes < steps * SWEEP_BYTES; number -= 1) {
      const { name } = this.#deadlines.get(numberToName(number)) ?? NEVER;
      const stored = this.#results.get(name);
      found.push({ name, stored });
      bytes += KEY_WORK_BYTES + (stored === undefined ? 0 : sizeOf(stored));
    }
    return found;
  }

  /**
   * Erases the visited results that hold purged values. Returns the `end` of the next step, or 0 if none is left.
   */
  sweep(end: number, steps: number, purges: readonly ResultPurge[], context: ApplyContext): number {
    const found = this.resultsToSweep(end, steps);
    for (const [place, { name, stored }] of found.entries()) {
      context.workBytes += KEY_WORK_BYTES;
      const ranges = purges.filter(({ resultsEnd }) => end - 1 - place < resultsEnd);
      if (stored === undefined || !holdsValuesIn(ranges, stored)) continue;
      const result = encodeAll((writer) => writeCommandResult(writer, ERASED_REPLY));
      this.#results.set(name, { fingerprint: copyBytes(stored.fingerprint), result });
    }
    return found.length === 0 ? 0 : end - found.length;
  }

  /**
   * The time until the next result expires. It reads nothing, so it is too early until an entry has read the first
   * deadline.
   */
  dueInMs({ leaseMs }: LogTime): number {
    return this.size === 0 ? Infinity : (this.#firstDeadline?.atMs ?? leaseMs) - leaseMs;
  }

  /** Reads what the expiry of an entry reads. The deadlines share few blocks, so the first one is a sample of all. */
  probeExpiry({ leaseMs, expiredKeysMax }: ApplyContext): void {
    const { first, end } = this.#queue.value;
    const last = Math.min(end - 1, first + expiredKeysMax);
    let deadline = this.#first();
    for (let place = first + 1; place <= last && this.#storage.isSlow === true; place += 1) {
      if (deadline === undefined || deadline.atMs > leaseMs) return;
      deadline = this.#deadlines.get(numberToName(place));
    }
  }

  expire(context: ApplyContext): void {
    for (let count = 0; count < context.expiredKeysMax && context.tombstoneBytesLeft > 0; count += 1) {
      const nameBytes = this.#first()?.name.length ?? 0;
      if (!this.#removeDue(context.leaseMs)) return;
      context.workBytes += KEY_WORK_BYTES;
      context.tombstoneBytesLeft -= tombstoneBytes(nameBytes) + tombstoneBytes(0);
    }
  }

  describe(): LogFields {
    return this.size > 0 ? { idempotencyKeys: this.size } : {};
  }

  checkRecord(record: StateRecord): void {
    this.#results.checkRecord(record);
    this.#deadlines.checkRecord(record);
  }

  startFlush(): Flush {
    this.#unflushedResultBytes = 0;
    return flushAll([this.#queue, this.#results, this.#deadlines]);
  }

  /**
   * The first deadline; undefined if the queue is empty. A faulty replica snapshot that lacks the record stops expiry,
   * but not the replica.
   */
  #first(): ResultDeadline | undefined {
    if (this.size > 0) this.#firstDeadline ??= this.#deadlines.get(numberToName(this.#queue.value.first)) ?? NEVER;
    return this.#firstDeadline;
  }

  /** Removes the oldest result, and returns true, if it is due. */
  #removeDue(leaseMs: number): boolean {
    const deadline = this.#first();
    if (deadline === undefined || deadline.atMs > leaseMs) return false;
    const { first, end } = this.#queue.value;
    this.#results.remove(deadline.name);
    this.#deadlines.remove(numberToName(first));
    this.#firstDeadline = undefined;
    this.#queue.set(first + 1 < end ? { first: first + 1, end } : emptyQueue);
    return true;
  }
}

function sizeOf({ result, keys = [] }: StoredResult): number {
  return keys.reduce((sum, key) => sum + key.length, result.length);
}
