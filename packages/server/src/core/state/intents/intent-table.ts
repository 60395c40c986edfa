/**
 * The open intents of a group, all in memory and each stored as one record.
 *
 * State: the intents by revision, their locks, and the leased keys that they may add. Invariants: nothing changes a key
 * or ends a lease that an intent has locked, except a recovery; the leased keys of an intent count against the limits
 * from its `prepare` on.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { Fates } from '@kvorum/common/internal';
import { INTENT_BYTES_PER_GROUP_MAX, INTENTS_PER_GROUP_MAX, coverageBytes, stepBytes } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import { leasedKeyBytes } from '../key-value/leased-keys.ts';
import type { Invariants } from '../invariants.ts';
import type { GroupStorage } from '../side-records.ts';
import { numberToName, SideRecords, storedRecords } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import type { Intent } from './intent-record.ts';
import { intentRecords } from './intent-record.ts';
import type { Locks } from './lock-set.ts';
import { keyLock, LockSet } from './lock-set.ts';

/** The approximate memory of a lock, besides its name. */
const LOCK_BYTES = 128;
const NO_FATES: Fates = { commit: [], abort: [] };

export class IntentTable implements Table {
  /** The revision of the part that has finished last. It is not stored. */
  lastFinishedPart: Version = 0;
  readonly #records: SideRecords<Intent>;
  /** The intents, in the order of their revisions. */
  readonly #byRevision = new Map<Version, Intent>();
  readonly #locks = new LockSet();
  readonly #namesByLease = new Map<number, Set<string>>();
  #reservedBytes = 0;
  #bytes = 0;

  constructor(place: GroupStorage) {
    this.#records = new SideRecords(place, intentRecords);
    for (const [, intent] of storedRecords(place, intentRecords)) this.#index(intent);
  }

  get size(): number {
    return this.#byRevision.size;
  }

  /**
   * Whether no further intent fits. The last intent that is added may go beyond the limit of bytes. Parts do not count
   * against it, because their home bounds them.
   */
  get isFull(): boolean {
    return this.size >= INTENTS_PER_GROUP_MAX || this.#bytes >= INTENT_BYTES_PER_GROUP_MAX;
  }

  /** The intents, oldest first. */
  get all(): Iterable<Intent> {
    return this.#byRevision.values();
  }

  /** The sum of {@link leasedKeyBytes} over the leased keys that the intents write. */
  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  get(revision: Version): Intent | undefined {
    return this.#byRevision.get(revision);
  }

  has(revision: Version): boolean {
    return this.#byRevision.has(revision);
  }

  /** The names of the keys that the intents write with this lease. Some may have it already. */
  namesOf(lease: number): Iterable<string> {
    return this.#namesByLease.get(lease) ?? [];
  }

  isLocked(name: string): boolean {
    return this.#locks.isLocked(name);
  }

  /** The revision of the oldest intent that conflicts with these locks; Infinity if none does. */
  blockerOf(wanted: Locks): Version {
    return this.#locks.blockerOf(wanted);
  }

  /** Divides a finish into the fates to apply now, with one part at most, and the parts that are left. */
  divide(fates: Fates): [now: Fates, left: Fates] {
    const parts = [...fates.commit, ...fates.abort].filter((revision) => this.get(revision)?.isPart);
    if (parts.length <= 1) return [fates, NO_FATES];
    const left = new Set(parts.slice(1));
    const select = (isLeft: boolean): Fates => ({
      commit: fates.commit.filter((revision) => left.has(revision) === isLeft),
      abort: fates.abort.filter((revision) => left.has(revision) === isLeft),
      decisions: fates.decisions?.filter(({ revision }) => left.has(revision) === isLeft),
    });
    return [select(false), select(true)];
  }

  add(intent: Intent): void {
    this.#records.create(numberToName(intent.revision), intent);
    this.#index(intent);
  }

  /** Returns undefined if there is no such intent. */
  remove(revision: Version): Intent | undefined {
    const intent = this.#byRevision.get(revision);
    if (intent === undefined) return undefined;
    this.#records.remove(numberToName(revision));
    this.#byRevision.delete(revision);
    if (intent.isPart) this.lastFinishedPart = revision;
    this.#locks.remove(revision, intent);
    this.#locks.remove(revision, { shared: [], exclusive: intent.overdue });
    this.#account(intent, -1);
    return intent;
  }

  /**
   * Makes the expiry of a key or lease wait for the oldest intent that has locked it; returns false if none has. The
   * lock becomes exclusive, so that a chain of overlapping readers cannot put the expiry off.
   */
  deferExpiry(name: string): boolean {
    const lock = { shared: [], exclusive: [name] };
    const holder = this.#byRevision.get(this.blockerOf(lock));
    if (holder === undefined) return false;
    if (holder.overdue.includes(name)) return true;
    const intent = { ...holder, overdue: [...holder.overdue, name] };
    this.#byRevision.set(intent.revision, intent);
    this.#records.set(numberToName(intent.revision), intent);
    this.#locks.add(intent.revision, lock);
    return true;
  }

  audit(invariants: Invariants): void {
    let previous: Version = 0;
    let locks = 0;
    let reservedBytes = 0;
    for (const { revision, shared, exclusive, overdue, writes } of this.all) {
      invariants.check(revision > previous, 'intents are in the order of their revisions');
      previous = revision;
      for (const names of [shared, exclusive, overdue]) {
        for (const name of names) invariants.check(this.isLocked(name), 'an open intent keeps its locks');
        locks += names.length;
      }
      for (const { key, record } of writes) {
        const owner = this.blockerOf({ shared: [keyLock(key)], exclusive: [] });
        invariants.check(owner === revision, 'an intent has the exclusive lock of each key that it writes');
        if (record?.lease !== undefined) reservedBytes += leasedKeyBytes(key.length);
      }
    }
    invariants.check(locks === this.#locks.size, 'only open intents have locks');
    invariants.check(reservedBytes === this.#reservedBytes, 'the leased keys of the open intents are reserved');
  }

  startFlush(): Flush {
    return this.#records.startFlush();
  }

  #index(intent: Intent): void {
    this.#byRevision.set(intent.revision, intent);
    this.#locks.add(intent.revision, intent);
    this.#locks.add(intent.revision, { shared: [], exclusive: intent.overdue });
    this.#account(intent, 1);
  }

  #account({ shared, exclusive, writes, listOperations, isPart }: Intent, sign: 1 | -1): void {
    const weight = isPart ? 0 : sign;
    for (const names of [shared, exclusive])
      for (const name of names) this.#bytes += weight * (LOCK_BYTES + name.length);
    for (const operation of listOperations) this.#bytes += weight * stepBytes(operation);
    for (const { key, record, covers = [] } of writes) {
      for (const coverage of covers) this.#bytes += weight * coverageBytes(coverage);
      this.#bytes += weight * (key.length + (record?.value.length ?? 0));
      if (record?.lease === undefined) continue;
      const names = this.#namesByLease.get(record.lease) ?? new Set();
      names[sign === 1 ? 'add' : 'delete'](bytesToMapKey(key));
      if (names.size === 0) this.#namesByLease.delete(record.lease);
      else this.#namesByLease.set(record.lease, names);
      this.#reservedBytes += sign * leasedKeyBytes(key.length);
    }
  }
}
