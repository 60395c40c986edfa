/**
 * The encoding of a segment: the changes of consecutive whole revisions, oldest first. A change is encoded as a watch sends it. Two
 * kinds of annotation may precede it: its origin, which holds until the next one, and the value that it replaced.
 */
import type { KeyRange, Version, Versioned, Writer } from '@kvorum/common';
import { copyBytes, DecodeError, FRAME_BYTES_MAX, Reader } from '@kvorum/common';
import type { PastChange } from '@kvorum/common/internal';
import { AUTHOR_BYTES_MAX, pastKinds } from '@kvorum/common/internal';
import { compareKey } from '../../storage/key-order.ts';
import { decodeStored } from '../../storage/storage-ports.ts';
import type { RecordKind } from '../side-records.ts';
import { numberToName, SIDE_RECORD, sideKinds } from '../side-records.ts';

export const PUT = pastKinds.indexOf('put');
export const DELETE = pastKinds.indexOf('delete');
export const EXPIRED = pastKinds.indexOf('expired');
const ORIGIN = 0x08;
const PREVIOUS = 0x09;
/** A flag that is added to the kind of a change whose intent was aborted. */
const VOID = 0x10;

export interface Segment {
  /** The revision of its last change. */
  readonly through: Version;
  readonly bytes: Uint8Array;
}

export const segmentRecord: RecordKind<Segment> = {
  prefix: [SIDE_RECORD, sideKinds.historySegment],
  what: (group) => `a segment of the history of group ${group}`,
  write: (writer, { through, bytes }) => void writer.uint(through).raw(bytes),
  read: (reader) => ({ through: reader.uint(), bytes: reader.raw(reader.remaining) }),
  check: ({ bytes }) => decodeStored('a segment of a history', () => checkSegment(bytes)),
};

/** The newest segment sorts first. A snapshot transfer goes in key order, and would otherwise chase the new segments of a busy group. */
export function segmentName(number: number): string {
  return numberToName(Number.MAX_SAFE_INTEGER - number);
}

/** Throws a DecodeError unless every change can be read. */
export function checkSegment(bytes: Uint8Array): void {
  for (const change = new SegmentCursor(bytes); change.next();) void change.author;
}

export function writeOrigin(writer: Writer, wallMs: number, author: string): void {
  writer.u8(ORIGIN).uint(wallMs).text(author);
}

export function writePrevious(writer: Writer, { version, value }: Versioned): void {
  writer.u8(PREVIOUS).uint(version).bytes(value);
}

/** Marks the changes of the revision as void, in place. No change moves, so positions stay valid. */
export function voidRevision(bytes: Uint8Array, revision: Version): void {
  for (const change = new SegmentCursor(bytes); change.next();)
    if (change.revision === revision) bytes[change.start] = change.kind | VOID;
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
  readonly #bytes: Uint8Array;
  readonly #reader: Reader;
  #keyStart = 0;
  #keyEnd = 0;
  #authorAt = 0;
  #previousAt = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#reader = new Reader(bytes);
  }

  get author(): string {
    return new Reader(this.#bytes, this.#authorAt).text(AUTHOR_BYTES_MAX);
  }

  next(): boolean {
    const reader = this.#reader;
    this.previousVersion = 0;
    while (reader.remaining > 0) {
      this.start = reader.offset;
      const tag = reader.u8();
      if (tag === ORIGIN) {
        this.wallMs = reader.uint();
        this.#authorAt = reader.offset;
        reader.skipBytes(AUTHOR_BYTES_MAX);
      } else if (tag === PREVIOUS) {
        this.previousVersion = reader.uint();
        this.#previousAt = reader.offset;
        reader.skipBytes(FRAME_BYTES_MAX);
      } else {
        this.#passChange(tag & ~VOID);
        if (tag === this.kind) return true;
        this.previousVersion = 0;
      }
    }
    return false;
  }

  isIn({ start, end }: KeyRange): boolean {
    return (
      compareKey(start, this.#bytes, this.#keyStart, this.#keyEnd) <= 0 &&
      (end === undefined || compareKey(end, this.#bytes, this.#keyStart, this.#keyEnd) > 0)
    );
  }

  /** Returns a copy, because the memory of the open segment is reused. */
  decode(segment: number): PastChange {
    const bytesAt = (offset: number): Uint8Array => copyBytes(new Reader(this.#bytes, offset).bytes(FRAME_BYTES_MAX));
    const version = this.previousVersion;
    return {
      position: { segment, offset: this.start },
      type: pastKinds[this.kind] as PastChange['type'],
      key: copyBytes(this.#bytes.subarray(this.#keyStart, this.#keyEnd)),
      revision: this.revision,
      wallMs: this.wallMs,
      author: this.author,
      value: this.kind === PUT ? bytesAt(this.#keyEnd) : undefined,
      previous: version === 0 ? undefined : { version, value: bytesAt(this.#previousAt) },
    };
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
  }
}
