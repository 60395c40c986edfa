/**
 * A replica of a group whose protocol is a replicated log. Each step decodes the turn's inputs, proposes the queued
 * writes, steps the `ReplicatedLog`, applies the decided entries and serves reads. A leader with nothing to propose may
 * tick (tick-schedule.ts). `ColdWrites`, `Proposals`, `Applier` and `ReadQueue` hold the requests meanwhile.
 *
 * State: the inputs and effects of the current step, and an election or leadership transfer in progress. Invariant:
 * each proposal is answered once. It gets its result if this replica led without interruption until the proposal was
 * decided, or transferred leadership and still saw it decided. Otherwise it gets `outcome-unknown`.
 */
import type { GroupLayout, GroupReply, GroupRequest, Limits, LogFields, NodeId, Served, Writer } from '@kvorum/common';
import { Arena, decodeAll, DecodeError, operationsIn, Reader } from '@kvorum/common';
import { encodeAll } from '@kvorum/common/internal';
import type {
  Effects,
  Input,
  LogCodec,
  LogEvent,
  LogTypes,
  MessagePurpose,
  ReplicatedLog,
  Term,
} from '@kvorum/consensus';
import { mark } from '../support/marks.ts';
import type { ReplySink } from '../messages/replies.ts';
import { refusal } from '../messages/replies.ts';
import type { LoggedCommand } from '../state/batch.ts';
import type { CutCommand } from '../state/splits/cut-command.ts';
import { GroupState } from '../state/group-state.ts';
import { AppliedView } from './applied-view.ts';
import { Applier } from './applier.ts';
import { assign } from './assignment.ts';
import { ColdWrites } from './cold-writes.ts';
import { checkedStep } from './checked-step.ts';
import { DecisionGate } from './decision-gate.ts';
import { BatchedApply } from './inputs/batched-apply.ts';
import { DelayedMessages } from './inputs/delayed-messages.ts';
import type { LogProtocol, OpenedLog } from './log-protocol.ts';
import { openLog, refusalOfLog } from './log-protocol.ts';
import { compactionIndex } from './log-retention.ts';
import { logSeatOf } from './log-seat.ts';
import { logViewOf } from './log-view.ts';
import { PeerHeartbeats } from './inputs/peer-heartbeats.ts';
import { checkEntry } from './inputs/peer-input.ts';
import { NO_TICKET, Proposals } from './proposals.ts';
import { DirectReader } from './reads/direct-reader.ts';
import { ReadQueue } from './reads/read-queue.ts';
import { RedundantRounds } from './inputs/redundant-rounds.ts';
import type { LogPosition, LogSeat, LogView, Outcome, Replica, ReplicaEffects } from './replication-protocol.ts';
import type { ReplicaEvent, ReplicaInput, ReplicaSeat } from './replication-protocol.ts';
import { Cuts } from './cuts.ts';
import type { DowntimeCredit } from './ticks/downtime-credit.ts';
import type { TickNeed } from './ticks/ticker.ts';
import { TickSchedule } from './ticks/tick-schedule.ts';

/** The usual reason for an unknown outcome. */
const LEADER_CHANGED = 'the leader changed';

const none: readonly never[] = [];

export class LogReplica<T extends LogTypes> implements Replica {
  readonly applied: AppliedView<T>;
  readonly log: LogView;
  readonly credit: DowntimeCredit<T>;
  readonly decisions: DecisionGate<T>;
  readonly directReader: DirectReader;
  readonly cuts: Cuts;
  readonly #seat: LogSeat;
  readonly #protocol: LogProtocol<T>;
  readonly #codec: LogCodec<T>;
  readonly #log: ReplicatedLog<T>;
  readonly #writeOf: OpenedLog<T>['writeOf'];
  readonly #state: GroupState;
  readonly #time: TickSchedule<T>;
  readonly batchedApply: BatchedApply<T>;
  readonly #rounds: RedundantRounds;
  readonly #proposals: Proposals;
  readonly #applier: Applier<T>;
  readonly #reads: ReadQueue;
  readonly #coldWrites: ColdWrites;
  readonly #delayedMessages = new DelayedMessages();
  /** Holds the payloads of the log's entries. */
  readonly #arena = new Arena({ inOrder: true });
  readonly #heartbeats: PeerHeartbeats<T>;

