/**
 * Sequence Paxos with changing members: one instance per configuration, over one log whose positions continue. A
 * stop-sign ends a configuration (Ng, Haridi and Carbone, "Omni-Paxos", EuroSys 2023, section 6).
 * docs/internals/membership.md#reconfiguration describes a move.
 *
 * The log is the authority on a group's members. The layout holds the goal, and the latest _established_ configuration:
 * the latest one that has had a leader.
 *
 * 1. The leader proposes the stop-sign once every newcomer and a quorum of the next members have caught up.
 * 2. A cancelled move ends with a stop-sign that names the present members, so the log decides the race between a
 *    cancellation and the move. Newcomers keep their data until the outcome is established.
 * 3. A replica enters the next configuration when it has applied every entry before the decided stop-sign. One that has
 *    missed them fetches them (catch-up.ts). Former members serve them until the move is established.
 * 4. A replica serves a replica snapshot only after it has flushed the start of its configuration, so the configuration
 *    that it reports is that of the state.
 * 5. A replica is deleted only under a persisted layout with at least its configuration, and leaves a tombstone.
 * 6. A learner does not finish in a log that ends with a stop-sign, because it may have voted in the next
 *    configuration. Its layout may be stale too, so its node is a learner in every group until it has read the current
 *    layout.
 *
 * State: the instance of the present configuration, and the goal that the node has set. Invariants: a replica enters a
 * configuration only with every entry before its start; an instance sees only messages and heartbeats of its own
 * configuration; a replica takes no part in a configuration below the established one, so one that was deleted and is
 * created again cannot vote twice.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import { mark } from '../marks.ts';
import { Outbox } from '../outbox.ts';
import type { LogLimits } from '../protocol-limits.ts';
import { majorityOf } from '../quorum.ts';
import type {
  Configuration,
  Effects,
  Input,
  Outgoing,
  Reconfigurable,
  ReplicatedLog,
  Term,
} from '../replicated-log.ts';
import type { Ballot } from '../sequence-paxos/ballot.ts';
import type { Message } from '../sequence-paxos/messages.ts';
import { ReplicaState } from '../sequence-paxos/replica-state.ts';
import type { DecisionLimit } from '../sequence-paxos/leader.ts';
import { SequencePaxos } from '../sequence-paxos/sequence-paxos.ts';
import type { Recovered, SequencePaxosEffects, SequencePaxosInput } from '../sequence-paxos/types.ts';
import { CatchUp } from './catch-up.ts';
import type { ChainMessage, ChainTypes } from './chain-messages.ts';
import { decodeStopSign, encodeStopSign } from './stop-sign.ts';

export interface ChainOptions {
  readonly self: NodeId;
  /** The members of the established configuration. This node need not be one of them. */
  readonly members: readonly NodeId[];
  /** The number of that configuration. */
  readonly established: number;
  readonly limits: LogLimits;
  readonly recovered: Recovered | undefined;
  /** As for `SequencePaxos`. The replica stays a learner across configurations until it has recovered in one. */
  readonly learnerRun: number | undefined;
}

type Heartbeats = ReadonlyMap<NodeId, ChainTypes['heartbeat']>;

/** The ticket of the stop-sign's proposal. The caller's tickets are positive. */
const SEAL_TICKET = 0;

/** @internal */
export class ConfigurationChain implements ReplicatedLog<ChainTypes>, Reconfigurable {
  readonly #self: NodeId;
  readonly #limits: LogLimits;
  readonly #state: ReplicaState;
  /** The first configuration is stored nowhere, and its members are known only while it is the established one. */
  readonly #first: Configuration;
  readonly #outbox = new Outbox<ChainTypes>();
  readonly #catchUp: CatchUp;
  #instance: SequencePaxos;
  #learnerRun: number | undefined;
  #established: number;
  /** The members that the configuration after the established one should have. */
  #next: readonly NodeId[] | undefined;
  /** Whether the decided stop-sign is the next entry to apply. */
  #isAtSeal = false;
  /** Until the first heartbeat round of a configuration ends, its heartbeats may date from the previous one. */
  #isFirstRound = false;

  constructor({ self, members, established, limits, recovered, learnerRun }: ChainOptions) {
    this.#self = self;
    this.#limits = limits;
    this.#state = new ReplicaState(recovered);
    this.#first = { number: 0, members: established === 0 ? members : [], startIndex: 0 };
    this.#catchUp = new CatchUp(this.#state, this.#outbox, limits.messageEntryBytesMax);
    this.#learnerRun = learnerRun;
    this.#established = established;
    this.#instance = this.#createInstance();
  }

