/**
 * Holds back a leader's decisions for a cluster snapshot. Entries are still proposed, replicated and synced meanwhile,
 * so log time and lease time are unaffected, and only the answers wait.
 *
 * State: whether a pause is expected, and whether one is in force.
 */
import type { LeaseId } from '@kvorum/common';
import { CommandCursor, homeOfLease } from '@kvorum/common';
import { LEASE_HELD_SHARE } from '@kvorum/common/internal';
import type { Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { decodeBatch } from '../state/batch.ts';
import type { GroupState } from '../state/group-state.ts';
import { entriesAfter } from './log-view.ts';
import type { LogSeat } from './replication-protocol.ts';
import type { TickSchedule } from './ticks/tick-schedule.ts';

export class DecisionGate<T extends LogTypes = LogTypes> {
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #time: TickSchedule<T>;
  #expectsPause = false;
  #isPaused = false;

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState, time: TickSchedule<T>) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#time = time;
  }

  /** No client can have seen an entry at or beyond this position. Undefined unless the replica leads. */
  get readIndex(): number | undefined {
    return this.#log.readIndex;
  }

  /**
   * A leader that expects a pause decides only what is on its own disk, so the pause need not wait for that disk. This
   * delays no answer, because a leader cannot apply an entry any earlier.
   */
  expectPause(expectsPause: boolean): void {
    this.#expectsPause = expectsPause;
    this.#limitDecisions();
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#limitDecisions();
  }

  /**
   * Whether the holder of a lease may give it up if the pause holds back its renewal for `delayMs` more. A holder counts
   * as far away as the farthest peer, unless the commit alone has taken too long for that: it must then be nearby.
   */
  hasUrgentRenewal(delayMs: number, roundTripMs: number): boolean {
    const leases = this.#state.coordination?.leases;
    if (leases === undefined || leases.size === 0) return false;
    const nowMs = this.#time.leaseMs(this.#seat.clock.monotonicMs());
    for (const id of renewedIn(this.#heldEntries())) {
      const lease = leases.get(id);
      if (lease === undefined) continue;
      const leftMs = lease.deadlineMs - (1 - LEASE_HELD_SHARE) * lease.ttlMs - nowMs;
      // A lease in several groups is renewed at its home first, and then needs another request and another commit.
      const requests = lease.links.length > 0 || homeOfLease(id) !== this.#seat.group ? 2 : 1;
      const nearSlackMs = leftMs - (requests - 1) * roundTripMs;
      const farSlackMs = nearSlackMs - requests * roundTripMs;
      if ((farSlackMs >= 0 ? farSlackMs : nearSlackMs) <= delayMs) return true;
    }
    return false;
  }

  /** The unapplied entries that a quorum has accepted, if this replica's own disk counts as up to date. */
  #heldEntries(): readonly Entry[] {
    const log = this.#log;
    const members = log.reconfiguration?.configuration.members ?? [];
    const accepted = members.map((node) => log.acceptedIndexOf?.(node) ?? log.logLength).sort((a, b) => b - a);
    const quorumIndex = accepted[Math.floor(members.length / 2)] ?? log.logLength;
    const { index } = this.#state.applied;
    return entriesAfter(log, index).slice(0, Math.max(0, quorumIndex - index));
  }

  #limitDecisions(): void {
    if (!this.#log.leading) return;
    if (this.#isPaused) return this.#log.limitDecisions?.('none');
    this.#log.limitDecisions?.(this.#expectsPause ? 'durable' : 'all');
    if (this.#log.decidedIndex < this.#log.logLength) this.#seat.wake();
  }
}

function* renewedIn(entries: readonly Entry[]): Generator<LeaseId> {
  const requests = entries.flatMap(({ kind, payload }) => (kind === 'command' ? decodeBatch(payload).commands : []));
  for (const request of requests) {
    if (request.type !== 'execute') continue;
    for (const cursor = new CommandCursor(request.commands); cursor.next();) {
      const command = cursor.type === 'lease-renew' ? cursor.decode() : undefined;
      if (command?.type === 'lease-renew') yield* command.leases;
    }
  }
}
