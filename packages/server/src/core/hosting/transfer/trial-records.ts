/**
 * The records of a replica snapshot from which its receiver loads a trial state: those that a replica reads when it
 * opens. The names of leased keys can take most of a node's memory, and the trial only checks that their leases exist,
 * so one key stands in for all of a lease.
 *
 * State: the records by key, and the lease of each leased key by the key's hash. Invariant: a collision can hide a
 * lease, but never add one.
 */
import { bytesToMapKey, copyBytes, fnv1a, mapKeyToBytes } from '@kvorum/common';
import { SIDE_RECORD, sideKinds } from '../../state/side-records.ts';
import { compareKey } from '../../storage/key-order.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';

/** The most bytes that are kept of a leased key's record. No valid one is this long. */
const LEASE_BYTES_MAX = 64;

export class TrialRecords {
  readonly #byKey = new Map<string, StateRecord>();
  readonly #leaseByHash = new Map<number, string>();

  /** Adds, replaces or deletes a record. */
  write({ key, value }: StateRecord): void {
    if (key[0] === SIDE_RECORD && key[1] === sideKinds.leasedKey) {
      if (value === undefined) this.#leaseByHash.delete(fnv1a(key));
      else this.#leaseByHash.set(fnv1a(key), bytesToMapKey(value.subarray(0, LEASE_BYTES_MAX)));
    } else if (value === undefined) this.#byKey.delete(bytesToMapKey(key));
    else this.#byKey.set(bytesToMapKey(key), { key: copyBytes(key), value: copyBytes(value) });
  }

  inOrder(): StateRecord[] {
    const leases = Array.from(new Set(this.#leaseByHash.values()), mapKeyToBytes);
    const standIns = leases.map((value) => ({ key: Uint8Array.of(SIDE_RECORD, sideKinds.leasedKey, ...value), value }));
    return [...this.#byKey.values(), ...standIns].sort((a, b) => compareKey(a.key, b.key));
  }
}
