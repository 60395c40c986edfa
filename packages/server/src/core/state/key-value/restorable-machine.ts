/**
 * The key-value machine with the rules for restores, which restore-marker.ts in @kvorum/common states.
 *
 * State: the marker of an unfinished restore and the keys deleted since it was set, stored as one record outside the range of keys.
 * Invariant: a restore never writes a key that exists, or that has been deleted while its marker stood.
 */
import type { Answer, CommandCursor, CommandResult, GroupId, Query, RestoreMarker, Version } from '@kvorum/common';
import {
  bytesToMapKey,
  decodeRestoreMarker,
  encodeRestoreMarker,
  mapKeyToBytes,
  RESTORE_MARKER_KEY,
} from '@kvorum/common';
import type { Flush } from '../../storage/record-span.ts';
import { inOneOrder, spansOf } from '../../storage/record-span.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import type { StateMachine } from '../state-machine.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import { KeyValueMachine } from './key-value-machine.ts';
import type { RecordCache } from './record-cache.ts';

/** Sorts directly behind all keys, so scans and exports never reach it. */
const RECORD_KEY = Uint8Array.of(MACHINE_RECORD + 1);
const RECORD_FORMAT = 1;

/** Bounds the record. Not a setting, because all replicas must give up at the same delete. */
export const DELETED_BYTES_MAX = 1024 * 1024;
/** The most that the length of a key takes in the record. */
const LENGTH_BYTES = 3;

interface Restore {
  /** The fencing token. */
  readonly version: Version;
  marker: RestoreMarker;
  readonly deleted: Set<string>;
  deletedBytes: number;
}

export class RestorableMachine extends KeyValueMachine {
  readonly #load: () => Restore | undefined;
  #unfinished: Restore | undefined;
  #hasChanged = false;

  constructor(group: GroupId, storage: AppliedStateStorage, cache: RecordCache) {
    super(group, storage, cache);
    this.#load = () => {
      const record = storage.get(group, RECORD_KEY);
      return record && decodeRestore(record, group);
    };
    this.#unfinished = this.#load();
  }

  override apply(cursor: CommandCursor, version: Version): CommandResult {
    const concernsRestore =
      cursor.type === 'cas-version' && (this.#unfinished !== undefined || cursor.keyStart === cursor.keyEnd);
    const command = concernsRestore ? cursor.decode() : undefined;
    if (command?.type !== 'cas-version') return super.apply(cursor, version);
    const { key, expectedVersion, next } = command;
    if (key.length === 0) return this.#replaceMarker(expectedVersion, next, version);
    if (expectedVersion === this.restoreToken) return this.#restoreKey(key, next, version);
    return super.apply(cursor, version);
  }

  #replaceMarker(expectedVersion: Version, next: Uint8Array, version: Version): CommandResult {
    const before = this.#unfinished;
    if (expectedVersion !== (before?.version ?? 0)) {
      return { type: 'mismatch', version: before?.version ?? 0, value: before && encodeRestoreMarker(before.marker) };
    }
    this.#unfinished = next.length === 0 ? undefined : newRestore(version, decodeRestoreMarker(next));
    this.#hasChanged ||= this.#unfinished !== before;
    return { type: 'written', version };
  }

  #restoreKey(key: Uint8Array, value: Uint8Array, version: Version): CommandResult {
    const found = this.get(key);
    if (found !== undefined || !this.mayRestore(key)) {
      // A rerun skips many keys, and has no use for their values.
      return { type: 'mismatch', version: found?.version ?? 0, value: undefined };
    }
    this.set(key, version, value);
    this.countRestored(1);
    return { type: 'written', version };
  }

  /** The version that the writes of the unfinished restore expect, if there is one. */
  get restoreToken(): Version | undefined {
    return this.#unfinished?.version;
  }

  /** Whether the unfinished restore may write this absent key. */
  mayRestore(key: Uint8Array): boolean {
    const restore = this.#unfinished;
    return restore?.marker.resumable === true && !restore.deleted.has(bytesToMapKey(key));
  }

  countRestored(keys: number): void {
    const restore = this.#unfinished;
    if (restore === undefined) return;
    // The client chooses the initial count, and a larger one could not be stored.
    const restored = Math.min(restore.marker.restored + keys, Number.MAX_SAFE_INTEGER);
    restore.marker = { ...restore.marker, restored };
    this.#hasChanged = true;
  }

  override remove(key: Uint8Array, hasExpired = false): void {
    super.remove(key);
    const restore = this.#unfinished;
    if (restore?.marker.resumable !== true) return;
    // Many restored keys may expire before the restore ends, which must not fail it. At worst a rerun writes them once more.
    if (hasExpired && restore.deletedBytes > DELETED_BYTES_MAX / 2) return;
    noteDeleted(restore, key);
    if (restore.deletedBytes > DELETED_BYTES_MAX)
      this.#unfinished = newRestore(restore.version, { ...restore.marker, resumable: false });
    this.#hasChanged = true;
  }

  override query(query: Query): Answer {
    if (query.type !== 'get' || query.key.length > 0) return super.query(query);
    const restore = this.#unfinished;
    const found = restore && { version: restore.version, value: encodeRestoreMarker(restore.marker) };
    return { type: 'value', found };
  }

  override startFlush(): Flush {
    const keys = super.startFlush();
    if (!this.#hasChanged) return keys;
    this.#hasChanged = false;
    const record = { key: RECORD_KEY, value: this.#unfinished && encodeRestore(this.#unfinished) };
    return { ...keys, records: { [Symbol.iterator]: () => inOneOrder(keys.records, spansOf([record])) } };
  }

  override restore(): void {
    super.restore();
    this.#unfinished = this.#load();
    this.#hasChanged = false;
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

function encodeRestore({ version, marker, deleted }: Restore): Uint8Array {
  return seal(RECORD_FORMAT, (writer) => {
    writer.uint(version).bytes(encodeRestoreMarker(marker));
    for (const name of deleted) writer.bytes(mapKeyToBytes(name));
  });
}

function decodeRestore(record: Uint8Array, group: GroupId): Restore {
  return readSealed(record, `the restore marker of group ${group}`, RECORD_FORMAT, (reader) => {
    const restore = newRestore(reader.uint(), decodeRestoreMarker(reader.bytes(record.length)));
    while (reader.remaining > 0) noteDeleted(restore, reader.bytes(record.length));
    return restore;
  });
}
