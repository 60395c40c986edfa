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
} from '@kvorum/common';
import { hostsOf, isRead, NumberMap, operationsIn } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import type { Term } from '@kvorum/consensus';
import { IntentWaits } from './contention/intent-waits.ts';
import { Reservations } from './contention/reservations.ts';
import { noAnswer } from '../messages/replies.ts';
import type { TimeMessage } from '../messages/time-protocol.ts';
import type { LogState } from './applied-view.ts';
import type { HostedReplica } from './hosted-replica.ts';
import { logSeatOf } from './log-seat.ts';
import type {
  LogView,
  Replica,
  ReplicaEffects,
  ReplicaEvent,
  ReplicaInput,
  ReplicaSeat,
  ReplicationProtocol,
} from './replication-protocol.ts';
import type { Waiter } from '../messages/waiter.ts';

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
  readonly applied: LogState;
  readonly log: LogView;
  /** The replica without the empty log and state that an adapter adds. @internal */
  readonly view: Pick<Replica, 'serves' | 'leader' | 'term' | 'log' | 'applied'>;
  /** The requests that wait for intents; undefined with a custom state machine. @internal */
  readonly intentWaits: IntentWaits | undefined;
  /** The reserved keys and the writes that wait for them; undefined with a custom state machine. @internal */
  readonly reservations: Reservations | undefined;
  /** @internal */
  readonly cuts: HostedReplica['cuts'];
  /** @internal */
  readonly decisions: HostedReplica['decisions'];
  /** The protocol's replica. Only this class may step it. @internal */
  readonly core: HostedReplica;
  readonly #host: ReplicaHost;
  /** The heartbeat as of the last step, cached for all peers that ask before the next. */
  #heartbeat: Uint8Array | undefined;
  #inputs: ReplicaInput[] = [];
  #waiting = new NumberMap<Waiting>();
  #lastTicket = 0;
  /** The number of operations submitted since `takeOperations`. */
  #operations = 0;

  /** Throws CorruptRecord or UnknownFormat when what is on disk cannot be used. */
  constructor(protocol: ReplicationProtocol<HostedReplica>, seat: Omit<ReplicaSeat, 'awaited'>, host: ReplicaHost) {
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
    this.core = protocol.open(fullSeat);
    this.applied = this.core.applied;
    this.log = this.core.log;
    this.cuts = this.core.cuts;
    this.decisions = this.core.decisions;
    this.view = this.core.adapted ?? this;
    const { coordination } = this.applied;
    const run = (request: GroupRequest, waiter: Waiter): void => this.#start({ request, waiter, isRerun: true });
    this.intentWaits = coordination && new IntentWaits(coordination, seat, run);
    this.reservations =
      coordination &&
      new Reservations(coordination, logSeatOf(fullSeat), {
        inFlight: () => [
          ...this.#waiting.values().map(({ request }) => request),
          ...(this.intentWaits?.requests ?? []),
        ],
        served: () => ({ node: seat.self, ballot: this.term.number, revision: this.applied.revision }),
        wake: () => host.wake(seat.group),
      });
    // The recovered state may need a step.
    host.wake(this.group);
  }

  /** Whether this replica serves requests itself, as a leader does. */
  get serves(): boolean {
    return this.core.serves;
  }

  /** The live leader that this replica sees, which may be itself; 0 if there is none. */
  get leader(): NodeId {
    return this.core.leader;
  }

  get isVoter(): boolean {
    return this.core.isVoter;
  }

  /** Whether the group's keys are in `applied`. The lab's registers keep theirs elsewhere. @internal */
  get hasState(): boolean {
    return this.view.applied !== undefined;
  }

  get healthy(): boolean {
    return this.core.healthy;
  }

  get term(): Term {
    return this.core.term;
  }

  /** The revision up to which intents and commit records are stale (see intent-waits.ts); 0 if none is. @internal */
  get staleUpTo(): Version {
    return this.intentWaits?.staleUpTo ?? 0;
  }

  heartbeat(): Uint8Array | undefined {
    return (this.#heartbeat ??= this.core.heartbeat());
  }

  #forgetHeartbeat(): void {
    this.#heartbeat = undefined;
    this.#host.onChange?.();
  }

  describe(): LogFields {
    return this.core.describe();
  }

  /** Adopts the group's entry in a durable layout, and the splits of that `cluster`. */
  assign(layout: GroupLayout, cluster?: Layout): void {
    if (cluster !== undefined) this.cuts.onDurableLayout(cluster);
    this.members = layout.members;
    this.hosts = hostsOf(layout);
    this.core.assign?.(layout);
    this.#forgetHeartbeat();
    this.#host.wake(this.group);
  }

  /** Whether this replica leads, and has no request in progress, no reservation and no watch. @internal */
  get leadsIdly(): boolean {
    if (!this.serves || this.core.isObserved) return false;
    return this.#waiting.size === 0 && this.intentWaits?.isEmpty === true && this.reservations?.isEmpty === true;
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
    this.core.credit.onMessage(from, message);
    this.#host.wake(this.group);
  }

  /** Steps the replica, unless the round is redundant. @internal */
  onHeartbeatRound(
    answers: ReadonlyMap<NodeId, Uint8Array>,
    stalled: boolean,
    nowMs: number,
    delayed?: ReadonlySet<NodeId>,
    unwanted?: NodeId,
  ): void {
    this.intentWaits?.onHeartbeatRound(this.applied.revision);
    const round = { type: 'heartbeat-round', answers, stalled, delayed, unwanted } as const;
    if (this.#inputs.length > 0 || !this.core.canSkip(round, nowMs)) this.input(round);
  }

  /** Whether a repetition of the last round would change nothing. If so, this call replaces that round. @internal */
  staysIdle(nowMs: number): boolean {
    return this.#inputs.length === 0 && this.intentWaits?.countsRounds !== true && this.core.staysIdle(nowMs);
  }

  /** Steps the protocol once with all queued inputs, and answers the finished requests. `nowMs` is monotonic time. */
  turn(nowMs: number, share = 1): ReplicaEffects {
    // The writes that have waited for a commit share its entry.
    if (this.reservations?.isActive === true) this.reservations.advance();
    const inputs = this.#inputs;
    this.#inputs = [];
    this.#forgetHeartbeat();
    const effects = this.core.step(inputs, nowMs, share);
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
