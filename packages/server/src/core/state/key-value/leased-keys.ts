/**
 * Which keys belong to which lease. The index is in memory, so a lease ends without reading its keys.
 *
 * State: the lease of each key, the keys of each lease, and a count of the keys by hash, with which a plain put finds
 * out that its key has no lease without allocating. Invariant: a key is listed here exactly while its record names the
 * lease.
 *
 * Stored form (side record 1, from cluster version 2): the name is the key, and the body is the id of its lease.
 */
import { bytesToMapKey, fnv1a, mapKeyToBytes } from '@kvorum/common';
import type { Flush } from '../../storage/record-span.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds, SideRecords, storedRecords } from '../side-records.ts';
import type { Table } from '../state-machine.ts';

/** Named by the key: the id of its lease. */
const leasedKeyRecords: RecordKind<number> = {
  prefix: [SIDE_RECORD, sideKinds.leasedKey],
  what: () => 'the lease of a key',
  write: (writer, id) => void writer.uint(id),
  read: (reader) => reader.uint(),
};

/** The approximate memory of a key in this index, besides its name. */
const KEY_OVERHEAD_BYTES = 128;

/** What a key of this length counts against the limit of its group. */
export function leasedKeyBytes(keyBytes: number): number {
  return KEY_OVERHEAD_BYTES + keyBytes;
}

export class LeasedKeys implements Table {
  /** The leases that a fence or a recovery has ended ahead of their keys. The lease table maintains it. */
  readonly dropped = new Set<number>();
  readonly #records: SideRecords<number>;
  readonly #leaseByKey = new Map<string, number>();
  readonly #keysByLease = new Map<number, Set<string>>();
  readonly #countByHash = new Map<number, number>();
  #bytes = 0;

  constructor(place: GroupStorage) {
    this.#records = new SideRecords(place, leasedKeyRecords);
    for (const [name, lease] of storedRecords(place, leasedKeyRecords)) this.#index(name, lease);
  }

  /** The sum of {@link leasedKeyBytes}. */
  get bytes(): number {
    return this.#bytes;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  /** The leases that have keys. */
  get leases(): Iterable<number> {
    return this.#keysByLease.keys();
  }

  leaseOf(name: string): number | undefined {
    return this.#leaseByKey.get(name);
  }

  isDropped(key: Uint8Array): boolean {
    return this.dropped.size > 0 && this.dropped.has(this.leaseOf(bytesToMapKey(key)) ?? -1);
  }

  countOf(lease: number): number {
    return this.#keysByLease.get(lease)?.size ?? 0;
  }

  namesOf(lease: number): Iterable<string> {
    return this.#keysByLease.get(lease) ?? [];
  }

  /** The lease's first keys, in key order. */
  keysOf(lease: number, countMax = Infinity): readonly Uint8Array[] {
    return [...this.namesOf(lease)].sort().slice(0, countMax).map(mapKeyToBytes);
  }

  attach(key: Uint8Array, lease: number): void {
    const name = bytesToMapKey(key);
    if (this.leaseOf(name) === lease) return;
    this.detach(key);
    this.#index(name, lease);
    this.#records.create(name, lease);
  }

  /** Detaches the key between these offsets from its lease, if it has one. */
  detach(bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (this.#bytes === 0) return;
    const hash = hashOf(bytes, start, end);
    const count = this.#countByHash.get(hash);
    if (count === undefined) return;
    const name = bytesToMapKey(bytes.subarray(start, end));
    const lease = this.leaseOf(name);
    if (lease === undefined) return;
    this.#leaseByKey.delete(name);
    if (this.countOf(lease) === 1) this.#keysByLease.delete(lease);
    else this.#keysByLease.get(lease)?.delete(name);
    if (count === 1) this.#countByHash.delete(hash);
    else this.#countByHash.set(hash, count - 1);
    this.#bytes -= leasedKeyBytes(name.length);
    this.#records.remove(name);
  }

  startFlush(): Flush {
    return this.#records.startFlush();
  }

  #index(name: string, lease: number): void {
    const hash = hashOf(mapKeyToBytes(name), 0, name.length);
    this.#leaseByKey.set(name, lease);
    this.#keysByLease.set(lease, (this.#keysByLease.get(lease) ?? new Set<string>()).add(name));
    this.#countByHash.set(hash, (this.#countByHash.get(hash) ?? 0) + 1);
    this.#bytes += leasedKeyBytes(name.length);
  }
}

/** A small integer, which a map holds without boxing it. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  return fnv1a(bytes, start, end, 0) >>> 2;
}
