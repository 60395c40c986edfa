/**
 * The writes of a transaction before it commits.
 *
 * State: the latest record of each key that it has changed, in the order of the first change. Invariants: the keyspace is unchanged
 * until `commit`; a commit reports at most one event per key.
 */
import { bytesToMapKey, copyBytes } from '@kvorum/common';
import type { Version } from '@kvorum/common';
import { leasedKeyBytes } from '../leases/leased-keys.ts';
import type { KeyRecord, Lifetime } from './key-record.ts';
import type { Keyspace } from './keyspace.ts';

interface Staged {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly record: KeyRecord | undefined;
}

export class Draft {
  readonly #keys: Keyspace;
  readonly #staged = new Map<string, Staged>();
  #readBytes = 0;

  constructor(keys: Keyspace) {
    this.#keys = keys;
  }

  /** The size of the values that `get` has found. */
  get readBytes(): number {
    return this.#readBytes;
  }

  get(key: Uint8Array): KeyRecord | undefined {
    const staged = this.#staged.size === 0 ? undefined : this.#staged.get(bytesToMapKey(key));
    const found = staged === undefined ? this.#keys.get(key) : staged.record;
    this.#readBytes += found?.value.length ?? 0;
    return found;
  }

  set(key: Uint8Array, record: KeyRecord | undefined): void {
    this.#staged.set(bytesToMapKey(key), { key, record });
  }

  /** Gives a record that `get` has found another lifetime. The copy of the value pins no block of the storage. */
  retime(key: Uint8Array, { version, value }: KeyRecord, lifetime: Lifetime | undefined): void {
    this.set(key, { version, value: copyBytes(value), ...lifetime });
  }

  /** By how much a commit would change the number of keys of each lease, and the size of the index of leased keys. */
  leaseGrowth(): { readonly keys: ReadonlyMap<number, number>; readonly bytes: number } {
    const keys = new Map<number, number>();
    let bytes = 0;
    const count = (lease: number | undefined, name: string, sign: number): void => {
      if (lease === undefined) return;
      keys.set(lease, (keys.get(lease) ?? 0) + sign);
      bytes += sign * leasedKeyBytes(name.length);
    };
    for (const [name, { record }] of this.#staged) {
      count(this.#keys.leased.leaseOf(name), name, -1);
      count(record?.lease, name, 1);
    }
    return { keys, bytes };
  }

  commit(revision: Version): void {
    for (const { key, record } of this.#staged.values()) {
      if (record?.version === revision) this.#keys.write(key, record);
      else if (record !== undefined) this.#keys.rewrite(key, record);
      else if (this.#keys.get(key) !== undefined) this.#keys.end(key, revision, 'delete');
    }
  }
}
