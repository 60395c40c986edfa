/**
 * A node's replica of one group, for any protocol. It collects requests with their waiters, peer messages and write
 * receipts, and passes them to the protocol in one step per turn.
 *
 * State: the inputs since the last step, and the waiter of each ticket. Invariant: each request is answered once, at
 * the latest when the replica is closed.
 */
import type {
  GroupId,
  GroupLayout,
  GroupReply,
  GroupRequest,
  Layout,
  LogFields,
  NodeId,
  Version,
  Writer,
} from '@kvorum/common';
import { hostsOf, isRead, NumberMap, operationsIn } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { LogTypes, Term } from '@kvorum/consensus';
import { IntentWaits } from './contention/intent-waits.ts';
import { Reservations } from './contention/reservations.ts';
import { noAnswer } from '../messages/replies.ts';
import type { TimeMessage } from '../messages/time-protocol.ts';
import type { LogState } from './applied-view.ts';
import { AppliedView } from './applied-view.ts';
import type { DecisionGate } from './decision-gate.ts';
import { LogReplica } from './log-replica.ts';
import { logSeatOf } from './log-seat.ts';
import type { DecisionLookUp, DirectAnswer } from './reads/direct-reader.ts';
import type {
  AppliedState,
  LogPosition,
  LogView,
  Replica,
  ReplicaEffects,
  ReplicaEvent,
  ReplicaInput,
  ReplicaSeat,
  ReplicationProtocol,
} from './replication-protocol.ts';
import type { ClockReading } from '../storage/time-stamp.ts';
import type { Waiter } from '../messages/waiter.ts';
import type { Cuts } from './cuts.ts';
import type { TickNeed } from './ticks/ticker.ts';

export type { Waiter };

/** What a replica needs from its node. */
export interface ReplicaHost {
  /** The replica has something to do at the end of this turn. */
  wake(group: GroupId): void;
  onEvent(group: GroupId, event: ReplicaEvent): void;
  /** The replica's heartbeat or its hosts may change. @internal */
  onChange?(): void;
}

interface Waiting {
  readonly waiter: Waiter;
  readonly request: GroupRequest;
  /** Whether `IntentWaits` is running the request again. The waiter then belongs to that wait. */
  readonly isRerun: boolean;
}

export class GroupReplica {
  readonly group: GroupId;
  /** The members in the layout, in order of preference as leader. */
  members: readonly NodeId[];
  /** The members, and the newcomers of a move. */
  hosts: readonly NodeId[];
  readonly protocol: ReplicationProtocol;
  /** `applied`, if it is that of a log replica. @internal */
  readonly logState: LogState | undefined;
  /** The requests that wait for intents; undefined with a custom state machine. @internal */
  readonly intentWaits: IntentWaits | undefined;
  /** The reserved keys and the writes that wait for them; undefined with a custom state machine. @internal */
  readonly reservations: Reservations | undefined;
  /** Undefined unless the replica has a log. @internal */
  readonly cuts: Cuts | undefined;
  readonly #replica: Replica;
  /** The same replica if it is a log replica. Any other gets a step for every round, and cannot be paused. */
  readonly #logReplica: LogReplica<LogTypes> | undefined;
  readonly #host: ReplicaHost;
  /** The heartbeat as of the last step, cached for all peers that ask before the next. */
  #heartbeat: Uint8Array | undefined;
  #inputs: ReplicaInput[] = [];
  #waiting = new NumberMap<Waiting>();
  #lastTicket = 0;
  /** The number of operations submitted since `takeOperations`. */
  #operations = 0;

  /** Throws CorruptRecord or UnknownFormat when what is on disk cannot be used. */
  constructor(protocol: ReplicationProtocol, seat: Omit<ReplicaSeat, 'awaited'>, host: ReplicaHost) {
    this.group = seat.group;
    this.members = seat.members;
    this.hosts = seat.members;
    this.protocol = protocol;
    this.#host = host;
    const fullSeat = extended(seat, {
      wake: () => host.wake(seat.group),
      awaited: (ticket: number) => this.#awaited(ticket),
      budgetOf: (ticket: number) => this.#waiting.get(ticket)?.waiter.budget,
    });
    this.#replica = protocol.open(fullSeat);
    const { applied } = this.#replica;
    this.#logReplica = this.#replica instanceof LogReplica ? (this.#replica as LogReplica<LogTypes>) : undefined;
    this.cuts = this.#logReplica?.cuts;
    this.logState = applied instanceof AppliedView ? applied : undefined;
    const coordination = this.logState?.coordination;
    const run = (request: GroupRequest, waiter: Waiter): void => this.#start({ request, waiter, isRerun: true });
    this.intentWaits = coordination && new IntentWaits(coordination, seat, run);
    this.reservations =
      coordination &&
      new Reservations(coordination, logSeatOf(fullSeat), {
        inFlight: () => [
          ...this.#waiting.values().map(({ request }) => request),
          ...(this.intentWaits?.requests ?? []),
        ],
        served: () => ({ node: seat.self, ballot: this.term.number, revision: this.logState?.revision ?? 0 }),
        wake: () => host.wake(seat.group),
      });
    // The recovered state may need a step.
    host.wake(this.group);
  }

