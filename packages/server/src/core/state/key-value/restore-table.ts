/**
 * The unfinished restore of a group, under the rules that restore-marker.ts in @kvorum/common states.
 *
 * State: the marker and the keys deleted since it was set, stored as one record outside the range of keys. Invariant: a
 * restore never writes a key that exists, or that has been deleted while its marker was set.
 */
import type { CommandResult, RestoreMarker, Version, Versioned } from '@kvorum/common';
import {
  bytesToMapKey,
  decodeRestoreMarker,
  encodeRestoreMarker,
  mapKeyToBytes,
  RESTORE_MARKER_KEY,
} from '@kvorum/common';
import type { Flush } from '../../storage/record-span.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { SIDE_RECORD, SingleRecord } from '../side-records.ts';
import type { StateMachine, Table } from '../state-machine.ts';

/** Bounds the record. Not a setting, because all replicas must stop recording at the same delete. */
export const DELETED_BYTES_MAX = 1024 * 1024;
/** The most that the length of a key takes in the record. */
const LENGTH_BYTES = 3;

interface Restore {
  /** The fencing token. */
  readonly version: Version;
  readonly marker: RestoreMarker;
  readonly deleted: Set<string>;
  deletedBytes: number;
}

const restoreRecord: RecordKind<Restore> = {
  prefix: [SIDE_RECORD],
  what: (group) => `the restore marker of group ${group}`,
  write: (writer, { version, marker, deleted }) => {
    writer.uint(version).bytes(encodeRestoreMarker(marker));
    for (const name of deleted) writer.bytes(mapKeyToBytes(name));
  },
  read: (reader) => {
    const restore = newRestore(reader.uint(), decodeRestoreMarker(reader.bytes(reader.remaining)));
    while (reader.remaining > 0) noteDeleted(restore, reader.bytes(reader.remaining));
    return restore;
  },
};

export class RestoreTable implements Table {
  readonly #unfinished: SingleRecord<Restore | undefined>;

  constructor(place: GroupStorage) {
    this.#unfinished = new SingleRecord<Restore | undefined>(place, restoreRecord, undefined);
  }

  get isUnfinished(): boolean {
    return this.#unfinished.value !== undefined;
  }

  /** The marker as the value of the empty key. */
  get marker(): Versioned | undefined {
    const restore = this.#unfinished.value;
    return restore && { version: restore.version, value: encodeRestoreMarker(restore.marker) };
  }

  /** Restores are encoded as comparisons of versions. Names the operation that such a command or check stands for. */
  operationOf(key: Uint8Array, expectedVersion: Version): 'replace-marker' | 'restore-key' | 'compare' {
    if (key.length === 0) return 'replace-marker';
    return expectedVersion === this.#unfinished.value?.version ? 'restore-key' : 'compare';
  }

  /** An empty `next` clears the marker. */
  replaceMarker(expectedVersion: Version, next: Uint8Array, version: Version): CommandResult {
    const before = this.marker;
    if (expectedVersion !== (before?.version ?? 0))
      return { type: 'mismatch', version: before?.version ?? 0, value: before?.value };
    if (next.length > 0) this.#unfinished.set(newRestore(version, decodeRestoreMarker(next)));
    else if (before !== undefined) this.#unfinished.set(undefined);
    return { type: 'written', version };
  }

  /** Whether the restore may write the key, whose present record is `found`. */
  mayRestore(key: Uint8Array, found: Versioned | undefined): boolean {
    const restore = this.#unfinished.value;
    return found === undefined && restore?.marker.resumable === true && !restore.deleted.has(bytesToMapKey(key));
  }

  countRestored(keys: number): void {
    const restore = this.#unfinished.value;
    if (restore === undefined || keys === 0) return;
    // The client chooses the initial count, and a larger one could not be stored.
    const restored = Math.min(restore.marker.restored + keys, Number.MAX_SAFE_INTEGER);
    this.#unfinished.set({ ...restore, marker: { ...restore.marker, restored } });
  }

  onRemoved(key: Uint8Array, hasExpired: boolean): void {
    const restore = this.#unfinished.value;
    if (restore?.marker.resumable !== true) return;
    // Many restored keys may expire before the restore ends, which must not fail it. At worst a rerun writes them once
    // more.
    if (hasExpired && restore.deletedBytes > DELETED_BYTES_MAX / 2) return;
    noteDeleted(restore, key);
    const isFull = restore.deletedBytes > DELETED_BYTES_MAX;
    this.#unfinished.set(isFull ? newRestore(restore.version, { ...restore.marker, resumable: false }) : restore);
  }

  startFlush(): Flush {
    return this.#unfinished.startFlush();
  }
}

/** The marker that a replica has applied; undefined if it has none. */
export function restoreMarkerOf(state: Pick<StateMachine, 'query'> | undefined): RestoreMarker | undefined {
  const answer = state?.query({ type: 'get', key: RESTORE_MARKER_KEY });
  return answer?.type === 'value' ? answer.found && decodeRestoreMarker(answer.found.value) : undefined;
}

function newRestore(version: Version, marker: RestoreMarker): Restore {
  return { version, marker, deleted: new Set(), deletedBytes: 0 };
}

function noteDeleted(restore: Restore, key: Uint8Array): void {
  const name = bytesToMapKey(key);
  if (!restore.deleted.has(name)) restore.deletedBytes += LENGTH_BYTES + key.length;
  restore.deleted.add(name);
}
