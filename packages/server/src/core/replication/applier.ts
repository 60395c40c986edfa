/**
 * Applies the decided entries of a log to the group's state, and answers the requests that this replica proposed in them.
 *
 * State: whether the last turn left decided entries unapplied. Invariants: entries are applied in order, exactly once, and only after
 * they are decided; a turn applies at most one entry beyond its byte budget; nothing is applied while a snapshot replaces the stored state.
 */
import type { Histogram } from '@kvorum/common';
import type { LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { entryBytes, invariant } from '@kvorum/consensus';
import { mark } from '../marks.ts';
import type { ReplySink } from '../replies.ts';
import { groupReply } from '../replies.ts';
import type { GroupState } from '../state/group-state.ts';
import type { Proposals } from './proposals.ts';
import type { ReplicaSeat } from './replication-protocol.ts';

export class Applier<T extends LogTypes> {
  readonly #seat: ReplicaSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #proposals: Proposals;
  readonly #sink: ReplySink;
  readonly #duration: Histogram;
  #isBehind = false;

  constructor(seat: ReplicaSeat, log: ReplicatedLog<T>, state: GroupState, proposals: Proposals, sink: ReplySink) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#proposals = proposals;
    this.#sink = sink;
    this.#duration = seat.metrics.histogram('stage_duration_seconds', { stage: 'apply' });
  }

  /** Whether the last call of `apply` spent its budget before it reached the last decided entry. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Applies entries up to `share` of the turn's byte budget. Returns false if no entry was waiting. */
  apply(nowMs: number, share: number): boolean {
    const from = this.#state.applied.index;
    const to = this.#log.applicableIndex;
    invariant(from <= this.#log.decidedIndex, 'a state is not ahead of its log');
    this.#isBehind = false;
    if (from >= to || this.#state.isBeingReplaced) return false;
    const { clock, settings } = this.#seat;
    const startedMs = clock.monotonicMs();
    let bytes = 0;
    for (const entry of this.#log.entries(from, to)) {
      if (bytes > settings.limits.applyBytesPerTurnMax * share) {
        // A long backlog must not delay heartbeats and votes.
        mark('applied-in-parts');
        this.#isBehind = true;
        break;
      }
      bytes += entryBytes(entry);
      if (entry.kind === 'stop-sign') this.#state.skip(this.#state.applied.index);
      else {
        this.#applyEntry(entry.payload, nowMs);
        bytes += this.#state.workBytes;
      }
    }
    this.#duration.observe((clock.monotonicMs() - startedMs) / 1000);
    return true;
  }

  #applyEntry(payload: Uint8Array, nowMs: number): void {
    const { index } = this.#state.applied;
    const replies = this.#state.apply(index, payload);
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
