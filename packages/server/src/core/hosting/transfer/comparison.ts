/**
 * Resumes a replica snapshot on top of the records that its receiver has kept from earlier transfers. The receiver
 * lists their keys and digests (inventory.ts). The sender walks its own records beside the lists, and sends the
 * _differences_: the records that the receiver lacks or has with another value, and deletions of those that the sender
 * lacks. After the last list, the transfer continues like any other.
 *
 * The comparison assumes nothing about the kept records, so they may come from any member and any log position, also
 * from before a split, a purge or a recovery.
 *
 * State: the lists that have arrived, and the place in the first. Invariant: with the differences, the receiver has
 * exactly the source's records below the source's next key.
 */
import { crc32, equalBytes, murmur3 } from '@kvorum/common';
import type { SnapshotInventory } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_DIGEST_BYTES, SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import { isInstalledRecord } from '../../state/group-state.ts';
import { compareKey } from '../../storage/key-order.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { checksumAfter } from './parts.ts';
import type { KeySpan, SnapshotSource } from './snapshot-source.ts';
import { memoryOf } from './snapshot-source.ts';

/** The most chunks that are read for one list, or for one part of differences. */
export const COMPARED_CHUNKS_MAX = 32;

/** Tombstones differ from node to node, and each receiver writes the installed record for itself. */
export function isCompared(record: StateRecord): record is StateRecord & { readonly value: Uint8Array } {
  return record.value !== undefined && !isInstalledRecord(record);
}

/** Two unrelated 32-bit hashes. A digest is only compared with that of the same key. */
export function digestOf(value: Uint8Array): Uint8Array {
  const digest = new Uint8Array(SNAPSHOT_DIGEST_BYTES);
  const first = crc32(value);
  const second = murmur3(value);
  for (let at = 0; at < 4; at += 1) {
    digest[at] = first >>> (8 * at);
    digest[4 + at] = second >>> (8 * at);
  }
  return digest;
}

export class Comparison {
  readonly #source: SnapshotSource;
  readonly #prefetcher: Prefetcher;
  readonly #lists = new Map<number, SnapshotInventory>();
  #compared = 0;
  /** The number of digests of the current list that have been compared. */
  #place = 0;
  #isOver = false;

  constructor(source: SnapshotSource, prefetcher: Prefetcher) {
    this.#source = source;
    this.#prefetcher = prefetcher;
  }

  /** The number of lists that are finished. */
  get compared(): number {
    return this.#compared;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Ignores a corrupt list, which the receiver will repeat. */
  add(list: SnapshotInventory): void {
    const isInWindow = list.number >= this.#compared && list.number < this.#compared + SNAPSHOT_WINDOW;
    if (isInWindow && list.checksum === checksumAfter(0, list.digests)) this.#lists.set(list.number, list);
  }

  /**
   * The next differences, up to the end of a list or to about `bytesMax`. Undefined if the comparison must first wait
   * for the list or for the disk.
   */
  takeDifferences(bytesMax: number): StateRecord[] | undefined {
    const source = this.#source;
    const list = this.#lists.get(this.#compared);
    if (list === undefined) return undefined;
    const differences: StateRecord[] = [];
    const lastKey = list.digests.at(-1)?.key;
    let bytes = 0;
    for (let chunks = 0; lastKey !== undefined && this.#place < list.digests.length; chunks += 1) {
      if (chunks === COMPARED_CHUNKS_MAX || bytes > bytesMax) return differences;
      if (source.needsChunk(0) && this.#prefetcher.read(() => source.readChunk()) === undefined)
        return chunks > 0 ? differences : undefined;
      const found = this.#compare(source.takeUpTo(lastKey), list.digests);
      for (const record of found) differences.push(record);
      bytes += memoryOf(found);
    }
    this.#lists.delete(this.#compared);
    this.#compared += 1;
    this.#place = 0;
    this.#isOver = list.isLast;
    return differences;
  }

  #compare({ records, lastKey }: KeySpan, digests: readonly StateRecord[]): StateRecord[] {
    const differences: StateRecord[] = [];
    /** Passes the listed keys up to `key`, and deletes those below it. Returns the digest of `key`, if it is listed. */
    const passTo = (key: Uint8Array): Uint8Array | undefined => {
      for (let listed = digests[this.#place]; listed !== undefined; listed = digests[this.#place]) {
        const order = compareKey(listed.key, key);
        if (order > 0) break;
        this.#place += 1;
        if (order === 0) return listed.value;
        differences.push({ key: listed.key, value: undefined });
      }
      return undefined;
    };
    for (const record of records.filter(isCompared)) {
      const digest = passTo(record.key);
      if (digest === undefined || !equalBytes(digest, digestOf(record.value))) differences.push(record);
    }
    if (passTo(lastKey) !== undefined) differences.push({ key: lastKey, value: undefined });
    return differences;
  }
}
