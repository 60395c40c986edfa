/** The keys and values of a group, as commands and queries see them. */

/**
 * A key's version: the position its last write has in the order of all commands of its group. Grows with each write, so
 * that a key that was deleted and written again never repeats one. 0 stands for an absent key.
 */
export type Version = number;

/** A key's value and version, or undefined for an absent key. */
export interface Versioned {
  readonly version: Version;
  readonly value: Uint8Array;
}

/** The records of a group, as a command meets them. */
export interface Records {
  get(key: Uint8Array): Versioned | undefined;
  set(key: Uint8Array, version: Version, value: Uint8Array): void;
  /** Like `set`, for a key and a value that are slices of larger arrays. Optional: it only saves creating views of them. */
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

/** Keys in byte order: from `start` on, which is one of them, up to `end`, which is none; undefined: to the last one. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** A key with what it has; without the value where only keys were asked for. */
export interface PageEntry {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly value: Uint8Array | undefined;
  /** Only in an export or a snapshot: the key's remaining TTL. 0 if the key is due, but has not been removed yet. */
  readonly expiresInMs?: number | undefined;
  /** Only in an export or a snapshot: the id of the key's lease. */
  readonly lease?: number | undefined;
}

/** The records of a group with their keys in order, as a query meets them. */
export interface OrderedRecords extends Pick<Records, 'get'> {
  /**
   * Those of the range, the last one first if it is `reverse`. An implementation that has skipped too many deleted keys may end early,
   * after calling `onPause` with the {@link Page.next} from which to continue.
   */
  inOrder(
    range: KeyRange,
    reverse: boolean,
    onPause?: (next: Uint8Array) => void,
  ): Iterable<{ readonly key: Uint8Array } & Versioned>;
}

/** The keys that begin with these bytes. */
export function keysWith(prefix: Uint8Array): KeyRange {
  const last = prefix.findLastIndex((byte) => byte < 255);
  if (last === -1) return { start: prefix, end: undefined };
  const end = prefix.slice(0, last + 1);
  end[last] = (end[last] as number) + 1;
  return { start: prefix, end };
}

/** The lowest key above `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
