/**
 * The interface through which a group's state reports its changes to watches. A replica finds its sink in
 * `ReplicaSeat.changes`.
 *
 * Invariants: only applied and prepared changes are reported, in the order of their revisions, and all changes of a
 * revision within one step of the replica. The sink may keep the arrays that it is given, so their bytes must never
 * change.
 */
import type { FloorReason, KeyRange, Version } from '@kvorum/common';

/** @internal */
export interface PreparedChange {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
}

/** @internal */
export interface ChangeSink {
  /** The arguments are those of `Records.setSlice`. Copies nothing if `key` and `value` are the same array. */
  put(
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    revision: Version,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): void;
  /** A key that existed was deleted, or its lease was revoked. */
  delete(key: Uint8Array, revision: Version): void;
  /** The key's TTL or lease ran out. */
  expired(key: Uint8Array, revision: Version): void;
  /** The claim with this token holds the lock now. */
  granted(name: Uint8Array, revision: Version, token: Version, value: Uint8Array): void;
  /** The claim has ended, whether it held the lock or waited for it. */
  released(name: Uint8Array, revision: Version, token: Version): void;
  /** An intent will make these changes at `revision` if it commits. They are not reported again. */
  prepared(revision: Version, changes: readonly PreparedChange[]): void;
  /** The fate of the intent at `revision`. It may have been prepared before the last reset. */
  finished(revision: Version, isCommitted: boolean): void;
  /** The changes of these keys so far must no longer be delivered. */
  purged(range: KeyRange): void;
  /**
   * The state jumped to `revision`, and the changes so far do not lead there. Only changes above it will be delivered.
   */
  reset(revision: Version, reason: Extract<FloorReason, 'snapshot' | 'fenced' | 'recovered'>): void;
}

const ignore = (): void => undefined;

/** The sink of a state that nobody can watch. @internal */
export const unwatched: ChangeSink = {
  put: ignore,
  delete: ignore,
  expired: ignore,
  granted: ignore,
  released: ignore,
  prepared: ignore,
  finished: ignore,
  purged: ignore,
  reset: ignore,
};
