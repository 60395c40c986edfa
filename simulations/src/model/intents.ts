/**
 * A group's part in two-phase commit: its intents as a participant, and its decisions as a coordinator.
 *
 * State: the open intents with their locks, the commit records and the watermark. For the checker, also every fate and
 * every commit.
 */
import type { LeaseId, Version } from '@kvorum/common';
import type { IntentId } from '@kvorum/common/internal';
import type { GroupIntents, IntentFate } from '../checkers/index.ts';

/** A key or a lease. */
export type Resource = string | LeaseId;

export interface Locks {
  readonly shared: readonly Resource[];
  readonly exclusive: readonly Resource[];
}

interface Intent extends Locks {
  readonly write: () => void;
  /** The keys and leases whose expiry waits for this intent. They count as exclusive locks. */
  readonly overdue: Set<Resource>;
}

export class Intents implements GroupIntents {
  readonly fates = new Map<Version, IntentFate>();
  readonly commits: IntentId[] = [];
  records: IntentId[] = [];
  watermark: Version = 0;
  partsWatermark: Version = 0;
  /** The open intents of large transactions. */
  readonly parts = new Set<Version>();
  /** The base of every part so far, by its revision. The parts of one transaction share a base. */
  readonly partBases = new Map<Version, Version>();
  deferredExpiries = 0;
  /** The open intents by revision, the oldest first. */
  readonly #open = new Map<Version, Intent>();

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  /** Everything that an open intent has locked. */
  get locked(): Resource[] {
    return [...this.#open.values()].flatMap(({ shared, exclusive }) => [...shared, ...exclusive]);
  }

  /** The oldest intent that conflicts with the locks. */
  blockerOf(wanted: Locks): Intent | undefined {
    return [...this.#open.values()].find(
      ({ shared, exclusive, overdue }) =>
        wanted.exclusive.some((resource) => shared.includes(resource)) ||
        [...wanted.shared, ...wanted.exclusive].some(
          (resource) => exclusive.includes(resource) || overdue.has(resource),
        ),
    );
  }

  add(revision: Version, locks: Locks, write: () => void): void {
    this.#open.set(revision, { ...locks, write, overdue: new Set() });
    this.fates.set(revision, 'open');
  }

  /** Returns the expiries that have waited for the intent. */
  finish(revision: Version, fate: IntentFate): Iterable<Resource> {
    const intent = this.#open.get(revision);
    if (intent === undefined) return [];
    this.#open.delete(revision);
    this.parts.delete(revision);
    this.fates.set(revision, fate);
    if (fate === 'applied') intent.write();
    this.deferredExpiries += intent.overdue.size;
    return intent.overdue;
  }

  /** Makes the resource's expiry wait for the intent that has locked it. Returns false if there is no such intent. */
  deferExpiry(resource: Resource): boolean {
    return this.blockerOf({ shared: [], exclusive: [resource] })?.overdue.add(resource) !== undefined;
  }

  commit(intents: readonly IntentId[]): void {
    this.commits.push(...intents);
    this.records.push(...intents);
  }

  resolve(intent: IntentId, base: Version, isPart: boolean): void {
    const name = isPart ? 'partsWatermark' : 'watermark';
    if (!this.records.some((record) => isSame(record, intent))) this[name] = Math.max(this[name], base + 1);
  }

  /** Forgets the parent's transactions, as the child of a split does. */
  disown(): void {
    this.fates.clear();
    this.commits.length = 0;
    this.records = [];
    this.watermark = 0;
    this.partsWatermark = 0;
    this.deferredExpiries = 0;
  }

  forget(intent: IntentId): void {
    this.records = this.records.filter((record) => !isSame(record, intent));
  }
}

function isSame(a: IntentId, b: IntentId): boolean {
  return a.group === b.group && a.revision === b.revision;
}
