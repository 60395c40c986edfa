/**
 * Makes log time count the time that no leader could measure, because the members were down or suspended. The leader
 * adds that time to an entry as a _credit_, so replicas read no clock while they apply it. docs/internals/state.md
 * describes the design.
 *
 * 1. A member is _unsure_ of the time after a suspension, a pause, or any start but that of a new cluster.
 * 2. A leader polls the members if it is unsure, or if its own estimate is ahead of its log at its election. It
 *    proposes nothing meanwhile. Any other election needs no poll, and takes no longer.
 * 3. The credit is what the log lacks of the poll's result, and at most `CREDIT_MS_MAX`. The next entry carries it.
 *    What the cap cuts, and what missing members could have added, is lost time (member-clock.ts).
 * 4. If the group has deadlines, the leader proposes that entry at once, and serves reads when it is applied.
 *    Otherwise no read depends on the credit, which waits for the next write.
 * 5. A follower that is unsure, or has lost contact with its leader, asks the leader for the time. It is sure again
 *    once it has applied the log that the leader had then. Until then it serves no read of a key with a TTL.
 *
 * State: the phase of a leader, the credit that no entry carries yet, and the request in flight. Invariant: within its
 * term, a leader proposes no entry before the one with its credit, so a credit never shortens a TTL that was set after
 * the downtime.
 */
