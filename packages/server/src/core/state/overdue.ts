/**
 * The keys and leases whose deadline has passed, and which expiry has not removed yet. From cluster version 4 they
 * count as absent: queries skip them, and a command first removes those that it names (commands/footprints.ts).
 *
 * State: the time of the last applied entry. It is stored from the first entry of cluster version 4 on, so the rule
 * then holds under any leader. Invariants: what counts as absent never returns; what an intent has locked counts as
 * present, because its transaction may still commit.
 *
 * Stored form (side record 14): the log time and the lease time of that entry.
 */
import { hasRule } from '@kvorum/common/internal';
import type { Flush } from '../storage/record-span.ts';
import type { IntentTable } from './intents/intent-table.ts';
import { keyLock, leaseLock, LockSet } from './intents/lock-set.ts';
import type { Lifetime } from './key-value/key-record.ts';
import type { Lease } from './leases/lease-record.ts';
import type { LeaseTable } from './leases/lease-table.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { SIDE_RECORD, sideKinds, SingleRecord } from './side-records.ts';
import type { ApplyContext, Execution, LogTime, QueryTime, Table } from './state-machine.ts';
import type { TimerIndex } from './expiry/timer-index.ts';

/** Delays a purge. An overdue key reads as absent, but its expiry would still copy its value into the history. */
export const EXPIRY_BACKLOG: Execution = {
  type: 'not-executed',
  code: 'busy',
  message: 'expired keys are still being removed; retry later',
};

const timeRecord: RecordKind<LogTime> = {
  prefix: [SIDE_RECORD, sideKinds.expiryTime],
  what: (group) => `the expiry time of group ${group}`,
  write: (writer, { logMs, leaseMs }) => void writer.uint(logMs).uint(leaseMs),
  read: (reader) => ({ logMs: reader.uint(), leaseMs: reader.uint() }),
};

export class OverdueTable implements Table {
  readonly #time: SingleRecord<LogTime | undefined>;
  readonly #timers: TimerIndex;
  readonly #leases: LeaseTable;
  readonly #intents: IntentTable;

  constructor(place: GroupStorage, timers: TimerIndex, leases: LeaseTable, intents: IntentTable) {
    this.#time = new SingleRecord<LogTime | undefined>(place, timeRecord, undefined);
    this.#timers = timers;
    this.#leases = leases;
    this.#intents = intents;
  }

  get isInForce(): boolean {
    return this.#time.value !== undefined;
  }

  /** Whether anything may be overdue. Replicas can differ on it while nothing is. */
  get mayExist(): boolean {
    return this.mayExistAt(this.#time.value);
  }

  mayExistAt(time: LogTime | undefined): boolean {
    if (time === undefined || !this.isInForce) return false;
    return this.#timers.dueInMs(time) <= 0 || this.#leases.dueInMs(time) <= 0;
  }

  /** Whether the entry's expiry has left due timers or leases behind. All replicas agree on it. */
  hasBacklog({ isExpiryCut, logMs, leaseMs }: ApplyContext): boolean {
    if (!isExpiryCut) return false;
    const hasLeases = this.#leases.some(({ deadlineMs }) => deadlineMs <= leaseMs);
    return hasLeases || this.#timers.peekDue({ logMs, expiredKeysMax: 1 }).length > 0;
  }

  /** Adopts the time of an entry, before its commands. */
  begin({ header, logMs, leaseMs }: ApplyContext): void {
    if (this.isInForce || hasRule(header, 'overdueAbsent')) this.#time.set({ logMs, leaseMs });
  }

  /** A view of what is overdue, valid until the state changes; undefined if the caller need not look at deadlines. */
  view(query?: QueryTime): Overdue | undefined {
    if (!this.mayExist && !this.mayExistAt(query?.horizon)) return undefined;
    return new Overdue(this.#time.value as LogTime, this.#leases, this.#intents, query);
  }

  /** A view that later entries do not change. */
  pin(): Overdue | undefined {
    const time = this.#time.value;
    if (time === undefined || !this.mayExist) return undefined;
    const leases = new Map<number, Lease>();
    for (const lease of this.#leases.all) if (lease.deadlineMs <= time.leaseMs) leases.set(lease.id, lease);
    const locks = new LockSet();
    for (const intent of this.#intents.all) locks.add(intent.revision, intent);
    return new Overdue(time, leases, locks);
  }

  startFlush(): Flush {
    return this.#time.startFlush();
  }
}

/**
 * Tells what counts as absent at one log time. It notes in `query` if something that is present is due by the query's
 * horizon.
 */
export class Overdue {
  readonly #time: LogTime;
  readonly #leases: { get(id: number): Lease | undefined };
  readonly #locks: Pick<LockSet, 'isLocked'>;
  readonly #query: QueryTime | undefined;

  constructor(time: LogTime, leases: Pick<LeaseTable, 'get'>, locks: Pick<LockSet, 'isLocked'>, query?: QueryTime) {
    this.#time = time;
    this.#leases = leases;
    this.#locks = locks;
    this.#query = query;
  }

  hasKey(key: Uint8Array, { deadlineMs, lease }: Lifetime): boolean {
    if (lease !== undefined) return this.hasLease(lease);
    return this.#hasPassed(deadlineMs, 'logMs') && !this.#locks.isLocked(keyLock(key));
  }

  hasLease(id: number): boolean {
    return this.#hasPassed(this.#leases.get(id)?.deadlineMs, 'leaseMs') && !this.#locks.isLocked(leaseLock(id));
  }

  #hasPassed(deadlineMs = Infinity, clock: keyof LogTime): boolean {
    if (deadlineMs <= this.#time[clock]) return true;
    if (this.#query?.horizon !== undefined && deadlineMs <= this.#query.horizon[clock]) this.#query.needsTick = true;
    return false;
  }
}
