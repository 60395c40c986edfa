/** The keys and values of a group, as commands and queries see them. */
import type { Reader, Writer } from '../encoding/codec.ts';
import { anyBytes } from '../encoding/fields.ts';

/**
 * A key's version: the revision of its last write. It grows with each write, so a key that is deleted and written again
 * never repeats a version. 0 stands for an absent key.
 */
export type Version = number;

/** A key's value and version. */
export interface Versioned {
  readonly version: Version;
  readonly value: Uint8Array;
}

export function writeFound(writer: Writer, found: Versioned | undefined): void {
  writer.bool(found !== undefined);
  if (found !== undefined) writer.uint(found.version).bytes(found.value);
}

export function readFound(reader: Reader): Versioned | undefined {
  return reader.bool() ? { version: reader.uint(), value: reader.bytes(anyBytes) } : undefined;
}

/** The interface through which a command reads and writes a group's records. */
export interface Records {
  get(key: Uint8Array): Versioned | undefined;
  set(key: Uint8Array, version: Version, value: Uint8Array): void;
  /**
   * Like `set`, for a key and a value that are slices of larger arrays. Optional: it only saves creating views of them.
   */
  setSlice?(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    version: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void;
  remove(key: Uint8Array): void;
}

/** The keys from `start`, inclusive, to `end`, exclusive, in byte order. An undefined `end` means no upper bound. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** One key of a page. `value` is undefined if the query asked only for keys. */
export interface PageEntry {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly value: Uint8Array | undefined;
  /**
   * Only in an export or a cluster snapshot: the key's remaining TTL. 0 if the key is due, but has not been removed
   * yet.
   */
  readonly expiresInMs?: number | undefined;
  /** Only in an export or a cluster snapshot: the id of the key's lease. */
  readonly lease?: number | undefined;
}

/** The interface through which a query reads a group's records in key order. */
export interface OrderedRecords extends Pick<Records, 'get'> {
  /**
   * Yields the records of the range in key order, descending if `reverse`. An implementation that has skipped too many
   * deleted keys may end early, after calling `onPause` with the {@link Page.next} from which to continue.
   */
  inOrder(
    range: KeyRange,
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
  ): Iterable<{ readonly key: Uint8Array } & Versioned>;
}

/** Returns the range of the keys that begin with `prefix`. */
export function keysWith(prefix: Uint8Array): KeyRange {
  const last = prefix.findLastIndex((byte) => byte < 255);
  if (last === -1) return { start: prefix, end: undefined };
  // The `slice` of a Buffer would share the prefix's memory.
  const end = new Uint8Array(prefix.subarray(0, last + 1));
  end[last] = (end[last] as number) + 1;
  return { start: prefix, end };
}

/** The lowest key above `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