  // ---- Reconfigurable ----

  get reconfiguration(): Reconfigurable {
    return this;
  }

  get configuration(): Configuration {
    return this.#state.configuration ?? this.#first;
  }

  get isOutdated(): boolean {
    return this.configuration.number < this.#established;
  }

  get isSealed(): boolean {
    return this.#state.isSealed;
  }

  get acceptedBallot(): Ballot {
    return this.#state.acceptedBallot;
  }

  setGoal(established: number, next: readonly NodeId[] | undefined): void {
    const wasOutdated = this.isOutdated;
    this.#established = established;
    this.#next = next;
    if (this.isOutdated && !wasOutdated) this.#replaceInstance();
    else this.#instance.setNewcomers(this.#newcomers());
  }

  onApplied(index: number): boolean {
    this.#isAtSeal = this.#isSealDecided() && index >= this.logLength - 1;
    return this.#isAtSeal;
  }

  force(members: readonly NodeId[], last: Entry): void {
    const { log, decidedIndex, promisedBallot: ballot } = this.#state;
    const stopSign = encodeStopSign({ number: this.#established, members, leader: this.#self, ballot });
    if (this.#learnerRun !== undefined) this.#outbox.emit({ type: 'learner-done' });
    this.#learnerRun = undefined;
    this.#enterByEntries([...log.slice(decidedIndex, log.length), last, stopSign]);
  }

  // ---- ReplicatedLog ----

  get decidedIndex(): number {
    return this.#state.decidedIndex;
  }

  /**
   * The stop-sign is applied only after the next configuration has been entered, so no snapshot is ahead of its
   * sender's configuration.
   */
  get applicableIndex(): number {
    return Math.min(this.#state.applicableIndex, this.isSealed ? this.logLength - 1 : this.logLength);
  }

  get compactedIndex(): number {
    return this.#instance.compactedIndex;
  }

  get logLength(): number {
    return this.#instance.logLength;
  }

  get logBytes(): number {
    return this.#instance.logBytes;
  }

  get term(): Term {
    return this.#instance.term;
  }

  get seesLeader(): boolean {
    return this.#instance.seesLeader;
  }

  get leading(): boolean {
    return this.#instance.leading;
  }

  get hasQuorum(): boolean {
    return this.#instance.hasQuorum;
  }

  entries(from: number, to: number): readonly Entry[] {
    return this.#instance.entries(from, to);
  }

  heartbeat(): ChainTypes['heartbeat'] {
    const { configuration } = this.#state;
    return { ...this.#instance.heartbeat(), ...(configuration && { configuration: configuration.number }) };
  }

  snapshotProof(): ChainTypes['proof'] {
    const { configuration } = this.#state;
    return { ...this.#instance.snapshotProof(), ...(configuration && { configuration }) };
  }

  /**
   * Whether a snapshot's proof can be genuine. A replica snapshot beyond the decided prefix is from this configuration
   * or a later one, and covers the stop-sign that started it.
   */
  isPlausible(proof: ChainTypes['proof'], index = Infinity): boolean {
    const { number, startIndex } = proof.configuration ?? this.#first;
    const coversStart = proof.configuration === undefined || (startIndex > 0 && startIndex <= index);
    return number >= this.configuration.number && coversStart && this.#instance.isPlausible(proof);
  }

  get isFollowing(): boolean {
    return !this.#isChanging() && this.#instance.isFollowing;
  }

  get isSteady(): boolean {
    return !this.#isChanging() && this.#instance.isSteady;
  }

  get isSettled(): boolean {
    return !this.#isChanging() && this.#instance.isSettled;
  }

  /** @internal */
  get readIndex(): number | undefined {
    return this.#instance.readIndex;
  }

  /** @internal */
  get chosenIndex(): number | undefined {
    return this.#instance.chosenIndex;
  }

  /** @internal */
  limitDecisions(limit: DecisionLimit): void {
    this.#instance.limitDecisions(limit);
  }

  /** @internal */
  acceptedIndexOf(node: NodeId): number | undefined {
    return this.#instance.acceptedIndexOf(node);
  }

  #isChanging(): boolean {
    return (
      this.#next !== undefined || this.configuration.number !== this.#established || this.#isFirstRound || this.isSealed
    );
  }

  step(inputs: readonly Input<ChainTypes>[]): Effects<ChainTypes> {
    // Configurations change first, so that all effects of the instance belong to one of them.
    if (this.#isAtSeal) this.#enterByEntries([]);
    for (const input of inputs) this.#takeAcrossConfigurations(input);
    const own: SequencePaxosInput[] = [];
    let stopSign: Entry | undefined;
    for (const input of inputs) {
      const taken = this.#forInstance(input);
      if (taken !== undefined) own.push(taken);
      if (input.type === 'heartbeat-round') stopSign = this.#stopSignIfReady(input.replies);
    }
    if (stopSign !== undefined) own.push({ type: 'propose', ticket: SEAL_TICKET, entry: stopSign });
    return this.#effectsOf(this.#instance.step(own), stopSign !== undefined);
  }

  // ---- Between configurations ----

  #takeAcrossConfigurations(input: Input<ChainTypes>): void {
    if (input.type === 'message') this.#onMessage(input.from, input.message);
    else if (input.type === 'snapshot-installed') this.#onSnapshot(input.index, input.proof);
    else if (input.type === 'heartbeat-round') {
      const ahead = [...input.replies].filter(([, { configuration = 0 }]) => this.#canCatchUpTo(configuration));
      this.#catchUp.onHeartbeatRound(
        ahead.map(([node]) => node),
        input.delayed,
      );
    }
  }

  #onMessage(from: NodeId, message: ChainMessage): void {
    switch (message.type) {
      case 'configured':
        if (this.#canCatchUpTo(message.configuration)) this.#catchUp.onAhead(from);
        return;
      case 'catch-up':
        return this.#catchUp.onRequest(from, message.from);
      case 'compacted':
        if (!this.#canCatchUpTo(message.configuration)) return;
        // Only a diverged log can have decided entries beyond the end of its configuration.
        if (message.index <= this.decidedIndex) return this.#outbox.emit({ type: 'other-log', from, follows: true });
        return this.#outbox.emit({ type: 'snapshot-needed', from, atLeast: message.index });
      case 'decided': {
        const entries = this.#catchUp.onPart(from, message);
        if (entries === undefined || decodeStopSign(entries.at(-1) as Entry).number <= this.configuration.number)
          return;
        mark('entered-by-catch-up');
        return this.#enterByEntries(entries);
      }
      default:
        return;
    }
  }

  /** A replica that has decided its stop-sign gets to the next configuration by itself. */
  #canCatchUpTo(configuration: number): boolean {
    return configuration > this.configuration.number && configuration >= this.#established && !this.#isSealDecided();
  }

  #isSealDecided(): boolean {
    return this.isSealed && this.decidedIndex === this.logLength;
  }

  /** Enters the next configuration. The decided prefix, followed by `entries`, must end with a stop-sign. */
  #enterByEntries(entries: readonly Entry[]): void {
    const { number, members, leader, ballot } = decodeStopSign(
      entries.at(-1) ?? this.#state.log.at(this.logLength - 1),
    );
    const startIndex = this.decidedIndex + entries.length;
    this.#state.enter({ number, members, startIndex }, { number: ballot.number, priority: 0, node: 0 }, entries);
    this.#onEntered();
    const first = { number: ballot.number + 1, priority: members.length - members.indexOf(leader), node: leader };
    this.#instance.begin(first, ballot.node);
  }

  #onSnapshot(index: number, { configuration, ...promise }: ChainTypes['proof']): void {
    if (configuration === undefined || configuration.number <= this.configuration.number) return;
    if (index <= this.decidedIndex) return;
    mark('entered-by-snapshot');
    this.#state.enter(configuration, promise, []);
    this.#state.installSnapshot(index);
    this.#onEntered();
  }

  #onEntered(): void {
    this.#isAtSeal = false;
    this.#isFirstRound = true;
    this.#catchUp.reset();
    this.#replaceInstance();
    this.#outbox.emit({ type: 'reconfigured', configuration: this.configuration });
    this.#outbox.emit({ type: 'heartbeat-changed' });
  }

  #replaceInstance(): void {
    for (const outcome of this.#instance.close()) this.#outbox.readOutcome(outcome);
    this.#instance = this.#createInstance();
  }

  /** The instance of an outdated replica has no members, so it only keeps the log. */
  #createInstance(): SequencePaxos {
    const shared = { self: this.#self, limits: this.#limits, state: this.#state };
    if (this.isOutdated) return new SequencePaxos({ ...shared, members: [] });
    const instance = new SequencePaxos({
      ...shared,
      members: this.configuration.members,
      learnerRun: this.#learnerRun,
    });
    instance.setNewcomers(this.#newcomers());
    return instance;
  }

  // ---- Within a configuration ----

  /**
   * The members to move to. Undefined if no move is planned, or if this replica is not in the established
   * configuration.
   */
  #goal(): readonly NodeId[] | undefined {
    return this.configuration.number === this.#established ? this.#next : undefined;
  }

  #newcomers(): readonly NodeId[] {
    return this.#goal()?.filter((node) => !this.configuration.members.includes(node)) ?? [];
  }

