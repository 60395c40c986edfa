/**
 * The encoding of a segment: the changes of consecutive whole revisions, oldest first. A change is encoded as a watch
 * sends it. These annotations may precede it: its origin, which holds until the next one, what it replaced, and the
 * expiry of either value. From cluster version 5, a change that does not say what it replaced has deferred that
 * (previous-values.ts).
 *
 * Stored form (side record 13, from cluster version 3): the name is 2^53 - 1 minus the segment's number. The body has
 * the revision of the last change, and the items. An item begins with a tag. The tags from 10 to 13 need cluster
 * version 4, and tag 14 needs version 8.
 * - 0, 1, 2: a put, delete or expiry. An aborted change adds 16. An erased change adds 32, and its value and previous
 *   value are zeros. From cluster version 9, a _forgotten_ change adds both, and its key is zeros too.
 * - 8: the wall-clock time and the access token's name of the following changes.
 * - 9: the version and value that the next change replaced.
 * - 10: like 8, with a time of the group's clock.
 * - 11: like 10, for an intent: the time and the home's revision as `f64`, the home, and the access token's name.
 * - 12: the next change's key was absent.
 * - 13: the next item's value had a lease (1), an unknown TTL (2), or a TTL (its milliseconds plus 3).
 * - 14: the deadline of the next item's value, in log time.
 */