  /** Whether this replica serves requests itself, as a leader does. */
  get serves(): boolean {
    return this.#replica.serves;
  }

  /** The live leader that this replica sees, which may be itself; 0 if there is none. */
  get leader(): NodeId {
    return this.#replica.leader;
  }

  get isVoter(): boolean {
    return this.#replica.isVoter ?? true;
  }

  /** The number of splits that the applied state has passed. @internal */
  get splits(): number {
    return this.logState?.splits ?? 0;
  }

  get healthy(): boolean {
    return this.#replica.healthy;
  }

  get term(): Term {
    return this.#replica.term;
  }

  get applied(): AppliedState | undefined {
    return this.#replica.applied;
  }

  get log(): LogView | undefined {
    return this.#replica.log;
  }

  /** The revision up to which intents and commit records are stale (see intent-waits.ts); 0 if none is. @internal */
  get staleUpTo(): Version {
    return this.intentWaits?.staleUpTo ?? 0;
  }

  heartbeat(): Uint8Array | undefined {
    return (this.#heartbeat ??= this.#replica.heartbeat());
  }

  #forgetHeartbeat(): void {
    this.#heartbeat = undefined;
    this.#host.onChange?.();
  }

  /**
   * The leader's decided index and this replica's applied index; undefined unless the round's answers show the former.
   *
   * @internal
   */
  position(answers: ReadonlyMap<NodeId, Uint8Array>): LogPosition | undefined {
    return this.#logReplica?.position(answers);
  }

  describe(): LogFields {
    return this.#replica.describe();
  }

  /** Adopts the group's entry in a durable layout, and the splits of that `cluster`. */
  assign(layout: GroupLayout, cluster?: Layout): void {
    if (cluster !== undefined) this.cuts?.onDurableLayout(cluster);
    this.members = layout.members;
    this.hosts = hostsOf(layout);
    this.#replica.assign?.(layout);
    this.#forgetHeartbeat();
    this.#host.wake(this.group);
  }

  /** Undefined unless the replica has a log. @internal */
  get decisions(): DecisionGate | undefined {
    return this.#logReplica?.decisions;
  }

