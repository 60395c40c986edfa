/**
 * Prepares the records of deferred previous values for one flush: it looks up the stored records that the flush will
 * overwrite, erases purged values, and removes those of trimmed segments.
 *
 * One byte can replace a mebibyte, so records beyond a bound are written ahead of the flush. After a crash they are
 * found again, and kept. State: the records that are not written yet, and the size of each span's values.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, copyBytes, Writer } from '@kvorum/common';
import { compareKey } from '../../storage/key-order.ts';
import { FoundRecords } from '../../storage/look-up.ts';
import type { FlushSteps } from '../../storage/record-span.ts';
import { RecordSpan } from '../../storage/record-span.ts';
import { DEFERRED_BYTES_MAX } from '../batch.ts';
import { Lookups } from '../key-value/lookups.ts';
import type { ReplacedValues } from '../key-value/replaced-values.ts';
import { OLDER, REMOVED } from '../key-value/replaced-values.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import type { PackedRecord, Part } from './previous-records.ts';
import { decodePart, encodePart, entryCountOf, ERASED_ENTRY, HEAD, partKey, PartWriter } from './previous-records.ts';
import { SegmentMemory } from './segment-memory.ts';

/** Consecutive deferred changes of one segment. */
export interface Run {
  readonly segment: number;
  /** The first segment of its span. */
  readonly span: number;
  /** The number of the first change among the deferred ones of its segment, and among those of its overlay. */
  readonly ordinal: number;
  readonly place: number;
  count: number;
}

/** What has happened to the previous values between two flushes. */
export interface Pending {
  /** The oldest first. */
  readonly runs: Run[];
  /** The ordinals of the purged changes, by segment. */
  readonly erased: Map<number, Set<number>>;
  readonly removed: number[];
  /** The ceiling before each rise, by the first segment after the rise. */
  readonly ceilings: Map<number, number>;
}

/** The size of some values of a span, from this segment on. */
interface Size extends Pick<Run, 'segment' | 'span'> {
  readonly bytes: number;
}

export interface FlushLimits {
  /** The number below which no segment is retained. */
  readonly firstSegment: number;
  /** The largest size that the group's history can be allowed. */
  readonly budget: number;
  /** The most that the flush itself carries. */
  readonly heldBytesMax: number;
}

/**
 * The size of a span whose values exceed the budget, so that some replica may lack them. It makes the leader trim the
 * span.
 */
const OVERFLOWED = DEFERRED_BYTES_MAX;
/** Values up to this size are stored under any budget. */
const BUDGET_MIN = 256 * 1024;

export class PreviousFlush {
  /** The size of the values of each retained span, by its first segment. */
  readonly spanBytes: Map<number, number>;
  readonly #group: GroupId;
  readonly #pending: Pending;
  readonly #replaced: ReplacedValues;
  readonly #limits: FlushLimits;
  readonly #records = new Map<string, PackedRecord>();
  /** Holds the parts of `#records` that have new values. */
  readonly #memory = new SegmentMemory();
  #heldBytes = 0;
  #budgetLeft: number;

  constructor(
    group: GroupId,
    pending: Pending,
    replaced: ReplacedValues,
    spanBytes: ReadonlyMap<number, number>,
    limits: FlushLimits,
  ) {
    this.spanBytes = new Map([...spanBytes].filter(([span]) => span >= limits.firstSegment));
    this.#group = group;
    this.#pending = pending;
    this.#replaced = replaced;
    this.#limits = limits;
    this.#budgetLeft = Math.max(limits.budget, BUDGET_MIN);
  }

  hasOverflowed(span: number): boolean {
    return this.spanBytes.get(span) === OVERFLOWED;
  }

  /** The records that are not written yet. Once the steps have ended, they go with the flush. */
  records(): Iterable<RecordSpan> {
    return inKeyOrder([...this.#records.values()]);
  }

  /** Frees the memory of the records so far. */
  onWritten(): void {
    this.#memory.startFlush()();
  }

  *steps(): FlushSteps {
    const { runs, erased, removed } = this.#pending;
    const isRetained = (segment: number): boolean => segment >= this.#limits.firstSegment;
    const stored = [...this.spanBytes]
      .sort(([a], [b]) => b - a)
      .map(([span, bytes]) => ({ segment: span, span, bytes }));
    // The newest come first, because the history sheds the oldest if the budget does not hold all.
    const added = yield* this.#append(runs.filter(({ segment }) => isRetained(segment)).reverse());
    this.#applyFormerCeilings([...added, ...stored]);
    for (const [segment, ordinals] of erased) if (isRetained(segment)) yield* this.#erase(segment, ordinals);
    yield* this.#remove(removed);
  }

  /**
   * Marks the spans that did not fit before a rise: a replica that flushed then lacks their values. `sizes` has the
   * newest first.
   */
  #applyFormerCeilings(sizes: readonly Size[]): void {
    for (const [end, ceiling] of this.#pending.ceilings) {
      let bytesLeft = Math.max(ceiling, BUDGET_MIN);
      for (const { segment, span, bytes } of sizes) {
        if (segment >= end) continue;
        bytesLeft -= bytes;
        if (bytesLeft < 0) this.spanBytes.set(span, OVERFLOWED);
      }
    }
  }

  *#append(runs: readonly Run[]): FlushSteps<Size[]> {
    const replaced = this.#replaced;
    const lookups = new Lookups();
    for (const { segment, place, count } of runs) {
      lookups.add().bytes(partKey(segment, HEAD));
      for (let at = place; at < place + count; at += 1)
        if (replaced.versionAt(at) === OLDER) replaced.writeKey(lookups.add(), at, MACHINE_RECORD);
    }
    const scratch = new Writer();
    const sizes: Size[] = [];
    for (const run of runs) {
      const bytes = this.#budgetLeft < 0 ? 0 : yield* this.#appendRun(run, lookups, scratch);
      const total = this.#budgetLeft < 0 ? OVERFLOWED : bytes + (this.spanBytes.get(run.span) ?? 0);
      this.spanBytes.set(run.span, Math.min(total, OVERFLOWED));
      sizes.push({ segment: run.segment, span: run.span, bytes });
    }
    scratch.release();
    return sizes;
  }

