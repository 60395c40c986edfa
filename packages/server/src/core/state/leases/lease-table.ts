/**
 * The lease parts of a group, all in memory and each stored as one record.
 *
 * State: the parts by id, their deadlines, and the lock queues of their claims. Invariant: each part has one deadline in the queue,
 * and each claim is in the queue of its lock.
 */
import type { Flush } from '../../storage/record-span.ts';
import { DeadlineQueue } from '../expiry/deadline-queue.ts';
import type { GroupStorage } from '../side-records.ts';
import { numberToName, SideRecords } from '../side-records.ts';
import type { Claim, Lease } from './lease-record.ts';
import { leaseRecords } from './lease-record.ts';
import { LockTable } from './lock-table.ts';

export class LeaseTable {
  readonly #records: SideRecords<Lease>;
  readonly #byId = new Map<number, Lease>();
  readonly #deadlines = new DeadlineQueue<number>();
  readonly #locks = new LockTable();
  #links = 0;

  constructor(place: GroupStorage) {
    this.#records = new SideRecords(place, leaseRecords);
    const stored = Array.from(this.#records.stored(), ([, lease]) => lease);
    for (const lease of stored.sort((a, b) => (a.claim?.token ?? 0) - (b.claim?.token ?? 0))) this.#index(lease);
  }

  get size(): number {
    return this.#byId.size;
  }

  /** The number of links of all parts. */
  get links(): number {
    return this.#links;
  }

  get locks(): Omit<LockTable, 'append' | 'remove'> {
    return this.#locks;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  /** The part with the earliest deadline. */
  get first(): Lease | undefined {
    const { first } = this.#deadlines;
    return first && this.#byId.get(first.id);
  }

  /** The parts that pass the filter, by id. */
  inOrder(filter: (lease: Lease) => boolean = () => true): readonly Lease[] {
    return [...this.#byId.values()].filter(filter).sort((a, b) => a.id - b.id);
  }

  get(id: number): Lease | undefined {
    return this.#byId.get(id);
  }

  /** Adds or replaces a part. A part may gain a claim, which then never changes. */
  set(lease: Lease): void {
    const before = this.#byId.get(lease.id);
    if (lease === before) return;
    if (before === undefined) this.#records.create(numberToName(lease.id), lease);
    else this.#records.set(numberToName(lease.id), lease);
    this.#index(lease);
  }

  /** Returns the claim that holds a lock in place of this part's claim, if any. */
  remove({ id, links, claim }: Lease): Claim | undefined {
    this.#records.remove(numberToName(id));
    this.#byId.delete(id);
    this.#deadlines.delete(id);
    this.#links -= links.length;
    return claim && this.#locks.remove(claim);
  }

  startFlush(): Flush {
    return this.#records.startFlush();
  }

  #index(lease: Lease): void {
    const before = this.#byId.get(lease.id);
    this.#byId.set(lease.id, lease);
    this.#deadlines.set(lease.id, lease.deadlineMs);
    this.#links += lease.links.length - (before?.links.length ?? 0);
    if (lease.claim !== undefined && before?.claim === undefined) this.#locks.append(lease.claim);
  }
}