  /** Whether this replica leads, and has no request in progress, no reservation and no watch. @internal */
  get leadsIdly(): boolean {
    if (!this.serves || this.#logReplica?.isObserved !== false) return false;
    return this.#waiting.size === 0 && this.intentWaits?.isEmpty === true && this.reservations?.isEmpty === true;
  }

  /** See direct-reader.ts. The replica must lead. @internal */
  readDirectly(key: Uint8Array, decisionOf: DecisionLookUp): DirectAnswer | undefined {
    return this.#logReplica?.directReader.read(key, decisionOf);
  }

  /** Whether this replica needs another node's decisions as soon as they are made. @internal */
  awaitsDecision(hasNewEntries: boolean): boolean {
    return this.#logReplica?.awaitsDecision(hasNewEntries) === true;
  }

  /** Whether the group ticks every few seconds. @internal */
  get hasNearDeadline(): boolean {
    return this.#logReplica?.hasNearDeadline === true;
  }

  /** @internal */
  tickNeed(nowMs: number): TickNeed {
    return this.#logReplica?.tickNeed(nowMs) ?? 'none';
  }

  /** Has a leader propose a tick in this turn, if it has use for one. @internal */
  tickEarly(): void {
    if (this.#logReplica === undefined) return;
    this.#logReplica.mayTickEarly = true;
    this.#host.wake(this.group);
  }

  /** Whether a follower has left a full batch of entries for later (batched-apply.ts). @internal */
  get isApplyDue(): boolean {
    return this.#logReplica?.batchedApply.isBatchFull === true;
  }

  /** Wakes a follower to apply the entries that it has left for later (batched-apply.ts). @internal */
  applyNow(): void {
    if (this.#logReplica?.endApplyDeferral() === true) this.#host.wake(this.group);
  }

  /** Returns the number of operations submitted since the last call. */
  takeOperations(): number {
    const operations = this.#operations;
    this.#operations = 0;
    return operations;
  }

  /** Queues a request for the next step. A write must have passed admission. */
  submit(request: GroupRequest, waiter: Waiter): void {
    this.#operations += operationsIn(request);
    this.#start({ request, waiter, isRerun: false });
  }

  #start(waiting: Waiting): void {
    this.#lastTicket += 1;
    const ticket = this.#lastTicket;
    this.#waiting.set(ticket, waiting);
    this.input({ type: 'request', ticket, request: waiting.request });
  }

  /** Queues the input for the step at the end of this turn. */
  input(input: ReplicaInput): void {
    this.#inputs.push(input);
    this.#host.wake(this.group);
  }

  /** See downtime-credit.ts. @internal */
  onTimeMessage(from: NodeId, message: TimeMessage): void {
    this.#logReplica?.credit.onMessage(from, message);
    this.#host.wake(this.group);
  }

  /** See rule 5 of member-clock.ts. @internal */
  readClock(): ClockReading | undefined {
    return this.#logReplica?.credit.readClock();
  }

  /** Steps the replica, unless the round is redundant. @internal */
  onHeartbeatRound(
    answers: ReadonlyMap<NodeId, Uint8Array>,
    stalled: boolean,
    nowMs: number,
    delayed?: ReadonlySet<NodeId>,
    unwanted?: NodeId,
  ): void {
    this.intentWaits?.onHeartbeatRound(this.logState?.revision ?? 0);
    const round = { type: 'heartbeat-round', answers, stalled, delayed, unwanted } as const;
    if (this.#inputs.length > 0 || this.#logReplica?.canSkip(round, nowMs) !== true) this.input(round);
  }

  /** Whether a repetition of the last round would change nothing. If so, this call replaces that round. @internal */
  staysIdle(nowMs: number): boolean {
    return (
      this.#inputs.length === 0 &&
      this.intentWaits?.countsRounds !== true &&
      this.#logReplica?.staysIdle(nowMs) === true
    );
  }

  /** Steps the protocol once with all queued inputs, and answers the finished requests. `nowMs` is monotonic time. */
  turn(nowMs: number, share = 1): ReplicaEffects {
    // The writes that have waited for a commit share its entry.
    if (this.reservations?.isActive === true) this.reservations.advance();
    const inputs = this.#inputs;
    this.#inputs = [];
    this.#forgetHeartbeat();
    const effects = this.#replica.step(inputs, nowMs, share);
    for (const { ticket, reply } of effects.outcomes) {
      const waiting = this.#waiting.get(ticket);
      this.#waiting.delete(ticket);
      if (waiting?.isRerun === false && this.intentWaits !== undefined && beginsWithRefusal(reply))
        this.intentWaits.answer(waiting.request, waiting.waiter, reply);
      else waiting?.waiter.reply(reply);
    }
    if (this.intentWaits?.isActive === true) this.intentWaits.release();
    for (const event of effects.events) {
      if (event.type === 'split') this.reservations?.clear();
      this.#host.onEvent(this.group, event);
    }
    if (effects.again) this.#host.wake(this.group);
    if (this.reservations?.isActive !== true) return effects;
    if (!this.serves) this.reservations.clear();
    return { ...effects, wakeAtMs: Math.min(effects.wakeAtMs ?? Infinity, this.reservations.advance()) };
  }

  /** Encodes a message of this replica. Returns whether it may wait for the next frame to its peer. */
  writeMessage(writer: Writer, message: unknown): boolean {
    const start = writer.length;
    this.#replica.writeMessage(writer, message);
    return this.#logReplica?.purposeAt(writer.memory, start) === 'decision';
  }

  /** Whether the message that was written at this offset only replicates entries. @internal */
  hasEntriesAt(writer: Writer, start: number): boolean {
    return this.#logReplica?.purposeAt(writer.memory, start) === 'entries';
  }

  /** Answers all pending requests with a refusal. The replica takes no further step. */
  close(): void {
    const message = `group ${this.group} is no longer served by this node`;
    this.reservations?.clear();
    this.intentWaits?.close(message);
    for (const { waiter, request } of this.#waiting.values()) {
      waiter.reply(noAnswer(isRead(request), message));
    }
    this.#waiting = new NumberMap();
    this.#inputs = [];
  }

  /** The request of a ticket, if somebody still waits for it. An abandoned read is dropped here, and never executed. */
  #awaited(ticket: number): GroupRequest | undefined {
    const waiting = this.#waiting.get(ticket);
    if (waiting?.waiter.isAbandoned?.() !== true) return waiting?.request;
    this.#waiting.delete(ticket);
    return undefined;
  }
}

/** Only such a reply can tell that an intent has blocked the whole request. */
function beginsWithRefusal(reply: GroupReply): boolean {
  return (reply.type === 'results' ? reply.results[0] : reply)?.type === 'refused';
}
