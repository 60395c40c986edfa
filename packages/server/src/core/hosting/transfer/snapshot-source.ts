/**
 * What one transfer of a replica snapshot sends: the stored records of a group in key order, and between them the
 * changes that later flushes make to the records already sent. The transfer thus follows the sender's stored state, and
 * no member has to keep the log of the whole copy.
 *
 * State: a view of the records from the next key on, its log position, the chunks that were read from it for the next
 * part, and the queued changes. Invariants: the records that were taken and the queued changes together are the state
 * below the next key at the view's position; after one missed flush, the view never moves again.
 */
import type { GroupId } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import { isInstalledRecord } from '../../state/group-state.ts';
import { compareKey, keyAfter } from '../../storage/key-order.ts';
import type { RecordSpan } from '../../storage/record-span.ts';
import { SkipBudget } from '../../storage/skip-budget.ts';
import type { AppliedStateStorage, StateRecord, StateSnapshot } from '../../storage/storage-ports.ts';
import type { AppliedState } from '../../replication/replication-protocol.ts';

/**
 * Changes come in parts of this many times a chunk's size, so that a receiver writes them faster than a busy group
 * makes them.
 */
const CHANGES_FACTOR = 8;
/** The approximate memory of a queued record, besides its key and value. */
const RECORD_OVERHEAD_BYTES = 256;

export interface Position {
  /** The number of log entries that the state reflects. */
  readonly index: number;
  /** The log metadata that belongs to the state. */
  readonly proof: Uint8Array;
}

interface Changes extends Position {
  readonly records: StateRecord[];
  bytes: number;
}

/** All records of a range, tombstones included. The range ends with `lastKey`, whether or not that key exists. */
export interface KeySpan {
  readonly records: readonly StateRecord[];
  readonly lastKey: Uint8Array;
}

interface Chunk {
  readonly records: readonly StateRecord[];
  readonly bytes: number;
}

/** The approximate memory of these records, by which the size of a part is measured. */
export function memoryOf(records: readonly StateRecord[]): number {
  return records.reduce((sum, { key, value }) => sum + RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0), 0);
}

export class SnapshotSource {
  readonly #storage: AppliedStateStorage;
  readonly #group: GroupId;
  readonly #applied: AppliedState;
  readonly #chunkBytes: number;
  #position: Position;
  #nextKey: Uint8Array;
  #view: StateSnapshot;
  #chunks: Chunk[] = [];
  readonly #changes: Changes[] = [];
  /**
   * Whether the source has missed a change. The position does not show every miss, because the writes ahead of a flush
   * leave it unchanged.
   */
  #hasMissed = false;

  /** Reads the currently stored state, from the key `start` on. */
  constructor(
    storage: AppliedStateStorage,
    group: GroupId,
    applied: AppliedState,
    start: Uint8Array,
    chunkBytes: number,
  ) {
    this.#storage = storage;
    this.#group = group;
    this.#applied = applied;
    this.#chunkBytes = chunkBytes;
    this.#position = this.#storedPosition();
    this.#nextKey = start;
    this.#view = storage.snapshot(group, { start, end: undefined });
  }

  /** The position of the records that `takeRecords` returns. */
  get position(): Position {
    return this.#position;
  }

  get queuedBytes(): number {
    return this.#changes.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The next part of the changes. All of them must be sent before further records. */
  takeChanges(): (Position & { readonly records: readonly StateRecord[] }) | undefined {
    return this.#changes.shift();
  }

  /** Whether a part of up to `bytesMax` needs a further chunk. */
  needsChunk(bytesMax: number): boolean {
    const last = this.#chunks.at(-1);
    return last === undefined || (last.records.length > 0 && this.#readBytes() + last.bytes <= bytesMax);
  }

  readChunk(): Chunk {
    const records = this.#view.next(this.#chunkBytes, new SkipBudget());
    // A chunk that has used up its skip budget is small, but was as much work as a full one.
    const chunk = { records, bytes: Math.max(this.#chunkBytes, memoryOf(records)) };
    this.#chunks.push(chunk);
    return chunk;
  }

  #readBytes(): number {
    return this.#chunks.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /**
   * The next records, tombstones included; none at the end. A last chunk that exceeds `bytesMax` begins the next part.
   */
  takeRecords(bytesMax: number): readonly StateRecord[] {
    const count = this.#readBytes() > bytesMax ? Math.max(1, this.#chunks.length - 1) : this.#chunks.length;
    const records = this.#chunks.splice(0, count).flatMap((chunk) => chunk.records);
    const last = records.at(-1);
    if (last !== undefined) this.#nextKey = keyAfter(last.key);
    return records;
  }

  /** The records of the one chunk that was read, up to `keyMax`. Its other records stay. */
  takeUpTo(keyMax: Uint8Array): KeySpan {
    const read = this.#chunks.flatMap((chunk) => chunk.records);
    const last = read.at(-1)?.key;
    const lastKey = last !== undefined && compareKey(last, keyMax) < 0 ? last : keyMax;
    const count = read.findLastIndex(({ key }) => compareKey(key, lastKey) <= 0) + 1;
    const rest = read.slice(count);
    this.#chunks = rest.length === 0 ? [] : [{ records: rest, bytes: Math.max(this.#chunkBytes, memoryOf(rest)) }];
    this.#nextKey = keyAfter(lastKey);
    return { records: read.slice(0, count), lastKey };
  }

  /**
   * Advances to the state that a flush has just stored on top of `durableIndex`, and queues its changes. Returns false,
   * and stays where it is, if an earlier flush was missed or the changes exceed `bytesMax`.
   */
  follow(flushed: Iterable<RecordSpan>, durableIndex: number | undefined, bytesMax: number): boolean {
    this.#hasMissed ||= !this.#advance(flushed, durableIndex, bytesMax);
    return !this.#hasMissed;
  }

  #advance(flushed: Iterable<RecordSpan>, durableIndex: number | undefined, bytesMax: number): boolean {
    const { isBeingReplaced, isStoredOutdated } = this.#applied;
    if (durableIndex !== this.#position.index || isBeingReplaced || isStoredOutdated === true) return false;
    const position = this.#storedPosition();
    // Even an empty part is sent, because it tells the receiver the position.
    let part: Changes = { ...position, records: [], bytes: RECORD_OVERHEAD_BYTES };
    const parts = [part];
    let bytesLeft = bytesMax - part.bytes;
    for (const span of flushed) {
      if (compareKey(this.#nextKey, span.bytes, span.start, span.valueStart) <= 0) break;
      if (isInstalledRecord(span)) continue;
      if (part.bytes >= CHANGES_FACTOR * this.#chunkBytes) {
        part = { ...position, records: [], bytes: 0 };
        parts.push(part);
      }
      const bytes = RECORD_OVERHEAD_BYTES + span.end - span.start;
      bytesLeft -= bytes;
      if (bytesLeft < 0) return false;
      const { key, value } = span;
      part.records.push({ key: copyBytes(key), value: value && copyBytes(value) });
      part.bytes += bytes;
    }
    if (bytesLeft < 0) return false;
    for (const each of parts) this.#changes.push(each);
    this.#chunks = [];
    this.#view.close();
    this.#view = this.#storage.snapshot(this.#group, { start: this.#nextKey, end: undefined });
    this.#position = position;
    return true;
  }

  close(): void {
    this.#view.close();
  }

  #storedPosition(): Position {
    return { index: this.#applied.storedIndex(), proof: this.#applied.snapshotProof() };
  }
}
