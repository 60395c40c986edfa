/**
 * Holds back a leader's decisions for a cluster snapshot. Entries are still proposed, replicated and synced meanwhile,
 * so log time and lease time are unaffected, and only the answers wait.
 *
 * The answer to a renewal cannot wait, because its holder gives the lease up by its own clock. A renewal changes
 * nothing that a snapshot holds, so it is answered during the pause, once a quorum has its entry and its result is
 * certain.
 *
 * Every later leader will apply an entry that a quorum has. Until the entry is applied, reads report the lease's
 * remaining time without that renewal.
 *
 * State: whether a pause is expected, whether one is in force, and what is known of the entries that it holds back.
 */
import type { LeaseId } from '@kvorum/common';
import { homeOfLease } from '@kvorum/common';
import { LEASE_HELD_SHARE } from '@kvorum/common/internal';
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { ReplySink } from '../messages/replies.ts';
import type { LoggedCommand } from '../state/batch.ts';
import { decodeBatch } from '../state/batch.ts';
import type { GroupState } from '../state/group-state.ts';
import {
  FORECAST_KEY_BYTES_MAX,
  isRenewal,
  leasesRenewedBy,
  RenewalForecast,
} from '../state/leases/renewal-forecast.ts';
import type { Proposals } from './proposals.ts';
import { NO_TICKET } from './proposals.ts';
import type { LogSeat } from './replication-protocol.ts';
import type { TickSchedule } from './ticks/tick-schedule.ts';

interface Held {
  readonly forecast: RenewalForecast;
  /** The position of the first entry that the forecast has not read. */
  nextIndex: number;
  /** The leases whose renewals wait for the end of the pause. */
  readonly unanswered: Set<LeaseId>;
}

export class DecisionGate<T extends LogTypes = LogTypes> {
  /** Whether a pause is expected or in force. */
  isActive = false;
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #time: TickSchedule<T>;
  readonly #proposals: Proposals;
  readonly #sink: ReplySink;
  #held: Held | undefined;
  #expectsPause = false;
  #isPaused = false;

  constructor(
    seat: LogSeat,
    log: ReplicatedLog<T>,
    state: GroupState,
    time: TickSchedule<T>,
    proposals: Proposals,
    sink: ReplySink,
  ) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#time = time;
    this.#proposals = proposals;
    this.#sink = sink;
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
    if (!isPaused) this.#held = undefined;
    this.#limitDecisions();
  }

  /**
   * Queues a write, and returns false if there is no room. Around a pause, a renewal gets its answer from a bare copy,
   * whose result can be foreseen. The original follows to keep its session alive; renewing twice does no harm.
   */
  queue(ticket: number, request: LoggedCommand): boolean {
    const mayForesee = this.#expectsPause && this.#seat.settings.limits.keyBytesMax <= FORECAST_KEY_BYTES_MAX;
    if (!mayForesee || request.type !== 'execute' || !isRenewal(request)) return this.#proposals.take(ticket, request);
    if (!this.#proposals.take(ticket, { ...request, session: 0 })) return false;
    this.#proposals.take(NO_TICKET, request);
    return true;
  }

  /** Answers the renewals that only the pause holds back. Called in every step while active. */
  answerRenewals(): void {
    if (!this.#isPaused) return;
    const { applied, coordination, isBeingReplaced } = this.#state;
    if (coordination === undefined || coordination.leases.size === 0 || isBeingReplaced) return;
    if (this.#held === undefined || this.#held.nextIndex <= applied.index) {
      const forecast = new RenewalForecast(coordination.leases, applied.leaseMs, (request) =>
        this.#state.hasKeysOf(request),
      );
      this.#held = { forecast, nextIndex: applied.index, unanswered: new Set() };
    }
    const held = this.#held;
    const { chosenIndex = 0 } = this.#log;
    if (chosenIndex <= held.nextIndex) return;
    for (const { kind, payload } of this.#log.entries(held.nextIndex, chosenIndex))
      if (kind === 'command') this.#answerRenewalIn(payload, held);
    held.nextIndex = chosenIndex;
  }

  #answerRenewalIn(payload: Uint8Array, { forecast, unanswered }: Held): void {
    const batch = decodeBatch(payload);
    const result = forecast.read(batch);
    const renewed = new Set(batch.commands.flatMap(leasesRenewedBy));
    if (result !== undefined) {
      const ticket = this.#proposals.takeFirstTicket(payload);
      this.#sink.reply(ticket, { type: 'results', results: [result], served: this.#sink.served() });
      for (const id of leasesRenewedBy(batch.commands[0] as LoggedCommand)) renewed.delete(id);
    }
    for (const id of renewed) unanswered.add(id);
  }

  /**
   * Whether the holder of a lease may give it up if its unanswered renewal waits for `delayMs` more. A holder counts as
   * far away as the farthest peer.
   */
  hasUrgentRenewal(delayMs: number, roundTripMs: number): boolean {
    const leases = this.#state.coordination?.leases;
    if (leases === undefined || leases.size === 0) return false;
    const nowMs = this.#time.leaseMs(this.#seat.clock.monotonicMs());
    for (const id of this.#held?.unanswered ?? []) {
      const lease = leases.get(id);
      if (lease === undefined) continue;
      const leftMs = lease.deadlineMs - (1 - LEASE_HELD_SHARE) * lease.ttlMs - nowMs;
      // A lease in several groups is renewed at its home first, and then needs another request and another commit.
      const requests = lease.links.length > 0 || homeOfLease(id) !== this.#seat.group ? 2 : 1;
      if (leftMs - (2 * requests - 1) * roundTripMs <= delayMs) return true;
    }
    return false;
  }

  #limitDecisions(): void {
    this.isActive = this.#expectsPause || this.#isPaused;
    if (!this.#log.leading) return;
    if (this.#isPaused) return this.#log.limitDecisions?.('none');
    this.#log.limitDecisions?.(this.#expectsPause ? 'durable' : 'all');
    if (this.#log.decidedIndex < this.#log.logLength) this.#seat.wake();
  }
}
