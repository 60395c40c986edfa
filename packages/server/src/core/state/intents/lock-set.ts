/**
 * Shared and exclusive locks on the keys and leases of a group. They are internal to transactions, and unrelated to the
 * locks of users.
 *
 * Invariant: locks are added in the order of their owners, so the first owner of a name is its oldest.
 */
import type { KeyRange } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';

export interface NamedLocks {
  readonly shared: readonly string[];
  readonly exclusive: readonly string[];
}

/** All names from `start` up to but excluding `end`. */
export interface RangeLock {
  readonly start: string;
  readonly end: string;
  readonly isExclusive: boolean;
}

export type Locks = NamedLocks | RangeLock;

/** The names of keys sort as the keys do, and before those of leases. */
const KEY = 'k';
const LEASE = 'l';

export const EVERYTHING: RangeLock = { start: KEY, end: 'm', isExclusive: true };

export function keyLock(key: Uint8Array): string {
  return KEY + bytesToMapKey(key);
}

export function leaseLock(lease: number): string {
  return `${LEASE}${lease}`;
}

/** The key or the lease that has this name. */
export function lockedBy(name: string): Uint8Array | number {
  return name.startsWith(KEY) ? mapKeyToBytes(name.slice(1)) : Number(name.slice(1));
}

export function rangeLock({ start, end }: KeyRange, isExclusive: boolean): RangeLock {
  return { start: keyLock(start), end: end === undefined ? LEASE : keyLock(end), isExclusive };
}

/** The owners of each lock, by name. Most names have one owner, which needs no array. */
type Holders = Map<string, number | number[]>;

export class LockSet {
  readonly #shared: Holders = new Map();
  readonly #exclusive: Holders = new Map();

  /** The number of locks, counted once per owner. It visits them all. */
  get size(): number {
    return countOwners(this.#shared) + countOwners(this.#exclusive);
  }

  /** Takes the locks, whether they conflict or not. */
  add(owner: number, { shared, exclusive }: NamedLocks): void {
    for (const name of shared) addHolder(this.#shared, name, owner);
    for (const name of exclusive) addHolder(this.#exclusive, name, owner);
  }

  remove(owner: number, { shared, exclusive }: NamedLocks): void {
    for (const name of shared) removeHolder(this.#shared, name, owner);
    for (const name of exclusive) removeHolder(this.#exclusive, name, owner);
  }

  isLocked(name: string): boolean {
    return this.#exclusive.has(name) || this.#shared.has(name);
  }

  /** The oldest owner of a lock that conflicts with the wanted ones; Infinity if there is none. */
  blockerOf(wanted: Locks): number {
    if ('start' in wanted)
      return Math.min(
        oldestIn(this.#exclusive, wanted),
        wanted.isExclusive ? oldestIn(this.#shared, wanted) : Infinity,
      );
    return Math.min(
      oldestOf(this.#exclusive, wanted.shared),
      oldestOf(this.#exclusive, wanted.exclusive),
      oldestOf(this.#shared, wanted.exclusive),
    );
  }
}

/** The union of the locks of several requests, without their owners. Two ranges never conflict here. */
export class LockUnion {
  readonly #named = new LockSet();
  readonly #ranges: RangeLock[] = [];

  add(locks: Locks): void {
    if ('start' in locks) this.#ranges.push(locks);
    else this.#named.add(0, locks);
  }

  conflictsWith(locks: Locks): boolean {
    if (this.#named.blockerOf(locks) < Infinity) return true;
    return !('start' in locks) && this.#ranges.some((range) => conflictsWithRange(locks, range));
  }
}

function conflictsWithRange({ shared, exclusive }: NamedLocks, range: RangeLock): boolean {
  const isInRange = (name: string): boolean => contains(range, name);
  return exclusive.some(isInRange) || (range.isExclusive && shared.some(isInRange));
}

function contains({ start, end }: RangeLock, name: string): boolean {
  return name >= start && name < end;
}

function addHolder(holders: Holders, name: string, owner: number): void {
  const owners = holders.get(name);
  if (typeof owners === 'object') owners.push(owner);
  else holders.set(name, owners === undefined ? owner : [owners, owner]);
}

function removeHolder(holders: Holders, name: string, owner: number): void {
  const owners = holders.get(name);
  if (typeof owners !== 'object' || owners.length === 1) holders.delete(name);
  else owners.splice(owners.indexOf(owner), 1);
}

function countOwners(holders: Holders): number {
  let count = 0;
  for (const owners of holders.values()) count += typeof owners === 'number' ? 1 : owners.length;
  return count;
}

function firstOf(owners: number | number[] = Infinity): number {
  return typeof owners === 'number' ? owners : (owners[0] as number);
}

function oldestOf(holders: Holders, names: readonly string[]): number {
  let oldest = Infinity;
  for (const name of names) oldest = Math.min(oldest, firstOf(holders.get(name)));
  return oldest;
}

function oldestIn(holders: Holders, range: RangeLock): number {
  let oldest = Infinity;
  holders.forEach((owners, name) => {
    if (firstOf(owners) < oldest && contains(range, name)) oldest = firstOf(owners);
  });
  return oldest;
}