  /** Returns the size of the run's values. */
  *#appendRun({ segment, ordinal, place, count }: Run, lookups: Lookups, scratch: Writer): FlushSteps<number> {
    const replaced = this.#replaced;
    if (lookups.isEmpty) yield* lookups.refill();
    const head = this.#decode(lookups.take());
    const parts = new PartWriter(scratch, this.#memory, segment, head);
    const storedCount = head === undefined ? 0 : entryCountOf(head);
    // Values that are missing here were removed ahead of a flush that never completed.
    for (let missing = storedCount; missing < ordinal; missing += 1) {
      parts.begin().raw(ERASED_ENTRY);
      this.#hold(parts.end());
    }
    let bytes = 0;
    for (let at = 0; at < count && bytes <= this.#budgetLeft; at += 1) {
      const version = replaced.versionAt(place + at);
      if (version === OLDER && lookups.isEmpty) yield* lookups.refill();
      const writer = parts.begin();
      if (version === OLDER) replaced.noteStoredBytes(place + at, lookups.takeBody(writer));
      else if (version !== REMOVED) replaced.writeRecord(writer, place + at);
      bytes += parts.entryBytes;
      if (ordinal + at < storedCount) parts.cancel();
      else this.#hold(parts.end());
      if (!this.#isFull()) continue;
      // The head names the parts, so that they can be removed even if the flush never completes.
      this.#hold(parts.head());
      yield* this.#writeAhead();
    }
    this.#hold(parts.head());
    if (this.#isFull()) yield* this.#writeAhead();
    this.#budgetLeft -= bytes;
    return bytes;
  }

  *#erase(segment: number, ordinals: ReadonlySet<number>): FlushSteps {
    const head = yield* this.#read(segment, HEAD);
    if (head === undefined) return;
    let first = 0;
    for (const [number, count] of [...head.counts.entries(), [HEAD, head.entries.length] as const]) {
      const isErased = Array.from({ length: count }, (_, at) => ordinals.has(first + at));
      first += count;
      if (!isErased.includes(true)) continue;
      const part = number === HEAD ? head : yield* this.#read(segment, number);
      if (part === undefined) continue;
      const entries = part.entries.map((entry, at) => (isErased[at] ? ERASED_ENTRY : entry));
      this.#hold(encodePart(segment, number, { ...part, entries }));
      if (this.#isFull()) yield* this.#writeAhead();
    }
  }

  /** Removes the previous values of the segments. Few segments have parts, so the others' heads are not read. */
  *#remove(segments: readonly number[]): FlushSteps {
    const lookups = new Lookups();
    for (const segment of segments) lookups.add().bytes(partKey(segment, 0));
    for (const segment of segments) {
      if (lookups.isEmpty) yield* lookups.refill();
      const head = lookups.take() && (yield* this.#read(segment, HEAD));
      for (const number of [...(head?.counts.keys() ?? []), HEAD]) {
        const bytes = partKey(segment, number);
        this.#hold({ bytes, valueStart: bytes.length });
      }
    }
  }

  *#read(segment: number, number: number): FlushSteps<Part | undefined> {
    const key = partKey(segment, number);
    const held = this.#records.get(bytesToMapKey(key));
    // The part may outlive a write, which frees the record's memory.
    if (held !== undefined) return this.#decode(copyBytes(held.bytes.subarray(held.valueStart)));
    const found = yield { type: 'look-up', keys: new Writer().bytes(key).finish() };
    return this.#decode(new FoundRecords(found as Uint8Array).at(0));
  }

  #decode(record: Uint8Array | undefined): Part | undefined {
    return record && decodePart(this.#group, record);
  }

  #isFull(): boolean {
    return this.#heldBytes > this.#limits.heldBytesMax;
  }

  #hold(record: PackedRecord | undefined): void {
    if (record === undefined) return;
    this.#records.set(bytesToMapKey(record.bytes.subarray(0, record.valueStart)), record);
    this.#heldBytes += record.bytes.length;
  }

  *#writeAhead(): FlushSteps {
    yield { type: 'write', records: this.records() };
    this.#records.clear();
    this.#heldBytes = 0;
    this.onWritten();
  }
}

function inKeyOrder(records: PackedRecord[]): Iterable<RecordSpan> {
  return {
    *[Symbol.iterator]() {
      const span = new RecordSpan();
      records.sort((a, b) => compareKey(a.bytes, b.bytes, 0, b.valueStart, 0, a.valueStart));
      for (const { bytes, valueStart } of records)
        yield span.moveTo(bytes, 0, valueStart, bytes.length, valueStart === bytes.length);
    },
  };
}
