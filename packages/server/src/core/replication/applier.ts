/**
 * Applies the decided entries of a log to the group's state, and answers the requests that this replica proposed in
 * them.
 *
 * An entry is applied synchronously, once a probe has found everything that it reads in memory.
 *
 * State: whether the last turn left decided entries unapplied, and since when they wait for the disk. Invariants:
 * entries are applied in order, exactly once, and only after they are decided; a turn applies at most one entry beyond
 * its byte budget; nothing is applied while a replica snapshot or a cut replaces the stored state.
 */
import type { Histogram } from '@kvorum/common';
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { entryBytes } from '@kvorum/consensus';
import { mark } from '../support/marks.ts';
import type { ReplySink } from '../messages/replies.ts';
import { groupReply } from '../messages/replies.ts';
import type { Batch } from '../state/batch.ts';
import type { GroupState } from '../state/group-state.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import { LookAhead } from './look-ahead.ts';
import type { Proposals } from './proposals.ts';
import type { LogSeat } from './replication-protocol.ts';
import type { Cuts } from './cuts.ts';

/** The time that decided entries may wait for the disk before their replica counts as lagging. */
const LAG_MS_MAX = 500;
/** The bytes of stored values that entries may copy before the turn ends. */
const COPIED_BYTES_PER_TURN_MAX = 1024 * 1024;

export class Applier<T extends LogTypes> {
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #proposals: Proposals;
  readonly #sink: ReplySink;
  readonly #cuts: Cuts;
  readonly #duration: Histogram;
  readonly #prefetcher: Prefetcher;
  readonly #lookAhead: LookAhead<T>;
  #isBehind = false;
  #waitsForFlush = false;
  #msPerByte = 0;
  /** The entries before position `end` have waited for the disk since `sinceMs`. */
  #wait: { readonly sinceMs: number; readonly end: number } | undefined;

  constructor(
    seat: LogSeat,
    log: ReplicatedLog<T>,
    state: GroupState,
    proposals: Proposals,
    sink: ReplySink,
    cuts: Cuts,
  ) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#proposals = proposals;
    this.#sink = sink;
    this.#cuts = cuts;
    this.#duration = seat.metrics.histogram('stage_duration_seconds', { stage: 'apply' });
    this.#prefetcher = new Prefetcher(seat.stateStorage, seat.wake, true);
    this.#lookAhead = new LookAhead(seat, log, state);
  }

  /** Whether the last call of `apply` spent its budget before it reached the last decided entry. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Whether entries wait for a flush, or one has waited for reads or shadows since the replica last caught up. */
  get isWaiting(): boolean {
    return this.#waitsForFlush || this.#wait !== undefined;
  }

  /** How long a byte of the budget took in the last call of `apply` that applied an entry. */
  get msPerByte(): number {
    return this.#msPerByte;
  }

  isLagging(nowMs: number): boolean {
    return this.#wait !== undefined && nowMs - this.#wait.sinceMs > LAG_MS_MAX;
  }

  /** Applies entries up to `share` of the turn's byte budget. Returns false if it applied none. */
  apply(nowMs: number, share: number): boolean {
    const from = this.#state.applied.index;
    const to = this.#log.applicableIndex;
    if (from > this.#log.decidedIndex) throw this.#state.invariants.violation('a state is not ahead of its log');
    this.#isBehind = false;
    this.#waitsForFlush = false;
    if (from >= to || this.#state.isBeingReplaced) {
      this.#wait = undefined;
      return false;
    }
    if (this.#prefetcher.isLoading) return false;
    this.#waitsForFlush = !this.#seat.mayApply();
    if (this.#waitsForFlush) return false;
    const { clock, settings } = this.#seat;
    const startedMs = clock.monotonicMs();
    let bytes = 0;
    let copiedBytes = 0;
    for (const entry of this.#log.entries(from, to)) {
      if (bytes > settings.limits.applyBytesPerTurnMax * share || copiedBytes > COPIED_BYTES_PER_TURN_MAX) {
        // A long backlog must not delay heartbeats and votes.
        mark('applied-in-parts');
        this.#isBehind = true;
        break;
      }
      bytes += entryBytes(entry);
      if (entry.kind === 'stop-sign') this.#state.skip(this.#state.applied.index);
      else if (this.#applyIfWarm(entry.payload, nowMs)) bytes += this.#state.workBytes;
      else break;
      copiedBytes += this.#state.coordination?.copiedBytes ?? 0;
      if (this.#state.awaitsReload) break;
    }
    const { index } = this.#state.applied;
    if (this.#wait !== undefined && index >= this.#wait.end) this.#wait = undefined;
    if (this.#cuts.isWaiting) this.#wait ??= { sinceMs: nowMs, end: to };
    if (this.#prefetcher.isLoading) {
      mark('entry-waits-for-reads');
      this.#wait ??= { sinceMs: nowMs, end: to };
      this.#lookAhead.start();
    }
    const durationMs = clock.monotonicMs() - startedMs;
    this.#msPerByte = durationMs / Math.max(1, bytes);
    this.#duration.observe(durationMs / 1000);
    return index > from;
  }

  #applyIfWarm(payload: Uint8Array, nowMs: number): boolean {
    const batch = this.#state.decode(payload);
    if (!this.#cuts.mayApply(batch)) return false;
    if (batch.commands.length > 0) this.#seat.workBudget.onRequest();
    return this.#prefetcher.prefetch(
      () => this.#state.probe(batch.commands, batch),
      () => this.#applyEntry(payload, batch, nowMs),
    );
  }

  #applyEntry(payload: Uint8Array, batch: Batch, nowMs: number): void {
    const { index } = this.#state.applied;
    const replies = this.#state.apply(index, payload, batch);
    const tickets = this.#proposals.decided(index, payload, nowMs);
    if (tickets.length === 0) return;
    const served = this.#sink.served();
    for (let position = 0; position < tickets.length; position += 1) {
      const reply = replies[position];
      if (reply === undefined) throw new Error(`entry ${index} of group ${this.#seat.group} lacks a reply`);
      this.#sink.reply(tickets[position] as number, groupReply(reply, served));
    }
  }
}