import type { GroupId, KeyRange, Version, Versioned } from '@kvorum/common';
import { copyBytes, DecodeError, FRAME_BYTES_MAX, Reader, Writer } from '@kvorum/common';
import type { ChangeDetails, Decision, PastChange, PastExpiry } from '@kvorum/common/internal';
import { AUTHOR_BYTES_MAX, pastKinds, readPastExpiry, writePastExpiry } from '@kvorum/common/internal';
import { isVisibleIn } from '../../storage/key-order.ts';
import { decodeStored } from '../../storage/storage-ports.ts';
import type { Lifetime } from '../key-value/key-record.ts';
import type { RecordKind } from '../side-records.ts';
import { numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';

export const PUT = pastKinds.indexOf('put');
export const DELETE = pastKinds.indexOf('delete');
export const EXPIRED = pastKinds.indexOf('expired');
const ORIGIN = 0x08;
const PREVIOUS = 0x09;
// These tags need cluster version 4.
/** An origin whose time is on the timeline. */
const TIMED_ORIGIN = 0x0a;
/** The origin of an intent. Its time and home's revision have a fixed size, so that the finish can fill them in. */
const INTENT_ORIGIN = 0x0b;
const ABSENT = 0x0c;
/** Describes the value of the next item. */
const EXPIRY = 0x0d;
/** Like `EXPIRY`. It needs cluster version 8. */
const DEADLINE = 0x0e;
/** A flag that is added to the kind of a change whose intent was aborted. */
const VOID = 0x10;
/** The flag of a change whose values a purge has overwritten with zeros. It needs cluster version 4. */
const ERASED = 0x20;

export interface Segment {
  /** The revision of its last change. */
  readonly through: Version;
  readonly bytes: Uint8Array;
}

/** A purge, which covers the changes of its range below its revision. */
export interface Purge extends KeyRange {
  readonly revision: Version;
}

export const segmentRecord: RecordKind<Segment> = {
  prefix: [SIDE_RECORD, sideKinds.historySegment],
  what: (group) => `a segment of the history of group ${group}`,
  write: (writer, { through, bytes }) => void writer.uint(through).raw(bytes),
  read: (reader) => ({ through: reader.uint(), bytes: reader.raw(reader.remaining) }),
  check: ({ bytes }) => decodeStored('a segment of a history', () => checkSegment(bytes)),
};

/**
 * The name of a segment's record. The newest segment sorts first. A replica snapshot is sent in key order, and would
 * otherwise chase the new segments of a busy group.
 */
export function segmentName(number: number): string {
  return numberToName(Number.MAX_SAFE_INTEGER - number);
}

/** Throws a DecodeError unless every change can be read. */
export function checkSegment(bytes: Uint8Array): void {
  for (const change = new SegmentCursor(bytes); change.next();) void change.author;
}

export function deferredCountIn(bytes: Uint8Array): number {
  let count = 0;
  for (const change = new SegmentCursor(bytes); change.next(true);) count = Math.max(count, change.ordinal + 1);
  return count;
}

export function writeOrigin(writer: Writer, wallMs: number, author: string): void {
  writer.u8(ORIGIN).uint(wallMs).text(author);
}

/** Encodes an origin with its time. `home` is 0 unless the changes are those of an intent. */
export function writeTimedOrigin(writer: Writer, timeMs: number, author: string, home: GroupId): void {
  if (home === 0) writer.u8(TIMED_ORIGIN).uint(timeMs).text(author);
  else writer.u8(INTENT_ORIGIN).f64(timeMs).f64(0).uint(home).text(author);
}

export function writeAbsent(writer: Writer): void {
  writer.u8(ABSENT);
}

export function pastExpiryOf({ deadlineMs, lease, ttlMs }: Lifetime): PastExpiry {
  if (lease !== undefined) return 'lease';
  return deadlineMs === undefined ? undefined : (ttlMs ?? 'unknown');
}

export function writeExpiry(writer: Writer, lifetime: Lifetime): void {
  const expiry = pastExpiryOf(lifetime);
  if (expiry !== undefined) writePastExpiry(writer.u8(EXPIRY), expiry);
}

export function writeDeadline(writer: Writer, { deadlineMs }: Lifetime): void {
  if (deadlineMs !== undefined) writer.u8(DEADLINE).uint(deadlineMs);
}

export function writePrevious(writer: Writer, { version, value }: Versioned): void {
  writer.u8(PREVIOUS).uint(version).bytes(value);
}

/** Marks the changes of the revision as void, in place. No change moves, so positions stay valid. */
export function voidRevision(bytes: Uint8Array, revision: Version): void {
  for (const change = new SegmentCursor(bytes); change.next();)
    if (change.revision === revision) bytes[change.start] = change.kind | VOID;
}

/**
 * Gives the changes of an intent the time and id of their transaction, in place. They lie after the offset `from`, and
 * so does their origin. Returns false if that has no room for them.
 */
export function decideRevision(bytes: Uint8Array, { revision, decidedAt, timeMs }: Decision, from = 0): boolean {
  const rest = bytes.subarray(from);
  for (const change = new SegmentCursor(rest); change.next();) {
    if (change.revision !== revision || change.decisionAt === 0) continue;
    rest.set(new Writer().f64(timeMs).f64(decidedAt).finish(), change.decisionAt);
    return true;
  }
  return false;
}

function readFixedUint(reader: Reader): number {
  const value = reader.f64();
  if (!Number.isSafeInteger(value) || value < 0) throw new DecodeError(`${value} is not a whole number`);
  return value;
}

/** Visits the changes of a segment that are not void, without making objects of them. */
export class SegmentCursor {
  kind = PUT;
  revision: Version = 0;
  wallMs = 0;
  /** The change lies between these offsets. */
  start = 0;
  end = 0;
  /** 0 if the change keeps no previous value. */
  previousVersion: Version = 0;
  /**
   * The number of earlier changes in the segment that do not say what they replaced, void ones too. -1 if this one says
   * it.
   */
  ordinal = -1;
  /** The offset of the decision in the change's origin; 0 unless that is an intent's. */
  decisionAt = 0;
  readonly #bytes: Uint8Array;
  readonly #reader: Reader;
  #keyStart = 0;
  #keyEnd = 0;
  #authorAt = 0;
  #previousAt = 0;
  #isTimed = false;
  #home: GroupId = 0;
  #decidedAt: Version = 0;
  #wasAbsent = false;
  #deferredCount = 0;
  #expiry: PastExpiry;
  #previousExpiry: PastExpiry;
  #deadlineMs: number | undefined;
  #previousDeadlineMs: number | undefined;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#reader = new Reader(bytes);
  }

  get author(): string {
    return new Reader(this.#bytes, this.#authorAt).text(AUTHOR_BYTES_MAX);
  }

  get details(): ChangeDetails {
    return {
      wasAbsent: this.#wasAbsent,
      expiry: this.#expiry,
      previousExpiry: this.#previousExpiry,
      deadlineMs: this.#deadlineMs,
      previousDeadlineMs: this.#previousDeadlineMs,
      home: this.#home,
      decidedAt: this.#isTimed ? this.revision : this.#decidedAt,
    };
  }

  get isErased(): boolean {
    return ((this.#bytes[this.start] as number) & ERASED) !== 0;
  }

  /** Whether a purge has erased the key too, so that no reader can tell whether the change concerns it. */
  get isForgotten(): boolean {
    return this.isErased && this.isVoid && this.key.every((byte) => byte === 0);
  }

  get isVoid(): boolean {
    return ((this.#bytes[this.start] as number) & VOID) !== 0;
  }

  /** The key, in the memory of the segment. */
  get key(): Uint8Array {
    return this.#bytes.subarray(this.#keyStart, this.#keyEnd);
  }

  /** The value and the previous value, as far as the segment has them, in its memory. */
  get values(): Uint8Array[] {
    const values = this.kind === PUT ? [this.#bytesAt(this.#keyEnd)] : [];
    return this.previousVersion === 0 ? values : [...values, this.#bytesAt(this.#previousAt)];
  }

  next(visitsVoid = false): boolean {
    const reader = this.#reader;
    this.#clearChange();
    while (reader.remaining > 0) {
      this.start = reader.offset;
      const tag = reader.u8();
      if (tag === ORIGIN || tag === TIMED_ORIGIN || tag === INTENT_ORIGIN) this.#passOrigin(tag);
      else if (tag === ABSENT) this.#wasAbsent = true;
      else if (tag === EXPIRY) this.#expiry = readPastExpiry(reader);
      else if (tag === DEADLINE) this.#deadlineMs = reader.uint();
      else if (tag === PREVIOUS) {
        this.#previousExpiry = this.#expiry;
        this.#previousDeadlineMs = this.#deadlineMs;
        this.#expiry = this.#deadlineMs = undefined;
        this.previousVersion = reader.uint();
        this.#previousAt = reader.offset;
        reader.skipBytes(FRAME_BYTES_MAX);
      } else {
        this.#passChange(tag & ~(VOID | ERASED));
        if (visitsVoid || (tag & VOID) === 0) return true;
        this.#clearChange();
      }
    }
    return false;
  }

  isIn(range: KeyRange): boolean {
    return isVisibleIn(range, this.#bytes, this.#keyStart, this.#keyEnd);
  }

  /** Erases the value and the previous value in a copy of the segment. No change moves, so positions stay valid. */
  eraseIn(copy: Uint8Array): void {
    copy[this.start] = (copy[this.start] as number) | ERASED;
    if (this.kind === PUT) new Reader(copy, this.#keyEnd).bytes(FRAME_BYTES_MAX).fill(0);
    if (this.previousVersion > 0) new Reader(copy, this.#previousAt).bytes(FRAME_BYTES_MAX).fill(0);
  }

  /** Erases the key in a copy of the segment, after `eraseIn`. */
  forgetIn(copy: Uint8Array): void {
    copy[this.start] = (copy[this.start] as number) | VOID;
    copy.fill(0, this.#keyStart, this.#keyEnd);
  }

  /** Returns a copy, because the memory of the open segment is reused. */
  decode(segment: number, isDetailed = false): PastChange {
    const bytesAt = (offset: number): Uint8Array => copyBytes(this.#bytesAt(offset));
    const version = this.previousVersion;
    return {
      position: { segment, offset: this.start },
      type: pastKinds[this.kind] as PastChange['type'],
      key: copyBytes(this.key),
      revision: this.revision,
      wallMs: this.wallMs,
      author: this.author,
      value: this.kind === PUT ? bytesAt(this.#keyEnd) : undefined,
      previous: version === 0 ? undefined : { version, value: bytesAt(this.#previousAt) },
      details: isDetailed ? this.details : undefined,
    };
  }

  #bytesAt(offset: number): Uint8Array {
    return new Reader(this.#bytes, offset).bytes(FRAME_BYTES_MAX);
  }

  #clearChange(): void {
    this.previousVersion = 0;
    this.#wasAbsent = false;
    this.#expiry = this.#previousExpiry = undefined;
    this.#deadlineMs = this.#previousDeadlineMs = undefined;
  }

  #passOrigin(tag: number): void {
    const reader = this.#reader;
    const isIntent = tag === INTENT_ORIGIN;
    this.#isTimed = tag === TIMED_ORIGIN;
    this.decisionAt = isIntent ? reader.offset : 0;
    this.wallMs = isIntent ? readFixedUint(reader) : reader.uint();
    this.#decidedAt = isIntent ? readFixedUint(reader) : 0;
    this.#home = isIntent ? reader.uint() : 0;
    this.#authorAt = reader.offset;
    reader.skipBytes(AUTHOR_BYTES_MAX);
  }

  #passChange(kind: number): void {
    if (kind >= pastKinds.length || this.#authorAt === 0) throw new DecodeError(`an unexpected change of kind ${kind}`);
    const reader = this.#reader;
    this.kind = kind;
    this.revision = reader.uint();
    const keyBytes = reader.skipBytes(FRAME_BYTES_MAX);
    this.#keyEnd = reader.offset;
    this.#keyStart = this.#keyEnd - keyBytes;
    if (kind === PUT) reader.skipBytes(FRAME_BYTES_MAX);
    this.end = reader.offset;
    const isDeferred = this.previousVersion === 0 && !this.#wasAbsent;
    this.ordinal = isDeferred ? this.#deferredCount : -1;
    if (isDeferred) this.#deferredCount += 1;
  }
}