import type { NodeId } from '@kvorum/common';
import type { Effects, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { TimeMessage } from '../../messages/time-protocol.ts';
import type { GroupState } from '../../state/group-state.ts';
import type { ClockReading, TimeStamp } from '../../storage/time-stamp.ts';
import { mark } from '../../support/marks.ts';
import type { LogSeat } from '../replication-protocol.ts';
import type { LogClock } from './log-clock.ts';
import { MemberClock } from './member-clock.ts';
import { dueAfterMs, hasDeadlines } from './ticker.ts';
import { TimePoll, TOLERANCE_MS } from './time-poll.ts';

/** A lone node cannot tell a wrong clock from downtime. This bounds the harm to keys with less time left. */
export const CREDIT_MS_MAX = 30 * 86_400_000;
/** The request ids of one start of the node. */
const IDS_PER_INCARNATION = 2 ** 28;

type Phase =
  | { readonly type: 'following' }
  | { readonly type: 'polling'; readonly poll: TimePoll }
  /** The credit is known. `logLength` is the length of the log once an entry carries it. */
  | { readonly type: 'crediting'; readonly logLength?: number }
  | { readonly type: 'serving' };

/** A leader's answer to rule 5. */
interface LeaderTime {
  /** The leader's log time minus this node's monotonic time. */
  readonly offsetMs: number;
  readonly logLength: number;
}

export class DowntimeCredit<T extends LogTypes> {
  /** The credit that the next entry carries. */
  creditMs = 0;
  /** What `CREDIT_MS_MAX` has cut from the last credit that this replica gave. */
  uncreditedMs = 0;
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #logClock: LogClock;
  readonly #clock: MemberClock<T>;
  #phase: Phase = { type: 'following' };
  #isUnsure: boolean;
  #needsLeaderTime: boolean;
  #hasStamp: boolean;
  /** The leader that this replica saw after its last step, or 0, and the term of that step. */
  #leader: NodeId = 0;
  #term = 0;
  #requestId: number;
  /** Whether the request was sent in this heartbeat round. */
  #hasAsked = false;
  #leaderTime: LeaderTime | undefined;
  /** The id of each peer's unanswered inquiry. */
  readonly #inquiries = new Map<NodeId, number>();

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState, logClock: LogClock, stamp?: TimeStamp) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#logClock = logClock;
    this.#clock = new MemberClock(seat, log, state, stamp);
    this.#hasStamp = stamp !== undefined;
    const isFounding = seat.incarnation <= 1 && (seat.configuration ?? 0) === 0 && seat.members.includes(seat.self);
    this.#isUnsure = !isFounding || seat.isLearner;
    this.#needsLeaderTime = this.#isUnsure;
    this.#term = log.term.number;
    this.#requestId = seat.incarnation * IDS_PER_INCARNATION;
  }

  /** Whether a leader has applied every credit that a read depends on. It may be asked between steps. */
  get isCredited(): boolean {
    return !this.#seat.countsDowntime || (this.#phase.type === 'serving' && !this.#clock.wasSuspended);
  }

  /** Whether the applied state may lack a credit, so that it may show keys that expired during the downtime. */
  get mayLackCredit(): boolean {
    return this.#seat.countsDowntime && (this.#isUnsure || this.#clock.wasSuspended);
  }

  /** When this replica's latest downtime ended, by the wall clock. It may be asked between steps. */
  get resumedWallMs(): number {
    return this.#clock.wasSuspended ? this.#seat.wallMs() : this.#clock.resumedWallMs;
  }

  /** The lost time that the next entry names. */
  get lostMs(): number {
    return this.#clock.lostMs;
  }

  get isPolling(): boolean {
    return this.#phase.type === 'polling';
  }

  /** Whether the leader holds its linearizable reads back. */
  get delaysReads(): boolean {
    return this.isPolling || this.#phase.type === 'crediting';
  }

  /** Whether a request may have to be repeated in the next heartbeat round. */
  get countsRounds(): boolean {
    return this.isPolling || (this.#needsLeaderTime && this.#seat.countsDowntime);
  }

  /** Whether a leader with deadlines must propose an entry now: for its credit, or so that all members get a stamp. */
  needsEntry(nowMs: number): boolean {
    if (this.#awaitsEntry()) return true;
    return this.#seat.countsDowntime && (!this.#hasStamp || this.#clock.hasStepped(nowMs));
  }

  #awaitsEntry(): boolean {
    return this.#phase.type === 'crediting' && this.#phase.logLength === undefined;
  }

  /** The present log time, as far as it rests on no wall clock of this member; otherwise 0. */
  knownMs(nowMs: number): number {
    if (this.#isUnsure || !this.#seat.countsDowntime) return 0;
    return this.#phase.type === 'following' ? this.#clock.estimateMs(nowMs) : this.#measuredMs(nowMs) + this.creditMs;
  }

  readClock(): ClockReading | undefined {
    return this.#clock.reading(this.#seat.clock.monotonicMs());
  }

  /** Returns the stamp for a write of the log; undefined if the group counts no downtime. */
  takeStamp(nowMs: number): TimeStamp | undefined {
    if (!this.#seat.countsDowntime) return undefined;
    this.#hasStamp = true;
    return this.#clock.stamp(nowMs);
  }

  /** Called at the start of a step. `wasPaused`: the process did not run for a long time before it. */
  onTurn(wasPaused: boolean, nowMs: number): void {
    if (!this.#countSuspension(nowMs) && wasPaused) this.#becomeUnsure(nowMs);
    if (this.isPolling) this.#endPoll(nowMs);
  }

  onHeartbeatRound(): void {
    this.#hasAsked = false;
    if (this.#phase.type === 'polling') this.#phase.poll.onHeartbeatRound(this.#members());
  }

  onSnapshot(nowMs: number): void {
    this.#clock.onStateLoaded(nowMs);
  }

  /** Called between steps. The caller must then step the replica. */
  onMessage(from: NodeId, message: TimeMessage): void {
    const nowMs = this.#seat.clock.monotonicMs();
    this.#countSuspension(nowMs);
    const { id } = message;
    if (message.step === 'poll')
      this.#seat.sendTime(from, { step: 'estimate', id, logMs: this.#clock.estimateWithout(message.lostMs, nowMs) });
    else if (message.step === 'inquiry') this.#inquiries.set(from, id);
    else if (id !== this.#requestId) return;
    else if (message.step === 'credited')
      this.#leaderTime ??= { offsetMs: message.logMs - nowMs, logLength: message.logLength };
    else if (this.#phase.type === 'polling') this.#phase.poll.add(from, message.logMs, nowMs);
  }

  /** Called after the log's step, once the log clock has seen its effects. */
  onEffects(effects: Effects<T>, nowMs: number): void {
    this.#clock.onEffects(effects, nowMs);
    if (effects.proposals.some((outcome) => 'index' in outcome)) {
      this.creditMs = 0;
      if (this.#awaitsEntry()) this.#phase = { type: 'crediting', logLength: this.#log.logLength };
    }
    if (!this.#log.leading) this.#follow();
    else if (this.#phase.type === 'following' || this.#log.term.number !== this.#term) this.#onElected(nowMs);
  }

  /** Called once the step has applied its entries. `leader` is the leader that the replica sees, or 0. */
  onStepEnd(leader: NodeId, nowMs: number): void {
    this.#noteLeader(leader);
    if (this.#phase.type === 'following') return this.#catchUp(nowMs);
    if (this.isPolling) this.#endPoll(nowMs);
    if (this.#phase.type === 'polling')
      this.#ask(this.#phase.poll.missingOf(this.#members()), {
        step: 'poll',
        id: this.#requestId,
        lostMs: this.lostMs,
      });
    else if (this.#phase.type === 'crediting' && this.#isCreditApplied(this.#phase.logLength)) this.#serve();
    if (this.#phase.type === 'serving' && this.#inquiries.size > 0) this.#answerInquiries(nowMs);
  }

  #countSuspension(nowMs: number): boolean {
    const wasSuspended = this.#clock.countSuspension();
    if (wasSuspended) this.#becomeUnsure(nowMs);
    return wasSuspended;
  }

  /** Rule 1. */
  #becomeUnsure(nowMs: number): void {
    this.#isUnsure = true;
    this.#doubtLeader();
    if (this.#phase.type !== 'following' && this.#seat.countsDowntime) this.#poll(nowMs);
  }

  #doubtLeader(): void {
    this.#needsLeaderTime = true;
    this.#clock.doubt(this.#term);
    this.#forgetRequest();
  }

  #forgetRequest(): void {
    this.#requestId += 1;
    this.#hasAsked = false;
    this.#leaderTime = undefined;
  }

  #ask(peers: readonly NodeId[], request: TimeMessage): void {
    if (this.#hasAsked) return;
    this.#hasAsked = true;
    for (const peer of peers) this.#seat.sendTime(peer, request);
  }

  #members(): readonly NodeId[] {
    return this.#log.reconfiguration?.configuration.members ?? this.#seat.members;
  }

  // ---- As a leader ----

  /** Rule 2. */
  #onElected(nowMs: number): void {
    this.creditMs = 0;
    if (!this.#seat.countsDowntime) return this.#serve();
    const isAhead = this.#clock.estimateMs(nowMs) - this.#measuredMs(nowMs) >= TOLERANCE_MS;
    if (this.#isUnsure || isAhead) this.#poll(nowMs);
    else this.#serve();
  }

  /** The log time that an entry without a credit would have. */
  #measuredMs(nowMs: number): number {
    return this.#clock.endMs + this.#logClock.peek(nowMs).elapsedMs;
  }

  #poll(nowMs: number): void {
    const poll = new TimePoll();
    poll.add(this.#seat.self, this.#clock.estimateMs(nowMs), nowMs);
    this.#phase = { type: 'polling', poll };
    this.#isUnsure = true;
    this.creditMs = 0;
    this.#forgetRequest();
  }

  /** Rule 3. */
  #endPoll(nowMs: number): void {
    const result = this.#phase.type === 'polling' ? this.#phase.poll.result(this.#members(), nowMs) : undefined;
    if (result === undefined) return;
    const measuredMs = this.#measuredMs(nowMs);
    const downtimeMs = Math.max(0, result.logMs - measuredMs);
    this.creditMs = Math.min(downtimeMs, CREDIT_MS_MAX);
    if (downtimeMs >= TOLERANCE_MS) {
      mark('downtime-credited');
      this.uncreditedMs = downtimeMs - this.creditMs;
      if (this.uncreditedMs > 0) this.#seat.logUncredited(this.uncreditedMs);
    }
    const lostMs = result.logMs + result.doubtMs - (measuredMs + this.creditMs);
    if (lostMs >= TOLERANCE_MS) this.#clock.addLoss(lostMs);
    this.#clock.set(measuredMs + this.creditMs, nowMs);
    this.#phase = { type: 'crediting' };
  }

  /** Rule 4. Only a leader that has applied its whole log knows whether the group has deadlines. */
  #isCreditApplied(logLength: number | undefined): boolean {
    const { applied, machine, isBeingReplaced } = this.#state;
    if (logLength !== undefined) return applied.index >= logLength;
    return !isBeingReplaced && applied.index >= this.#log.logLength && !hasDeadlines(machine, applied);
  }

  #serve(): void {
    this.#phase = { type: 'serving' };
    this.#isUnsure = false;
    this.#needsLeaderTime = false;
  }

  /** Whether a deadline may have passed since the last entry, as after an outage. A tick will then follow. */
  #mayOweTick(nowMs: number): boolean {
    const { applied, machine } = this.#state;
    const passed = this.#logClock.peek(nowMs);
    if (passed.elapsedMs < TOLERANCE_MS) return false;
    return applied.index < this.#log.logLength || dueAfterMs(machine, applied, passed) <= 0;
  }

  #answerInquiries(nowMs: number): void {
    if (this.#mayOweTick(nowMs)) return;
    const logMs = this.#measuredMs(nowMs) + this.creditMs;
    const { logLength } = this.#log;
    for (const [peer, id] of this.#inquiries) this.#seat.sendTime(peer, { step: 'credited', id, logMs, logLength });
    this.#inquiries.clear();
  }

  // ---- As a follower ----

  #follow(): void {
    if (this.#phase.type === 'following') return;
    this.#needsLeaderTime ||= this.#isUnsure;
    this.#phase = { type: 'following' };
    this.creditMs = 0;
  }

  #noteLeader(leader: NodeId): void {
    const { number } = this.#log.term;
    if (this.#phase.type === 'following' && (leader !== this.#leader || number !== this.#term)) {
      // A new leader may overwrite the log that an earlier one has named.
      if (leader === 0 && this.#leader !== 0) this.#doubtLeader();
      else this.#forgetRequest();
    }
    this.#leader = leader;
    this.#term = number;
  }

  /** Rule 5. */
  #catchUp(nowMs: number): void {
    if (!this.#needsLeaderTime) return;
    if (!this.#seat.countsDowntime) return this.#becomeSure();
    const told = this.#leaderTime;
    if (told === undefined) {
      if (this.#leader !== 0 && this.#leader !== this.#seat.self)
        this.#ask([this.#leader], { step: 'inquiry', id: this.#requestId });
    } else if (this.#state.applied.index >= told.logLength) {
      this.#clock.set(told.offsetMs + nowMs, nowMs);
      this.#becomeSure();
    }
  }

  #becomeSure(): void {
    this.#isUnsure = false;
    this.#needsLeaderTime = false;
    this.#leaderTime = undefined;
  }
}
