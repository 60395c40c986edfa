/**
 * The unfinished restore of a group, under the rules that restore-marker.ts in @kvorum/common states.
 *
 * State: the marker and, unless the restore is exclusive, the keys deleted since the marker was set. Invariant: a
 * restore never writes a key that exists, or that a client has deleted while its marker was set.
 *
 * Stored form: one record outside the range of keys has the marker and the latest deleted keys. From cluster version 8,
 * earlier ones move to pages (side record 0, named by consecutive numbers), so that each record fits into a message.
 * In place of deleted keys, an exclusive restore has the marker's own key, which is empty.
 */
import type { CommandResult, Reader, RestoreMarker, Version, Versioned, Writer } from '@kvorum/common';
import {
  bytesToMapKey,
  decodeRestoreMarker,
  encodeRestoreMarker,
  mapKeyToBytes,
  RESTORE_MARKER_KEY,
} from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { EntryHeader } from '../batch.ts';
import { shareIn } from '../batch.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import {
  flushAll,
  numberToName,
  SIDE_RECORD,
  sideKinds,
  SideRecords,
  SingleRecord,
  storedRecords,
} from '../side-records.ts';
import type { StateMachine, Table } from '../state-machine.ts';

/**
 * Bounds the deleted keys of one record, and its share bounds those of a group. It is not a setting, because all
 * replicas must stop recording at the same delete.
 */
export const DELETED_BYTES_MAX = 1024 * 1024;
/** The most that the length of a key takes in the record. */
const LENGTH_BYTES = 3;

interface Restore {
  /** The fencing token. */
  readonly version: Version;
  readonly marker: RestoreMarker;
  readonly isExclusive: boolean;
  /** The deleted keys that are in no page. */
  readonly latest: string[];
}

const restoreRecord: RecordKind<Restore> = {
  prefix: [SIDE_RECORD],
  what: (group) => `the restore marker of group ${group}`,
  write: (writer, { version, marker, isExclusive, latest }) =>
    writeNames(writer.uint(version).bytes(encodeRestoreMarker(marker)), isExclusive ? [''] : latest),
  read: (reader) => {
    const version = reader.uint();
    const marker = decodeRestoreMarker(reader.bytes(reader.remaining));
    const names = readNames(reader);
    const isExclusive = names[0] === '';
    return { version, marker, isExclusive, latest: isExclusive ? [] : names };
  },
};

const pageRecords: RecordKind<readonly string[]> = {
  prefix: [SIDE_RECORD, sideKinds.restoreDeletions],
  what: (group) => `the keys that group ${group} has deleted during a restore`,
  write: writeNames,
  read: readNames,
};

export class RestoreTable implements Table {
  readonly #unfinished: SingleRecord<Restore | undefined>;
  readonly #pages: SideRecords<readonly string[]>;
  #pageCount = 0;
  readonly #deleted = new Set<string>();
  #pagedBytes = 0;
  #latestBytes = 0;
  /** The limit of the entry that is being applied. */
  #deletedBytesMax = DELETED_BYTES_MAX;
  /** Whether a marker that this entry sets makes the restore exclusive. */
  beginsExclusive = false;

  constructor(place: GroupStorage) {
    this.#unfinished = new SingleRecord<Restore | undefined>(place, restoreRecord, undefined);
    this.#pages = new SideRecords(place, pageRecords);
    const restore = this.#unfinished.value;
    if (restore === undefined) return;
    for (const [, names] of storedRecords(place, pageRecords)) {
      this.#pageCount += 1;
      for (const name of names) this.#pagedBytes += this.#noteDeleted(name);
    }
    for (const name of restore.latest) this.#latestBytes += this.#noteDeleted(name);
  }

  beginLogEntry(header: EntryHeader | undefined): void {
    this.#deletedBytesMax = shareIn(header, DELETED_BYTES_MAX);
    this.beginsExclusive = hasRule(header, 'exclusiveRestores');
  }

  get isUnfinished(): boolean {
    return this.#unfinished.value !== undefined;
  }

  get isExclusive(): boolean {
    return this.#unfinished.value?.isExclusive === true;
  }

  get isResumable(): boolean {
    return this.#unfinished.value?.marker.resumable === true;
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
    const isExclusive = this.beginsExclusive;
    if (next.length > 0) this.#reset({ version, marker: decodeRestoreMarker(next), isExclusive, latest: [] });
    else if (before !== undefined) this.#reset(undefined);
    return { type: 'written', version };
  }

  /** Whether the restore may write the key, whose present record is `found`. */
  mayRestore(key: Uint8Array, found: Versioned | undefined): boolean {
    return found === undefined && this.isResumable && !this.#deleted.has(bytesToMapKey(key));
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
    if (restore?.marker.resumable !== true || restore.isExclusive) return;
    // Many restored keys may expire before the restore ends, which must not fail it. At worst a rerun writes them once
    // more.
    if (hasExpired && this.#pagedBytes + this.#latestBytes > this.#deletedBytesMax / 2) return;
    const name = bytesToMapKey(key);
    if (this.#deleted.has(name)) return;
    restore.latest.push(name);
    this.#latestBytes += this.#noteDeleted(name);
    if (this.#pagedBytes + this.#latestBytes > this.#deletedBytesMax)
      return this.#reset({ ...restore, marker: { ...restore.marker, resumable: false }, latest: [] });
    if (this.#latestBytes > DELETED_BYTES_MAX) this.#addPage(restore.latest.splice(0));
    this.#unfinished.set(restore);
  }

  startFlush(): Flush {
    return flushAll([this.#unfinished, this.#pages]);
  }

  /** Returns what the key counts against the limit. */
  #noteDeleted(name: string): number {
    this.#deleted.add(name);
    return LENGTH_BYTES + name.length;
  }

  #addPage(names: readonly string[]): void {
    this.#pages.create(numberToName(this.#pageCount), names);
    this.#pageCount += 1;
    this.#pagedBytes += this.#latestBytes;
    this.#latestBytes = 0;
  }

  /** Replaces the restore, and forgets the deleted keys. */
  #reset(restore: Restore | undefined): void {
    for (let page = 0; page < this.#pageCount; page += 1) this.#pages.remove(numberToName(page));
    this.#pageCount = 0;
    this.#deleted.clear();
    this.#pagedBytes = 0;
    this.#latestBytes = 0;
    this.#unfinished.set(restore);
  }
}

/** The marker that a replica has applied; undefined if it has none. */
export function restoreMarkerOf(state: Pick<StateMachine, 'query'> | undefined): RestoreMarker | undefined {
  const answer = state?.query({ type: 'get', key: RESTORE_MARKER_KEY });
  return answer?.type === 'value' ? answer.found && decodeRestoreMarker(answer.found.value) : undefined;
}

function writeNames(writer: Writer, names: readonly string[]): void {
  for (const name of names) writer.bytes(mapKeyToBytes(name));
}

function readNames(reader: Reader): string[] {
  const names: string[] = [];
  while (reader.remaining > 0) names.push(bytesToMapKey(reader.bytes(reader.remaining)));
  return names;
}
