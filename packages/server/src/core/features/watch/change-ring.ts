/**
 * The recent changes of one replica, in memory and in the order in which they were applied. A put is kept as a
 * reference into its log entry, which costs neither a copy nor an allocation; other changes are copied. The changes of
 * an intent take their place when it is prepared. They are pending until its finish, and an abort makes them void.
 *
 * State: the records at positions [start, end), and the buffers that they keep alive. Invariants: the ring has every
 * applied change above `floor`; a position is never reused; `bytes` includes the whole of each buffer that a record
 * refers to, and the memory of all records except the free slots of the first and the last page.
 */
import type { FloorReason, KeyRange, Version, WatchTarget, Writer } from '@kvorum/common';
import { Arena, changeKinds } from '@kvorum/common';
import { isEvent, nameStartOf } from '@kvorum/common/internal';
import { BufferRuns } from '../../storage/buffer-runs.ts';
import { compareKey, countBefore, isVisibleIn } from '../../storage/key-order.ts';
import type { ChangeSink, PreparedChange } from '../../state/change-sink.ts';
import { namesRecordIn } from '../../state/history/purged-entries.ts';

/** The fields of a record in its page's `numbers`. */
const REVISION = 0;
const KIND = 1;
const KEY_START = 2;
const KEY_END = 3;
const VALUE_START = 4;
const VALUE_END = 5;
const TOKEN = 6;
const FIELDS = 7;

const PUT = changeKinds.indexOf('put');
const DELETE = changeKinds.indexOf('delete');
const EXPIRED = changeKinds.indexOf('expired');
const GRANTED = changeKinds.indexOf('granted');
const RELEASED = changeKinds.indexOf('released');
/** A flag that is added to a kind. */
const PENDING = 0x10;
/** The kind of a change that was aborted. It matches no target. */
const VOID = 0x20;
/** A flag that is added to the kind of a purged change. A subscription that reaches one of its target ends. */
const PURGED = 0x40;

/** The memory of a record, and of the array object that a run of records shares. */
const RECORD_BYTES = 8 * (FIELDS + 1);
const VIEW_BYTES = 96;
/** The records lie in pages, because an array that doubles would take up to twice the memory that `bytes` reports. */
const PAGE_BITS = 7;
const PAGE_RECORDS = 1 << PAGE_BITS;

const NOTHING = new Uint8Array(0);

interface Page {
  readonly numbers: Float64Array;
  /** For each record, the bytes to which its offsets refer. */
  readonly sources: Uint8Array[];
}

/** Takes the key of a change, which lies between these offsets. */
export interface KeyVisitor {
  onKey(bytes: Uint8Array, start: number, end: number, revision: Version): void;
  onClaim(name: Uint8Array, token: Version, revision: Version): void;
}

export class ChangeRing implements ChangeSink {
  readonly #onReset: () => void;
  readonly #expiries: ChangeRing | undefined;
  /** The records, oldest first. A record's _slot_ is its distance from the beginning of the first page. */
  readonly #pages: Page[] = [];
  /** The slot of `start`. */
  #head = 0;
  #start = 0;
  #length = 0;
  /** For each buffer, the number of runs of records that refer to it. A run has one source. */
  readonly #pins = new Map<ArrayBufferLike, number>();
  #pinnedBytes = 0;
  #runs = new BufferRuns();
  #copies = new Arena();
  #preparedEvent: Version = 0;
  #floor: Version = 0;
  #floorReason: FloorReason = 'restarted';

  /** `expiries` also gets the changes of the expiry feed. Writes cannot push them out of that ring. */
  constructor(onReset: () => void, expiries?: ChangeRing) {
    this.#expiries = expiries;
    this.#onReset = onReset;
  }

  get floor(): Version {
    return this.#floor;
  }

  get floorReason(): FloorReason {
    return this.#floorReason;
  }

  /** Whether it has events of an intent. They wait for its finish, and the history has no copy of them. */
  get hasPreparedEvents(): boolean {
    return this.#preparedEvent > this.#floor;
  }

  get end(): number {
    return this.#start + this.#length;
  }

  get bytes(): number {
    return this.#length * RECORD_BYTES + this.#pinnedBytes;
  }

