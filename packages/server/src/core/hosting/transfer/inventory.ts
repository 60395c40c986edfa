/**
 * The receiver's half of a comparison (comparison.ts): lists the records that it has kept, in key order, and sends the
 * lists a window ahead of the sender's parts.
 *
 * The lists need no consistent view, because a sender changes no key beyond the lists that it has received.
 *
 * State: the next key, the list that is being read, and the lists that the sender has not finished.
 */
import type { Limits } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import type { SnapshotInventory } from '../../messages/peer-protocol.ts';
import { SNAPSHOT_WINDOW } from '../../messages/peer-protocol.ts';
import { keyAfter } from '../../storage/key-order.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { AppliedStateStorage, StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import { COMPARED_CHUNKS_MAX, digestOf, isCompared } from './comparison.ts';
import { checksumAfter, recordBytes } from './parts.ts';
import type { ReceivedState } from './received-state.ts';

export interface InventoryHost {
  send(list: SnapshotInventory): void;
  /** The kept records cannot be read. */
  onDamage(error: CorruptRecord): void;
}

export class Inventory {
  readonly #received: ReceivedState;
  readonly #host: InventoryHost;
  readonly #chunkBytes: number;
  readonly #prefetcher: Prefetcher;
  #nextKey: Uint8Array = new Uint8Array();
  #nextNumber = 0;
  #digests: StateRecord[] = [];
  /** The number of chunks that were read for `#digests`. */
  #chunks = 0;
  #unfinished: SnapshotInventory[] = [];
  #hasEnded = false;

  constructor(storage: AppliedStateStorage, received: ReceivedState, host: InventoryHost, limits: Limits) {
    this.#received = received;
    this.#host = host;
    this.#chunkBytes = limits.snapshotChunkBytes;
    this.#prefetcher = new Prefetcher(storage, () => this.#fillWindow(), true);
  }

  /** The sender has finished this many lists. */
  onCompared(count: number): void {
    this.#unfinished = this.#unfinished.filter(({ number }) => number >= count);
    this.#fillWindow();
  }

  /** Sends the unfinished lists again, because they may have been lost. */
  repeat(): void {
    for (const list of this.#unfinished) this.#host.send(list);
  }

  close(): void {
    this.#hasEnded = true;
  }

  #fillWindow(): void {
    try {
      while (!this.#hasEnded && this.#unfinished.length < SNAPSHOT_WINDOW) {
        const chunk = this.#prefetcher.read(() => this.#received.read(this.#nextKey, this.#chunkBytes));
        if (chunk === undefined) return;
        this.#list(chunk);
      }
    } catch (error) {
      if (!(error instanceof CorruptRecord)) throw error;
      this.#host.onDamage(error);
    }
  }

  #list(chunk: readonly StateRecord[]): void {
    const kept = chunk.filter(isCompared);
    this.#received.onListed(kept);
    for (const { key, value } of kept) this.#digests.push({ key: copyBytes(key), value: digestOf(value) });
    this.#chunks += 1;
    const last = chunk.at(-1);
    if (last === undefined) this.#hasEnded = true;
    else this.#nextKey = keyAfter(last.key);
    const isFull = this.#chunks >= COMPARED_CHUNKS_MAX || recordBytes(this.#digests) >= this.#chunkBytes;
    if (isFull || this.#hasEnded) this.#send();
  }

  #send(): void {
    const digests = this.#digests;
    const list = { number: this.#nextNumber, isLast: this.#hasEnded, checksum: checksumAfter(0, digests), digests };
    this.#nextNumber += 1;
    this.#digests = [];
    this.#chunks = 0;
    this.#unfinished.push(list);
    this.#host.send(list);
  }
}