  /** The input as the instance should see it; undefined if it belongs to another configuration. */
  #forInstance(input: Input<ChainTypes>): SequencePaxosInput | undefined {
    switch (input.type) {
      case 'message': {
        const message = this.#unwrap(input.message);
        if (message === input.message) return input as SequencePaxosInput;
        return message && { ...input, message };
      }
      case 'heartbeat-news':
        return this.#isOfMember(input.from, input.heartbeat) ? input : undefined;
      case 'heartbeat-round': {
        const isSkipped = this.#isFirstRound;
        this.#isFirstRound = false;
        const replies = [...input.replies].filter(([node, heartbeat]) => this.#isOfMember(node, heartbeat));
        return isSkipped ? undefined : { ...input, replies: new Map(replies) };
      }
      case 'snapshot-installed': {
        const { configuration, ...proof } = input.proof;
        return (configuration?.number ?? 0) === this.configuration.number ? { ...input, proof } : undefined;
      }
      default:
        return input;
    }
  }

  #unwrap(message: ChainMessage): Message | undefined {
    const { number } = this.configuration;
    if (message.type === 'configured') return message.configuration === number ? message.message : undefined;
    const isAcross = message.type === 'catch-up' || message.type === 'decided' || message.type === 'compacted';
    return isAcross || number !== 0 ? undefined : message;
  }

  #isOfMember(node: NodeId, { configuration = 0 }: ChainTypes['heartbeat']): boolean {
    return configuration === this.configuration.number && !this.isOutdated && this.configuration.members.includes(node);
  }

  /**
   * A leader seals once every newcomer and a quorum of the next configuration are alive and in sync, so that it can
   * serve at once.
   */
  #stopSignIfReady(replies: Heartbeats): Entry | undefined {
    const members = this.#goal();
    if (members === undefined || !this.leading || this.isSealed) return undefined;
    const ready = members.filter((node) => node === this.#self || (replies.has(node) && this.#instance.isInSync(node)));
    const newcomers = this.#newcomers();
    if (ready.length < majorityOf(members.length) || newcomers.some((node) => !ready.includes(node))) return undefined;
    // A newcomer may still be busy with other copies.
    const staying = ready.filter((node) => !newcomers.includes(node));
    const leader = staying.includes(this.#self) ? this.#self : ((staying[0] ?? ready[0]) as NodeId);
    return encodeStopSign({ number: this.#established + 1, members, leader, ballot: this.#instance.promisedBallot });
  }

  #effectsOf(effects: SequencePaxosEffects, hasSealed: boolean): Effects<ChainTypes> {
    for (const { type } of effects.events) if (type === 'learner-done') this.#learnerRun = undefined;
    const { number: configuration } = this.configuration;
    if (configuration === 0 && !hasSealed && this.#outbox.isEmpty) return effects;
    const wrap = ({ to, message }: Outgoing<Message>): Outgoing<ChainMessage> => ({
      to,
      message: configuration === 0 ? message : { type: 'configured', configuration, message },
    });
    const own = this.#outbox.take(undefined);
    return {
      persist: effects.persist,
      send: joined(own.send, effects.send.map(wrap)),
      sendAfterPersist: joined(own.sendAfterPersist, effects.sendAfterPersist.map(wrap)),
      proposals: hasSealed ? effects.proposals.filter(({ ticket }) => ticket !== SEAL_TICKET) : effects.proposals,
      reads: joined(own.reads, effects.reads),
      events: joined(own.events, effects.events),
    };
  }
}

function joined<T>(first: readonly T[], second: readonly T[]): readonly T[] {
  return first.length === 0 ? second : [...first, ...second];
}