  put(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    revision: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void {
    if (key === value) this.#append(PUT, revision, key, keyStart, keyEnd, valueStart, valueEnd, 0);
    else this.#copy(PUT, revision, key.subarray(keyStart, keyEnd), value.subarray(valueStart, valueEnd), 0);
  }

  delete(key: Uint8Array, revision: Version): void {
    this.#copy(DELETE, revision, key, NOTHING, 0);
  }

  expired(key: Uint8Array, revision: Version): void {
    this.#copy(EXPIRED, revision, key, NOTHING, 0);
    if (nameStartOf(key) !== undefined) this.#expiries?.expired(key, revision);
  }

  granted(name: Uint8Array, revision: Version, token: Version, value: Uint8Array): void {
    this.#copy(GRANTED, revision, name, value, token);
  }

  released(name: Uint8Array, revision: Version, token: Version): void {
    this.#copy(RELEASED, revision, name, NOTHING, token);
  }

  prepared(revision: Version, changes: readonly PreparedChange[]): void {
    if (changes.some(({ key }) => isEvent(key, 0, key.length))) this.#preparedEvent = revision;
    for (const { key, value } of changes)
      this.#copy((value === undefined ? DELETE : PUT) | PENDING, revision, key, value ?? NOTHING, 0);
  }

  finished(revision: Version, isCommitted: boolean): void {
    const end = this.positionAfter(revision);
    for (let position = this.positionAfter(revision - 1); position < end; position += 1) {
      const slot = this.#slotOf(position);
      this.#setKind(slot, isCommitted ? this.#field(slot, KIND) & ~PENDING : VOID);
    }
  }

  purged(range: KeyRange): void {
    this.#expiries?.purged(range);
    for (let position = this.#start; position < this.end; position += 1) {
      const slot = this.#slotOf(position);
      const kind = this.#field(slot, KIND);
      if (kind === VOID || this.#isClaim(slot)) continue;
      if (this.#isIn(range, slot) || this.#namesRecordIn(range, slot)) this.#setKind(slot, kind | PURGED);
    }
  }

  reset(revision: Version, reason: FloorReason): void {
    this.#expiries?.reset(revision, reason);
    this.trim(0);
    this.#floor = revision;
    this.#floorReason = reason;
    this.#onReset();
  }

  /** Drops the oldest changes until the ring holds at most `bytesMax`. */
  trim(bytesMax: number): void {
    if (this.bytes <= bytesMax) return;
    while (this.bytes > bytesMax) this.#dropOldest();
    this.#floorReason = 'overtaken';
    if (this.#length === 0) {
      this.#runs = new BufferRuns();
      this.#copies = new Arena();
    }
  }

  /** The position of the first change above the revision; `end` if there is none. */
  positionAfter(revision: Version): number {
    return this.#start + countBefore(this.#length, (place) => this.revisionAt(this.#start + place) <= revision);
  }

  revisionAt(position: number): Version {
    return this.#field(this.#slotOf(position), REVISION);
  }

  isPendingAt(position: number): boolean {
    return (this.#field(this.#slotOf(position), KIND) & PENDING) !== 0;
  }

  isPurgedAt(position: number): boolean {
    return (this.#field(this.#slotOf(position), KIND) & PURGED) !== 0;
  }

  /** Whether the changes of this prepared revision are still in the ring, and still pending. */
  isPending(revision: Version): boolean {
    const position = this.positionAfter(revision - 1);
    return revision > this.#floor && position < this.end && this.isPendingAt(position);
  }

  visit(position: number, visitor: KeyVisitor): void {
    const slot = this.#slotOf(position);
    const source = this.#sourceAt(slot);
    const start = this.#field(slot, KEY_START);
    const end = this.#field(slot, KEY_END);
    const revision = this.#field(slot, REVISION);
    if (this.#isClaim(slot)) visitor.onClaim(source.subarray(start, end), this.#field(slot, TOKEN), revision);
    else visitor.onKey(source, start, end, revision);
  }

  matches(position: number, target: WatchTarget): boolean {
    const slot = this.#slotOf(position);
    if (this.#field(slot, KIND) === VOID || this.#isClaim(slot) !== (target.type === 'lock')) return false;
    switch (target.type) {
      case 'key':
        return this.#compare(target.key, slot) === 0;
      case 'range':
        return this.#isIn(target, slot);
      case 'expiries':
        return (this.#field(slot, KIND) & ~PURGED) === EXPIRED;
      case 'lock':
        return (
          (target.token === undefined || target.token === this.#field(slot, TOKEN)) &&
          this.#compare(target.name, slot) === 0
        );
    }
  }

  /** Writes the change as `encodeChanges` would, without making an object of it. */
  write(position: number, writer: Writer): void {
    const slot = this.#slotOf(position);
    const kind = this.#field(slot, KIND);
    writer.u8(kind).uint(this.#field(slot, REVISION));
    this.#writeSlice(writer, slot, KEY_START, KEY_END);
    if (this.#isClaim(slot)) writer.uint(this.#field(slot, TOKEN));
    if (kind === PUT || kind === GRANTED) this.#writeSlice(writer, slot, VALUE_START, VALUE_END);
  }

  #writeSlice(writer: Writer, slot: number, startField: number, endField: number): void {
    const start = this.#field(slot, startField);
    const end = this.#field(slot, endField);
    writer.uint(end - start).part(this.#sourceAt(slot), start, end);
  }

  #compare(key: Uint8Array, slot: number): number {
    const source = this.#sourceAt(slot);
    return compareKey(key, source, this.#field(slot, KEY_START), this.#field(slot, KEY_END));
  }

  #isIn(range: KeyRange, slot: number): boolean {
    const source = this.#sourceAt(slot);
    return isVisibleIn(range, source, this.#field(slot, KEY_START), this.#field(slot, KEY_END));
  }

  #namesRecordIn(range: KeyRange, slot: number): boolean {
    const source = this.#sourceAt(slot);
    const key = source.subarray(this.#field(slot, KEY_START), this.#field(slot, KEY_END));
    const holder = source.subarray(this.#field(slot, VALUE_START), this.#field(slot, VALUE_END));
    return namesRecordIn(range, key, holder.length === 0 ? [] : [holder]);
  }

  #isClaim(slot: number): boolean {
    const kind = this.#field(slot, KIND);
    return kind === GRANTED || kind === RELEASED;
  }

  /**
   * V8 boxes a number from a `Float64Array`, and `Math.trunc` makes it a small integer again. One boxed offset would
   * change the layout of every `Writer`, and so discard the compiled code of the whole write path.
   */
  #field(slot: number, field: number): number {
    return Math.trunc(this.#pageOf(slot).numbers[placeOf(slot) * FIELDS + field] as number);
  }

  #setKind(slot: number, kind: number): void {
    this.#pageOf(slot).numbers[placeOf(slot) * FIELDS + KIND] = kind;
  }

  #sourceAt(slot: number): Uint8Array {
    return this.#pageOf(slot).sources[placeOf(slot)] as Uint8Array;
  }

  #pageOf(slot: number): Page {
    return this.#pages[slot >> PAGE_BITS] as Page;
  }

  #slotOf(position: number): number {
    return this.#head + position - this.#start;
  }

  #copy(kind: number, revision: Version, key: Uint8Array, value: Uint8Array, token: Version): void {
    const copy = this.#copies.allocate(key.length + value.length);
    copy.set(key);
    copy.set(value, key.length);
    this.#append(kind, revision, copy, 0, key.length, key.length, copy.length, token);
  }

  #append(
    kind: number,
    revision: Version,
    source: Uint8Array,
    keyStart: number,
    keyEnd: number,
    valueStart: number,
    valueEnd: number,
    token: Version,
  ): void {
    if (this.#runs.moveTo(source)) this.#pin(source.buffer);
    const { bytes, offset } = this.#runs;
    const slot = this.#slotOf(this.end);
    if (slot === this.#pages.length * PAGE_RECORDS) this.#pages.push(createPage());
    const { numbers, sources } = this.#pageOf(slot);
    const at = placeOf(slot) * FIELDS;
    numbers[at + REVISION] = revision;
    numbers[at + KIND] = kind;
    numbers[at + KEY_START] = offset + keyStart;
    numbers[at + KEY_END] = offset + keyEnd;
    numbers[at + VALUE_START] = offset + valueStart;
    numbers[at + VALUE_END] = offset + valueEnd;
    numbers[at + TOKEN] = token;
    sources[placeOf(slot)] = bytes;
    this.#length += 1;
  }

  #dropOldest(): void {
    const source = this.#sourceAt(this.#head);
    this.#floor = this.#field(this.#head, REVISION);
    this.#pageOf(this.#head).sources[this.#head] = NOTHING;
    this.#head = placeOf(this.#head + 1);
    if (this.#head === 0) this.#pages.shift();
    this.#start += 1;
    this.#length -= 1;
    if (this.#length === 0 || this.#sourceAt(this.#head) !== source) this.#unpin(source.buffer);
  }

  #pin(buffer: ArrayBufferLike): void {
    const runs = this.#pins.get(buffer) ?? 0;
    this.#pins.set(buffer, runs + 1);
    this.#pinnedBytes += VIEW_BYTES + (runs === 0 ? buffer.byteLength : 0);
  }

  #unpin(buffer: ArrayBufferLike): void {
    const runs = (this.#pins.get(buffer) as number) - 1;
    if (runs === 0) this.#pins.delete(buffer);
    else this.#pins.set(buffer, runs);
    this.#pinnedBytes -= VIEW_BYTES + (runs === 0 ? buffer.byteLength : 0);
  }
}

function createPage(): Page {
  return {
    numbers: new Float64Array(PAGE_RECORDS * FIELDS),
    sources: new Array<Uint8Array>(PAGE_RECORDS).fill(NOTHING),
  };
}

/** The place of a slot within its page. */
function placeOf(slot: number): number {
  return slot & (PAGE_RECORDS - 1);
}
