/**
 * The marker of an unfinished restore. From cluster version 2 on, each group can hold one under the empty key, which is
 * no user's key. A restore uses `cas-version`:
 *
 * 1. On the empty key, the command sets the marker, or clears it if `next` is empty. A mismatch returns the present
 *    marker.
 * 2. On another key, with the marker's version as `expectedVersion`, the command writes unless the key exists or has
 *    been deleted since the marker was set. No key has that version, so it is also a fencing token: once the marker is
 *    gone, such commands mismatch. For a key with a TTL, an `atomic` with one such version check and one put of the
 *    same key does the same.
 * 3. From cluster version 9, only an empty group takes a first marker, and the restore is _exclusive_: the group
 *    refuses other clients until the marker is cleared, and so has no deleted keys to record.
 * 4. A marker that is not `resumable` admits no key, and lets a client empty the group to abandon the restore.
 */
import type { Reader } from '../encoding/codec.ts';
import { decodeAll, tryDecode, Writer } from '../encoding/codec.ts';
import type { Command } from './commands.ts';
import type { Query } from './queries.ts';

/** A restore that is running or was interrupted. */
export interface RestoreStatus {
  /** The SHA-256 of the backup, in hex. */
  readonly digest: string;
  /** The cluster that the backup was taken from. */
  readonly clusterId: string;
  /** When the backup was taken, in milliseconds since the Unix epoch. */
  readonly madeMs: number;
  /** The number of keys in the whole backup. */
  readonly keys: number;
  /** The number of keys written so far. */
  readonly restored: number;
  /** False if the restore can only be abandoned, as after an interrupted `cluster.abandonRestore`. */
  readonly resumable: boolean;
}

/** The marker of an unfinished restore. `restored` and `resumable` describe one group. @internal */
export type RestoreMarker = RestoreStatus;

/** @internal */
export const RESTORE_MARKER_KEY = new Uint8Array();

const NAME_BYTES_MAX = 64;

/** @internal */
export function encodeRestoreMarker(marker: RestoreMarker): Uint8Array {
  const { digest, clusterId, madeMs, keys, restored, resumable } = marker;
  return new Writer().text(digest).text(clusterId).uint(madeMs).uint(keys).uint(restored).bool(resumable).finish();
}

/** Throws a {@link DecodeError}. @internal */
export function decodeRestoreMarker(bytes: Uint8Array): RestoreMarker {
  return decodeAll(bytes, (reader: Reader) => ({
    digest: reader.text(NAME_BYTES_MAX),
    clusterId: reader.text(NAME_BYTES_MAX),
    madeMs: reader.uint(),
    keys: reader.uint(),
    restored: reader.uint(),
    resumable: reader.bool(),
  }));
}

/** Whether the operation is a well-formed command of rule 1. @internal */
export function changesRestoreMarker(operation: Command | Query): boolean {
  if (operation.type !== 'cas-version' || operation.key.length > 0) return false;
  return operation.next.length === 0 || tryDecode(() => decodeRestoreMarker(operation.next)) !== undefined;
}