  #isLearner: boolean;
  /**
   * While this replica is a candidate: the heartbeat rounds for which requests still wait for its election.
   * Otherwise 0.
   */
  #electionRoundsLeft = 0;
  /** The target of a leadership transfer that began in this heartbeat round, or 0. */
  #successor: NodeId = 0;
  /** The time of the next tick, as of the last step. */
  #tickAtMs = Infinity;
  /** Whether the next step ticks along with other groups, if this one has use for a tick. */
  #mayTickEarly = false;
  /** The group's entry in the layout, while it waits for the log to record an installed state. */
  #postponedAssignment: GroupLayout | undefined;

  // Collected during a step.
  #inputs: Input<T>[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #events: ReplicaEvent[] = [];

  constructor(protocol: LogProtocol<T>, given: ReplicaSeat) {
    const seat = logSeatOf(given);
    const { group, settings, metrics, stateStorage, changes } = seat;
    this.#seat = seat;
    this.#protocol = protocol;
    this.#codec = protocol.codec;
    const machine = seat.createMachine(group, stateStorage, changes);
    this.#state = new GroupState(group, stateStorage, machine, { settings, metrics, changes });
    this.#isLearner = seat.isLearner;
    const { log, stamp, writeOf } = openLog(protocol, seat, this.#state);
    this.#log = log;
    this.#writeOf = writeOf;
    this.cuts = new Cuts(seat, this.#state, log);
    this.#time = new TickSchedule(seat, this.#log, this.#state, this.cuts, stamp);
    this.credit = this.#time.credit;
    this.#proposals = new Proposals(settings.limits, seat.limits, metrics, this.#arena, this.#time.expiryPacer);
    this.batchedApply = new BatchedApply(this.#log, () => this.#hasWaiters() || this.#time.hasImminentDeadline);
    this.#heartbeats = new PeerHeartbeats(this.#codec);
    this.#rounds = new RedundantRounds(settings.timings, {
      isSteady: () => this.#isSteady(),
      isIdle: () => this.#isSteady() && this.#log.isSettled === true,
      decidedIndex: () => this.#log.decidedIndex,
      hasSameVote: (from, body) => this.#heartbeats.hasSameVote(from, body),
    });
    const sink: ReplySink = { served: () => this.#served(), reply: (ticket, reply) => this.#reply(ticket, reply) };
    this.decisions = new DecisionGate(seat, this.#log, this.#state, this.#time, this.#proposals, sink);
    this.#applier = new Applier(seat, this.#log, this.#state, this.#proposals, sink, this.cuts);
    this.#reads = new ReadQueue(seat, this.#state, sink, this.#time.estimate, this.credit);
    this.directReader = new DirectReader(seat, this.#state, this.#time);
    this.#coldWrites = new ColdWrites(seat, this.#state, (ticket, command) => this.#queueWrite(ticket, command));
    const parts = { state: this.#state, log: this.#log, codec: this.#codec, time: this.#time, cuts: this.cuts };
    this.applied = new AppliedView(seat, { ...parts, applier: this.#applier, coldWrites: this.#coldWrites });
    this.log = logViewOf(this.#log);
    // The node may have crashed after installing a snapshot and before the log recorded it.
    if (this.#state.installedProof !== undefined) mark('installed-record-at-start');
    this.#reportInstalledSnapshot();
  }

  get serves(): boolean {
    return this.#log.leading && this.#successor === 0;
  }

  get leader(): NodeId {
    if (this.#successor !== 0) return this.#successor;
    if (this.#isCandidate()) return this.#seat.self;
    const { leading, seesLeader, term } = this.#log;
    return seesLeader && (leading || term.node !== this.#seat.self) ? term.node : 0;
  }

  #isCandidate(): boolean {
    return this.#electionRoundsLeft > 0;
  }

  /** Whether requests wait for the end of an election, or for the next configuration. */
  #isParking(): boolean {
    return this.#isCandidate() || (this.#log.reconfiguration?.isSealed === true && this.#log.hasQuorum);
  }

  get isVoter(): boolean {
    const chain = this.#log.reconfiguration;
    return chain === undefined || (!chain.isOutdated && chain.configuration.members.includes(this.#seat.self));
  }

  /** A recovery appends to the log, which must first have reached the state that a child starts with. */
  assign(layout: GroupLayout): void {
    this.#rounds.endIdlePeriod();
    const chain = this.#log.reconfiguration;
    const isLogBehind = layout.recovery !== undefined && this.#log.decidedIndex < this.#state.applied.index;
    this.#postponedAssignment = isLogBehind ? layout : undefined;
    if (chain === undefined || isLogBehind) return;
    assign(chain, this.#seat.self, layout, this.#log.logLength === 0 ? this.cuts.layoutCounts : undefined);
  }

  get healthy(): boolean {
    return this.leader !== 0 && !this.#isLearner;
  }

  get term(): Term {
    return this.#log.term;
  }

  /** A learner or an outdated replica sends no heartbeat, so no quorum counts it. */
  heartbeat(): Uint8Array | undefined {
    if (this.#isLearner || this.#log.reconfiguration?.isOutdated === true) return undefined;
    return encodeAll((writer) => this.#codec.writeHeartbeat(writer, this.#log.heartbeat()));
  }

  /** The leader's decided index and this replica's applied index; undefined unless the answers show the former. */
  position(answers: ReadonlyMap<NodeId, Uint8Array>): LogPosition | undefined {
    if (!this.healthy) return undefined;
    let leaderIndex: number | undefined = this.#log.decidedIndex;
    if (!this.#log.leading && this.#protocol.leaderIndexIn !== undefined) {
      const body = answers.get(this.leader);
      const heartbeat = body && this.#heartbeats.peek(this.leader, body);
      leaderIndex = heartbeat === undefined ? undefined : this.#protocol.leaderIndexIn(heartbeat, this.#log);
    }
    return leaderIndex === undefined ? undefined : { leaderIndex, appliedIndex: this.#state.applied.index };
  }

  describe(): LogFields {
    return {
      leader: this.leader,
      ballot: this.#log.term.number,
      leading: this.serves,
      decidedIndex: this.#log.decidedIndex,
      appliedIndex: this.#state.applied.index,
      logLength: this.#log.logLength,
      compactedIndex: this.#log.compactedIndex,
      revision: this.applied.revision,
      sessions: this.#state.sessions.size,
      pendingBytes: this.#proposals.pendingBytes,
      ...this.applied.describe(),
      ...(this.credit.uncreditedMs > 0 && { uncreditedMs: this.credit.uncreditedMs }),
      ...(this.#isLearner && { learner: true }),
    };
  }

  // ---- One step ----

  /**
   * The order of the phases matters for these reasons:
   *
   * 1. The clock counts the outage since the last step before a proposal reads it, or a received entry restarts it.
   * 2. The inputs precede the proposals, so that the requests of a turn share entries and one read index.
   * 3. A batch of reads closes before the log steps. Its read index is thus taken after each of its reads arrived,
   *    which makes them linearizable.
   * 4. The log's outcomes precede the apply, so that a read that was just confirmed keeps it from being postponed.
   * 5. The apply precedes the answers. A read that the applied state cannot answer yet asks for no further step.
   * 6. The effects are taken once every reply and event exists.
   *
   * The methods of the phases give the orders within them.
   */
  step(inputs: readonly ReplicaInput[], nowMs: number, share = 1): ReplicaEffects {
    this.#time.onTurn(nowMs);
    this.#takeInputs(inputs, nowMs);
    if (!this.#isParking()) this.#propose(nowMs);
    const effects = this.#stepLog(nowMs);
    const isDeferred = !this.#isApplying() && this.batchedApply.defersApply(inputs, this.#state.applied.index);
    if (!isDeferred) this.#apply(nowMs, share);
    this.#answer(nowMs);
    return this.#endStep(inputs, effects, nowMs);
  }

  /**
   * Delayed messages precede new ones, which keeps the leader's order. Resumed writes may come at any point, because
   * `ColdWrites` keeps the order of each session.
   */
  #takeInputs(inputs: readonly ReplicaInput[], nowMs: number): void {
    if (this.#coldWrites.isActive) this.#coldWrites.resume();
    if (this.#canReleaseMessages(nowMs))
      for (const { from, body } of this.#delayedMessages.takeAll()) this.#onMessage(from, body);
    for (const input of inputs) if (!this.#delays(input, nowMs)) this.#onInput(input);
  }

  /**
   * The events follow the clock's restart, which would clear the `isUnshared` that a reconfiguration sets. They also
   * follow the outcomes of proposals, so that a loss of leadership fails the proposals of this step too. The outcomes
   * of reads may come at any point: that changes only the leader that a refusal names.
   */
  #stepLog(nowMs: number): Effects<T> {
    const effects = checkedStep(this.#log, this.#inputs, this.#state);
    this.#inputs = [];
    this.#time.onEffects(effects, nowMs);
    this.#onProposalOutcomes(effects);
    for (const event of effects.events) this.#onEvent(event);
    this.#onReadOutcomes(effects);
    return effects;
  }

  /** Reads use the estimate of log time, so its update precedes them. Renewals may come at any point. */
  #answer(nowMs: number): void {
    if (this.decisions.isActive) this.decisions.answerRenewals();
    this.#time.onStepEnd(this.leader, nowMs);
    this.#reads.serve();
  }

  /**
   * Prepares the next step. The order is free, except that `RedundantRounds` needs the effects. `BatchedApply` must
   * note its role no earlier than this phase: the role depends on who still waits, and `defersApply` reads the old
   * one.
   */
  #endStep(inputs: readonly ReplicaInput[], effects: Effects<T>, nowMs: number): ReplicaEffects {
    this.#mayTickEarly = false;
    const { installedProof, applied } = this.#state;
    if (installedProof !== undefined && this.#log.applicableIndex >= applied.index) this.#state.noteInstalled();
    const taken = this.#takeEffects(effects, nowMs);
    if (this.#postponedAssignment !== undefined) this.#resumeAssignment(this.#postponedAssignment);
    this.batchedApply.onStepEnd();
    this.#rounds.onStep(inputs, taken, nowMs);
    return taken;
  }

  #resumeAssignment(layout: GroupLayout): void {
    this.assign(layout);
    if (this.#postponedAssignment === undefined) this.#seat.wake();
  }

  /** Whether the applier has stopped short of the last decided entry. */
  #isApplying(): boolean {
    return this.#applier.isBehind || this.#applier.isWaiting;
  }

  /**
   * Whether reads or flushes cannot keep up. The margin lets a follower with a healthy disk take whatever its leader
   * admits.
   */
  #isLagging(nowMs: number): boolean {
    const { unflushedBytesMax, flushBytesPerNode } = this.#seat.settings.limits;
    const isFlushBehind = this.applied.unflushedBytes > unflushedBytesMax + flushBytesPerNode;
    return this.#applier.isLagging(nowMs) || isFlushBehind || this.#seat.isDiskBehind();
  }

  #canReleaseMessages(nowMs: number): boolean {
    return !this.#delayedMessages.isEmpty && !this.#isLagging(nowMs);
  }

  #delays(input: ReplicaInput, nowMs: number): boolean {
    if (input.type !== 'message' || input.from !== this.leader || !this.#isLagging(nowMs)) return false;
    this.#delayedMessages.add(input, this.#seat.limits);
    return true;
  }

  #apply(nowMs: number, share: number): void {
    const { group, workBudget } = this.#seat;
    const { applied, totalWorkBytes } = this.#state;
    const mayWait = !this.#proposals.isAwaited && !this.#reads.isWaiting && !this.#isApplying();
    if (mayWait && workBudget.postpones(group, this.#log.applicableIndex - applied.index)) return;
    if (!this.#applier.apply(nowMs, share)) return;
    this.batchedApply.onApplied();
    this.#events.push({ type: 'applied' });
    const workBytes = this.#state.totalWorkBytes - totalWorkBytes;
    if (workBytes === 0) return;
    const durationMs = workBytes * this.#applier.msPerByte;
    workBudget.charge(workBytes, durationMs);
    this.#time.onWork(durationMs);
  }

  canSkip(round: Extract<ReplicaInput, { type: 'heartbeat-round' }>, nowMs: number): boolean {
    const skips = this.#rounds.trySkip(round, nowMs);
    if (skips) this.#time.onSkippedRound(this.leader, nowMs);
    return skips;
  }

  staysIdle(nowMs: number): boolean {
    const isIdle = this.#rounds.isIdleAt(nowMs);
    if (isIdle) this.#time.onSkippedRound(this.leader, nowMs);
    return isIdle;
  }

  #isSteady(): boolean {
    if (this.cuts.isWaiting) return false;
    const countsRounds = this.#reads.hasLocalReaders || this.#reads.needsTick || this.credit.countsRounds;
    return !this.#isCandidate() && this.#successor === 0 && !countsRounds && this.#log.isSteady === true;
  }

  /** Whether a reader, a watch, a split or a proposal from before a leadership transfer waits for this follower. */
  #hasWaiters(): boolean {
    const isRead = this.#reads.hasLocalReaders || this.#reads.isWaiting;
    return isRead || this.#proposals.pendingBytes > 0 || this.#seat.isObserved() || this.cuts.isDue;
  }

  /**
   * Whether a request, a watch or a change of members waits for another node to decide entries of this log. A leader
   * that batches may hold back the entries that a read waits for, and new entries may arrive already decided.
   */
  awaitsDecision(hasNewEntries: boolean): boolean {
    const log = this.#log;
    const hasUndecided = log.decidedIndex < log.logLength;
    if (log.leading || !(hasUndecided || hasNewEntries || this.#reads.awaitsRevision)) return false;
    const awaits = log.isFollowing === true ? this.#hasWaiters() : hasUndecided;
    if (!awaits) return false;
    const { leader } = this;
    return leader !== 0 && leader !== this.#seat.self;
  }

  /** Whether reads are queued, and do not wait for a credit. Without a quorum the log refuses them. */
  #hasReadsToConfirm(): boolean {
    return this.#reads.hasQueued && !(this.credit.delaysReads && this.#log.hasQuorum);
  }

  /** The same for writes. They need not wait until the credit is applied, because their entry carries it. */
  #hasWritesToPropose(): boolean {
    return this.#proposals.hasQueued && !(this.credit.isPolling && this.#log.hasQuorum);
  }

  /**
   * Hands the queued reads and writes to the log. A log that cannot serve them yet gets them before the other inputs,
   * and refuses them. Those inputs might otherwise let it serve them without the credit.
   */
  #propose(nowMs: number): void {
    const others = this.#log.hasQuorum || !this.#seat.countsDowntime ? none : this.#inputs.splice(0);
    if (this.#hasReadsToConfirm())
      this.#inputs.push({ type: 'read', ticket: this.#reads.closeBatch(this.#time.readHorizon(nowMs)) });
    this.#proposeEntries(nowMs);
    for (const input of others) this.#inputs.push(input);
  }

  #proposeEntries(nowMs: number): void {
    // A cut has an entry of its own. The queued writes follow in the next step.
    const cut = this.#cutToPropose();
    const hasQueued = cut === undefined && this.#hasWritesToPropose();
    if (cut !== undefined) this.cuts.awaitEntries(this.#log.logLength + 1);
    else if (!hasQueued && !this.#shouldTick(nowMs)) return;
    const passed = this.#time.passed(nowMs);
    const header = this.#time.header(passed);
    const proposals = hasQueued
      ? this.#proposals.propose(passed, nowMs, this.#state.applied.revision, header)
      : [this.#proposals.tick(passed, nowMs, header, cut)];
    for (const { ticket, payload } of proposals) {
      this.#inputs.push({ type: 'propose', ticket, entry: { kind: 'command', payload } });
    }
  }

  #cutToPropose(): CutCommand | undefined {
    const mayPropose = this.cuts.isDue && this.serves && this.#log.hasQuorum && !this.credit.isPolling;
    return mayPropose ? this.cuts.proposal() : undefined;
  }

  /** Wakes a follower to apply the entries that it has left for later (batched-apply.ts). */
  applyNow(): void {
    if (this.#log.applicableIndex <= this.#state.applied.index) return;
    this.batchedApply.endApplyDeferral();
    this.#seat.wake();
  }

  /** Whether a watch or a local reader follows the applied state. */
  get isObserved(): boolean {
    return this.#seat.isObserved() || this.#reads.hasLocalReaders;
  }

  /** Whether the group ticks every few seconds. */
  get hasNearDeadline(): boolean {
    return this.#time.hasNearDeadline;
  }

  tickNeed(nowMs: number): TickNeed {
    return this.#time.tickNeed(nowMs);
  }

  /** Has a leader propose a tick in this turn, if it has use for one. */
  tickEarly(): void {
    this.#mayTickEarly = true;
    this.#seat.wake();
  }

  #shouldTick(nowMs: number): boolean {
    if (this.#mayTickEarly && this.tickNeed(nowMs) !== 'none') return this.#tickInMs(nowMs) < Infinity;
    return nowMs >= this.#tickAtMs && this.#tickInMs(nowMs) <= 0;
  }

  /**
   * Only a leader that has applied its whole log knows what is due. That also keeps a second tick from following an
   * undecided one.
   */
  #tickInMs(nowMs: number): number {
    const { applied, isBeingReplaced } = this.#state;
    const mayTick = this.serves && this.#log.hasQuorum && !this.#isParking() && !isBeingReplaced;
    if (!mayTick || this.credit.isPolling || applied.index < this.#log.logLength) return Infinity;
    return this.#reads.needsTick ? 0 : this.#time.tickInMs(nowMs);
  }

  #onEvent(event: LogEvent): void {
    this.#events.push(event);
    switch (event.type) {
      case 'standing':
        this.#electionRoundsLeft = this.#seat.settings.timings.roundsToLead;
        this.#abortPending(LEADER_CHANGED);
        return;
      case 'leading':
        this.#electionRoundsLeft = 0;
        this.directReader.onElected(this.#log.logLength);
        this.cuts.awaitEntries(this.#log.logLength);
        return;
      case 'leader-changed':
        if (event.term.node !== this.#seat.self) this.#electionRoundsLeft = 0;
        return;
      case 'leader-transferred':
        this.#successor = event.to;
        return;
      case 'learner-done':
        this.#isLearner = false;
        return;
      case 'stepped-down':
        // After a transfer the successor holds every pending proposal, and will decide it.
        if (this.#successor === 0) this.#abortPending(LEADER_CHANGED);
        this.#coldWrites.releaseAll();
        return;
      case 'reconfigured':
        this.#time.clock.isUnshared = true;
        this.#electionRoundsLeft = 0;
        this.#successor = 0;
        this.#abortPending(LEADER_CHANGED);
        return;
      case 'quorum-lost':
        this.#abortPending('the leader lost its quorum');
        return;
      default:
        return;
    }
  }

  /** Times out an election or a leadership transfer that has not completed. */
  #onRoundEnd(): void {
    if (this.#electionRoundsLeft > 0) this.#electionRoundsLeft -= 1;
    this.#successor = 0;
    if (!this.#log.leading) this.#abortPending(LEADER_CHANGED);
  }

  #onInput(input: ReplicaInput): void {
    switch (input.type) {
      case 'request':
        this.#seat.workBudget.onRequest();
        this.#onRequest(input.ticket, input.request);
        return;
      case 'message':
        this.#onMessage(input.from, input.body);
        return;
      case 'persisted':
        this.#inputs.push({ type: 'persisted', receipt: input.receipt });
        return;
      case 'heartbeat-round': {
        const replies = new Map<NodeId, T['heartbeat']>();
        for (const [from, body] of input.answers) {
          this.#tryDecode(from, () => replies.set(from, this.#heartbeats.read(from, body)));
        }
        const { stalled, delayed, unwanted } = input;
        this.#inputs.push({ type: 'heartbeat-round', replies, stalled, delayed, unwanted });
        this.#onRoundEnd();
        this.#reads.onHeartbeatRound();
        this.credit.onHeartbeatRound();
        this.#time.reconsiderHistory();
        return;
      }
      case 'transfer-leader':
        this.#inputs.push(input);
        return;
      case 'heartbeat-news':
        this.#tryDecode(input.from, () => {
          const heartbeat = this.#heartbeats.read(input.from, input.body);
          this.#inputs.push({ type: 'heartbeat-news', from: input.from, heartbeat });
        });
        return;
      case 'flushed':
        this.#time.reconsiderHistory();
        if (this.#state.awaitsReload && !this.#state.hasUnflushed) this.#reloadAfterCut();
        this.#compact(input.retainFrom, input.dropsBelow ?? 0);
        return;
      case 'snapshot-installed':
        this.#reloadAfterSnapshot();
        return;
    }
  }

  #reloadAfterCut(): void {
    this.#state.reload();
    this.#events.push({ type: 'split' });
  }

  #reloadAfterSnapshot(): void {
    const splitsBefore = this.#state.splits;
    this.#state.reload();
    this.#time.onSnapshot(this.#seat.clock.monotonicMs());
    this.#reportInstalledSnapshot();
    if (this.#state.splits > splitsBefore) this.#events.push({ type: 'split' });
  }

  #onRequest(ticket: number, request: GroupRequest): void {
    const operations = operationsIn(request);
    switch (request.type) {
      case 'revision':
        if (request.atLeast <= this.#state.applied.revision) this.#reads.addLinearizable(ticket, operations);
        else this.#queueWrite(ticket, { type: 'advance', after: request.atLeast });
        return;
      case 'read':
        this.#reads.addLinearizable(ticket, operations);
        return;
      case 'local-read':
        this.#reads.addLocal(ticket, operations, request.floor ?? 0);
        return;
      case 'open-session':
        this.#queueWrite(ticket, request);
        return;
      case 'execute': {
        const mayWait = this.#coldWrites.isActive || (this.#log.leading && this.#seat.stateStorage.isSlow === true);
        if (!mayWait) this.#queueWrite(ticket, request);
        else if (!this.#coldWrites.take(ticket, request)) this.#refuseAsBusy(ticket, 'commands that wait for the disk');
      }
    }
  }

  #onMessage(from: NodeId, body: Uint8Array): void {
    this.#tryDecode(from, () => {
      const message = decodeAll(body, this.#codec.readMessage, 0, this.#arena);
      for (const { kind, payload } of this.#codec.entriesIn(message))
        if (kind === 'command') checkEntry(this.#seat.group, payload);
      this.#inputs.push({ type: 'message', from, message });
    });
  }

  /** Runs `decode`. A malformed message is dropped and reported as an event. */
  #tryDecode(from: NodeId, decode: () => void): void {
    try {
      decode();
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#events.push({ type: 'bad-message', from, reason: error.message });
    }
  }

  #queueWrite(ticket: number, command: LoggedCommand): void {
    if (!this.#isFlushKeepingUp()) return this.#refuseAsBusy(ticket, 'unflushed changes');
    const { decisions } = this;
    const isQueued = decisions.isActive ? decisions.queue(ticket, command) : this.#proposals.take(ticket, command);
    if (!isQueued) this.#refuseAsBusy(ticket, 'undecided commands');
  }

  #isFlushKeepingUp(): boolean {
    const { limits } = this.#seat.settings;
    const { unflushedBytes } = this.#state.machine;
    if (unflushedBytes <= unflushedBytesMaxInSplit(limits)) return true;
    return unflushedBytes <= limits.unflushedBytesMax && !this.#seat.isPreparingSplit();
  }

  #refuseAsBusy(ticket: number, what: string): void {
    mark('busy');
    this.#reply(ticket, refusal('busy', `group ${this.#seat.group} has too many ${what}; retry later`));
  }

  /** Tells the log of an installed snapshot, right after the installation or after a restart. */
  #reportInstalledSnapshot(): void {
    const bytes = this.#state.installedProof;
    if (bytes === undefined) return;
    const proof = decodeAll(bytes, (reader) => this.#codec.readProof(reader));
    this.#inputs.push({ type: 'snapshot-installed', index: this.#state.applied.index, proof });
  }

  /** Compacts the log after a flush of the applied state. */
  #compact(retainFrom: number, dropsBelow: number): void {
    const { durableIndex } = this.#state;
    let index = compactionIndex(this.#log, durableIndex, retainFrom, this.#seat.limits);
    if ((index ?? this.#log.compactedIndex) < dropsBelow && dropsBelow <= Math.min(durableIndex, retainFrom))
      index = dropsBelow;
    if (index === undefined) return;
    if (this.#log.compactedIndex <= retainFrom && retainFrom < index) this.#events.push({ type: 'retention-exceeded' });
    this.#inputs.push({ type: 'compact', index });
  }

  #onProposalOutcomes(effects: Effects<T>): void {
    for (const outcome of effects.proposals) {
      if ('index' in outcome) this.#proposals.ordered(outcome.ticket, outcome.index);
      else {
        this.#replyAll(this.#proposals.refused(outcome.ticket), refusalOfLog(outcome.refusal, this.#seat, this.leader));
        // The proposal may have been a cut, whose position then stays empty.
        this.cuts.awaitEntries(this.#log.logLength);
      }
    }
  }

  #onReadOutcomes(effects: Effects<T>): void {
    for (const outcome of effects.reads) {
      if ('index' in outcome) this.#reads.confirm(outcome.ticket, outcome.index);
      else this.#reads.refuse(outcome.ticket, refusalOfLog(outcome.refusal, this.#seat, this.leader));
    }
  }

  /** Fails the undecided proposals at once: another node may lead soon, and sessions make a retry safe. */
  #abortPending(why: string): void {
    const tickets = this.#proposals.giveUp();
    if (tickets.length === 0) return;
    mark('pending-given-up');
    const unknown = refusal('outcome-unknown', `group ${this.#seat.group}: ${why} while the command was in flight`);
    this.#replyAll(tickets, unknown);
  }

  #served(): Served {
    return { node: this.#seat.self, ballot: this.#log.term.number, revision: this.#state.applied.revision };
  }

  #reply(ticket: number, reply: GroupReply): void {
    if (ticket !== NO_TICKET) this.#outcomes.push({ ticket, reply });
  }

  #replyAll(tickets: readonly number[], reply: GroupReply): void {
    for (const ticket of tickets) this.#reply(ticket, reply);
  }

  #takeEffects(effects: Effects<T>, nowMs: number): ReplicaEffects {
    // Most steps have neither, and a new list in this long-lived object is work for the garbage collector.
    const outcomes = this.#outcomes.length === 0 ? none : this.#outcomes.splice(0);
    const events = this.#events.length === 0 ? none : this.#events.splice(0);
    const hasWork = this.#hasWritesToPropose() || this.#hasReadsToConfirm() || this.#cutToPropose() !== undefined;
    const canPropose = hasWork && !this.#isParking();
    const isAtSeal = this.#log.reconfiguration?.onApplied(this.#state.applied.index) === true;
    const canRelease = this.#canReleaseMessages(nowMs);
    const again = canPropose || canRelease || isAtSeal || this.#applier.isBehind || this.#reads.isBehind;
    const persist = effects.persist && {
      write: this.#writeOf(effects.persist, this.credit.takeStamp(nowMs)),
      receipt: effects.persist.receipt,
    };
    const { send, sendAfterPersist } = effects;
    this.#tickAtMs = nowMs + this.#tickInMs(nowMs);
    return { persist, send, sendAfterPersist, outcomes, events, again, wakeAtMs: this.#tickAtMs };
  }

  writeMessage(writer: Writer, message: unknown): void {
    this.#codec.writeMessage(writer, message);
  }

  /** The purpose of the outgoing message at this offset, which decides how long its frame may wait. */
  purposeAt(bytes: Uint8Array, start: number): MessagePurpose {
    return this.#codec.readPurpose?.(new Reader(bytes, start)) ?? 'other';
  }
}

/**
 * The lower limit on a group's unflushed changes while a split is prepared. Writes that reach the limit wait for a
 * whole flush and its debt (copy-pace.ts), and the cut waits for up to two flushes, so flushes must stay small. A flush
 * is due below the limit.
 */
function unflushedBytesMaxInSplit({ unflushedBytesMax, flushBytes }: Limits): number {
  return Math.max(unflushedBytesMax / 4, Math.min(unflushedBytesMax, 4 * flushBytes));
}
