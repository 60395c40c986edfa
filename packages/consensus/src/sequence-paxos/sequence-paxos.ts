/**
 * Sequence Paxos with ballot leader election as a `ReplicatedLog`. It dispatches inputs to the replica's current role,
 * and switches roles.
 *
 * The group replica feeds it inputs, and the node loop carries out its effects. Papers: Haridi, Kroll and Carbone,
 * "Lecture Notes on Leader-based Sequence Paxos" (2020); Ng, Haridi and Carbone, "Omni-Paxos" (EuroSys 2023).
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import { invariant } from '@kvorum/common/internal';
import type { LogLimits } from '../protocol-limits.ts';
import { defaultProtocolLimits } from '../protocol-limits.ts';
import { mark } from '../marks.ts';
import { Outbox } from '../outbox.ts';
import type { Refusal, ReplicatedLog, Term } from '../replicated-log.ts';
import type { Ballot } from './ballot.ts';
import { compareBallots, isPlausible, maxBallot, sameBallot, ZERO_BALLOT } from './ballot.ts';
import { Follower } from './follower.ts';
import type { DecisionLimit } from './leader.ts';
import { Leader } from './leader.ts';
import { LeaderElection } from './leader-election.ts';
import { Learner } from './learner.ts';
import type { Message } from './messages.ts';
import { ReplicaState } from './replica-state.ts';
import type { RoleDependencies } from './role.ts';
import type {
  GroupHeartbeat,
  Recovered,
  SequencePaxosEffects,
  SequencePaxosInput,
  SequencePaxosTypes,
} from './types.ts';

export interface SequencePaxosOptions {
  readonly self: NodeId;
  /** All members, this one included, in order of preference as leader. */
  readonly members: readonly NodeId[];
  /** The state recovered from disk; undefined for a new replica. */
  readonly recovered?: Recovered | undefined;
  /**
   * The number of this learner's run. Set if the disk may have lost a promise or an accepted entry. The replica is then
   * a learner until it has recovered. The value must be a number that this member has never used.
   */
  readonly learnerRun?: number | undefined;
  /** Default: {@link defaultProtocolLimits}. */
  readonly limits?: LogLimits;
  /**
   * The state that the instances of all configurations share, in place of `recovered`. With it `self` need not be a
   * member: such a replica follows the leader without a vote.
   * @internal
   */
  readonly state?: ReplicaState;
}

type FollowerOrLeaderMessage = Exclude<Message, { type: 'recall' | 'recalled' }>;

/** The messages that a newcomer sends to follow the leader. Any other message from it is ignored. */
const newcomerMessageTypes: ReadonlySet<Message['type']> = new Set([
  'promise',
  'accepted',
  'prepare-request',
  'recall',
]);

export class SequencePaxos implements ReplicatedLog<SequencePaxosTypes> {
  readonly #others: readonly NodeId[];
  readonly #isVoter: boolean;
  #newcomers: readonly NodeId[] = [];
  readonly #state: ReplicaState;
  readonly #outbox = new Outbox<SequencePaxosTypes>();
  readonly #roleDependencies: RoleDependencies;
  readonly #election: LeaderElection;
  #role: Follower | Leader;
  /** The learner, while the replica is recovering lost state. The replica does not lead during that time. */
  #learner: Learner | undefined;
  #knownLeaderBallot: Ballot;
  /** The heartbeat at the end of the last step. */
  #lastHeartbeat: GroupHeartbeat | undefined;

  constructor(options: SequencePaxosOptions) {
    const { self, members, limits = defaultProtocolLimits, recovered, learnerRun, state } = options;
    const place = members.indexOf(self);
    this.#isVoter = place >= 0;
    invariant(this.#isVoter || state !== undefined, `node ${self} is not a member`);
    this.#others = members.filter((member) => member !== self);
    this.#state = state ?? new ReplicaState(recovered);
    this.#roleDependencies = { state: this.#state, outbox: this.#outbox, others: this.#others, limits };
    const promised = this.#state.promisedBallot;
    this.#election = new LeaderElection(self, members.length - place, members.length, promised);
    this.#knownLeaderBallot = promised;
    this.#learner = learnerRun === undefined ? undefined : new Learner(this.#others, members.length, learnerRun);
    const isRecovering = this.#learner !== undefined || !sameBallot(promised, ZERO_BALLOT);
    this.#role = new Follower(this.#roleDependencies, isRecovering);
  }

  get decidedIndex(): number {
    return this.#state.decidedIndex;
  }

  get applicableIndex(): number {
    return this.#state.applicableIndex;
  }

  get promisedBallot(): Ballot {
    return this.#state.promisedBallot;
  }

  get compactedIndex(): number {
    return this.#state.log.compactedIndex;
  }

  get logLength(): number {
    return this.#state.log.length;
  }

  get logBytes(): number {
    return this.#state.log.bytes;
  }

  get leaderBallot(): Ballot {
    return this.#election.leaderBallot;
  }

  get term(): Term {
    return this.#election.leaderBallot;
  }

  get seesLeader(): boolean {
    return this.#election.leaderBallot.number > 0 && this.#election.happy;
  }

  get hasQuorum(): boolean {
    return this.leading && this.#election.hasFollowers;
  }

  get leading(): boolean {
    return this.#role.kind === 'leader' && this.#role.accepting;
  }

  entries(from: number, to: number): readonly Entry[] {
    return this.#state.log.slice(from, to);
  }

  heartbeat(): GroupHeartbeat {
    const { ownBallot, leaderBallot, objects } = this.#election;
    const happy = this.#election.happy && !objects;
    return { ballot: ownBallot, leaderBallot, happy, leadingDecidedIndex: this.leading ? this.decidedIndex : 0 };
  }

  snapshotProof(): Ballot {
    return this.promisedBallot;
  }

  isPlausible(proof: Ballot): boolean {
    return isPlausible(proof, maxBallot(this.#election.leaderBallot, this.promisedBallot));
  }

  /** @internal */
  get isFollowing(): boolean {
    return this.#role.kind === 'follower' && this.#learner === undefined && this.seesLeader;
  }

  /** @internal */
  get isSteady(): boolean {
    return this.#election.isSettled && this.#learner === undefined && this.#role.isSteady;
  }

  /** @internal */
  get isSettled(): boolean {
    return this.isSteady && (this.#role.kind === 'follower' || !this.#role.hasInFlight);
  }

  /** Names the nodes that may follow the leader without a vote. @internal */
  setNewcomers(newcomers: readonly NodeId[]): void {
    this.#newcomers = newcomers;
  }

  /** @internal */
  get readIndex(): number | undefined {
    return this.#role.kind === 'leader' ? this.#role.readIndex : undefined;
  }

  /** @internal */
  get chosenIndex(): number | undefined {
    return this.#role.kind === 'leader' ? this.#role.chosenIndex : undefined;
  }

  /** @internal */
  limitDecisions(limit: DecisionLimit): void {
    if (this.#role.kind === 'leader') this.#role.limitDecisions(limit);
  }

  /** @internal */
  acceptedIndexOf(node: NodeId): number | undefined {
    return this.#role.kind === 'leader' ? this.#role.acceptedIndexOf(node) : undefined;
  }

  /** Whether this replica leads and the node has nearly all of its log. @internal */
  isInSync(node: NodeId): boolean {
    return this.#role.kind === 'leader' && this.#role.isInSync(node);
  }

  /**
   * Starts a configuration whose first ballot is agreed, so that no timeout has to pass. `sealer` led the previous
   * configuration.
   * @internal
   */
  begin(first: Ballot, sealer: NodeId): void {
    if (this.#others.includes(first.node)) {
      this.#election.onPromised(first);
      // The new leader's prepare may have arrived before this replica entered the configuration.
      this.#outbox.send(first.node, { type: 'prepare-request' });
    } else if (this.#isVoter && this.#learner === undefined) {
      this.#onTimeoutNow(sealer, this.#state.promisedBallot);
    }
  }

  /** Ends this instance. Returns the refusals of the reads that it has not served. @internal */
  close(): SequencePaxosEffects['reads'] {
    this.#becomeFollower();
    return this.#outbox.take(undefined).reads;
  }

  step(inputs: readonly SequencePaxosInput[]): SequencePaxosEffects {
    for (const input of inputs) this.#onInput(input);
    if (this.#role.kind === 'leader') this.#role.flush();
    this.#endLearningIfDone();
    this.#reportLeaderChange();
    this.#reportHeartbeatChange();
    this.#checkInvariants();
    return this.#outbox.take(this.#state.takePersist());
  }

  #onInput(input: SequencePaxosInput): void {
    switch (input.type) {
      case 'message':
        this.#onMessage(input.from, input.message);
        return;
      case 'propose': {
        const { ticket, entry } = input;
        const outcome = this.#propose(entry);
        if (typeof outcome === 'number') this.#outbox.proposalOutcome({ ticket, index: outcome });
        else this.#outbox.proposalOutcome({ ticket, refusal: outcome });
        return;
      }
      case 'read': {
        const refusal = this.#refusal();
        if (refusal !== undefined) this.#outbox.readOutcome({ ticket: input.ticket, refusal });
        else if (this.#role.kind === 'leader') this.#role.read(input.ticket);
        return;
      }
      case 'persisted':
        this.#state.onPersisted(input.receipt);
        if (this.#role.kind === 'leader') this.#role.onPersisted(input.receipt);
        return;
      case 'heartbeat-news':
        if (this.#checkHeartbeat(input.from, input.heartbeat)) this.#election.onNews(input.heartbeat);
        return;
      case 'heartbeat-round':
        this.#election.objectTo(input.unwanted);
        this.#onHeartbeatRound(input.replies, input.stalled ?? false, input.delayed);
        return;
      case 'transfer-leader':
        if (this.#role.kind === 'leader') this.#role.transferTo(input.to);
        return;
      case 'compact':
        this.#state.compact(input.index);
        return;
      case 'snapshot-installed':
        this.#onSnapshotInstalled(input.index, input.proof);
        return;
    }
  }

  #propose(entry: Entry): number | Refusal {
    const refusal = this.#refusal();
    if (refusal !== undefined) return refusal;
    return this.#role.kind === 'leader' ? this.#role.append(entry) : 'not-leader';
  }

  /** Returns the reason why this replica refuses proposals and reads now, if there is one. */
  #refusal(): Refusal | undefined {
    if (!this.leading) return 'not-leader';
    if (!this.#election.hasFollowers) return 'no-quorum';
    // A sealed log refuses reads too: a quorum of this configuration may still confirm the ballot while the next one
    // decides newer writes.
    return this.#state.isSealed ? 'stopped' : undefined;
  }

  #isAllowedSender(from: NodeId, message: Message): boolean {
    if (this.#others.includes(from)) return true;
    return this.#newcomers.includes(from) && newcomerMessageTypes.has(message.type);
  }

  #onMessage(from: NodeId, message: Message): void {
    if (!this.#isAllowedSender(from, message)) return;
    if (message.type === 'recall') return this.#onRecall(from, message.run);
    if (message.type !== 'prepare-request' && !this.#checkBallot(from, message.ballot)) return;
    if (message.type === 'recalled') return this.#learner?.onRecalled(from, message);
    if (this.#learner !== undefined && !this.#learner.admits(message)) return;
    if (message.type === 'prepare' && compareBallots(message.ballot, this.#state.promisedBallot) > 0) {
      this.#becomeFollower();
      this.#election.onPromised(message.ballot);
    }
    if (this.#role.kind === 'leader') this.#dispatchToLeader(this.#role, from, message);
    else this.#dispatchToFollower(this.#role, from, message);
  }

  #onRecall(from: NodeId, run: number): void {
    const { promisedBallot: ballot, log } = this.#state;
    const sentLength = this.leading ? log.length : undefined;
    this.#outbox.sendAfterPersist(from, {
      type: 'recalled',
      run,
      isWhole: this.#learner === undefined,
      ballot,
      sentLength,
    });
  }

  #sendRecalls(learner: Learner): void {
    for (const member of this.#others) this.#outbox.send(member, learner.question);
    const missing = learner.onHeartbeatRound();
    if (missing !== undefined) this.#outbox.emit({ type: 'learner-waits', missing });
  }

  #endLearningIfDone(): void {
    if (this.#learner?.isDone(this.#state) !== true) return;
    mark('learner-done');
    this.#learner = undefined;
    this.#outbox.emit({ type: 'learner-done' });
  }

  #dispatchToLeader(leader: Leader, from: NodeId, message: FollowerOrLeaderMessage): void {
    switch (message.type) {
      case 'promise':
        return leader.onPromise(from, message);
      case 'accepted':
        return leader.onAccepted(from, message);
      case 'prepare-request':
        return leader.onPrepareRequest(from);
      case 'read-checked':
        return leader.onReadChecked(from, message);
      case 'prepare':
      case 'accept-sync':
      case 'accept':
      case 'decide':
      case 'snapshot-offer':
      case 'read-check':
      case 'timeout-now':
        // These belong to a ballot below the one that this replica leads.
        return;
    }
  }

  #dispatchToFollower(follower: Follower, from: NodeId, message: FollowerOrLeaderMessage): void {
    switch (message.type) {
      case 'prepare':
        return follower.onPrepare(from, message);
      case 'accept-sync':
        return follower.onAcceptSync(from, message);
      case 'accept':
        return follower.onAccept(from, message);
      case 'decide':
        return follower.onDecide(message);
      case 'snapshot-offer':
        return follower.onSnapshotOffer(from, message);
      case 'read-check':
        return follower.onReadCheck(from, message);
      case 'timeout-now':
        if (this.#isVoter) this.#onTimeoutNow(from, message.ballot);
        return;
      case 'promise':
      case 'accepted':
      case 'prepare-request':
      case 'read-checked':
        // These are meant for a leader, which this replica no longer is.
        return;
    }
  }

  #onTimeoutNow(from: NodeId, ballot: Ballot): void {
    this.#election.onTimeoutNow(ballot);
    if (!this.#election.elected) return;
    this.#outbox.emit({ type: 'asked-to-lead', from });
    this.#becomeLeader();
  }

  /**
   * Moves the log to the end of an installed snapshot. The snapshot's entries were decided in `ballot` or a lower one.
   * This replica may never have seen that ballot, and its log may hold other entries there. So it promises the ballot,
   * after which no leader of a lower ballot can count its log.
   */
  #onSnapshotInstalled(index: number, ballot: Ballot): void {
    if (index <= this.decidedIndex) return;
    if (compareBallots(ballot, this.#state.promisedBallot) > 0) {
      mark('promised-by-snapshot');
      this.#becomeFollower();
      this.#state.promise(ballot);
      this.#election.onPromised(ballot);
    }
    this.#state.installSnapshot(index);
    this.#role.onSnapshotInstalled();
  }

  #onHeartbeatRound(
    answers: ReadonlyMap<NodeId, GroupHeartbeat>,
    stalled: boolean,
    delayed?: ReadonlySet<NodeId>,
  ): void {
    const replies = new Map<NodeId, GroupHeartbeat>();
    for (const [from, answer] of answers) {
      if (this.#checkHeartbeat(from, answer)) replies.set(from, answer);
    }
    const hadFollowers = this.#election.hasFollowers;
    const cannotLead = stalled || this.#learner !== undefined || !this.#isVoter;
    this.#election.onHeartbeatRound(replies, cannotLead);
    if (this.#learner !== undefined) this.#sendRecalls(this.#learner);
    if (this.#role.kind === 'leader') {
      this.#role.setNewcomers(this.#newcomers);
      this.#role.onHeartbeatRound(replies, delayed);
      if (hadFollowers && !this.#election.hasFollowers) this.#role.onQuorumLost();
      if (!this.#election.elected) this.#becomeFollower();
      else if (compareBallots(this.#election.ownBallot, this.#role.ballot) > 0) this.#becomeLeader();
    } else {
      this.#role.onHeartbeatRound(replies, delayed);
      if (this.#election.elected) this.#becomeLeader();
    }
  }

  /**
   * Whether the heartbeat's ballots are plausible. An implausible ballot must be ignored: this replica would persist it
   * as a promise, or start an election above it.
   */
  #checkHeartbeat(from: NodeId, { ballot, leaderBallot }: GroupHeartbeat): boolean {
    return this.#checkBallot(from, maxBallot(ballot, leaderBallot));
  }

  /** Returns whether the ballot is plausible, and reports it if it is not. */
  #checkBallot(from: NodeId, ballot: Ballot): boolean {
    if (this.isPlausible(ballot)) return true;
    this.#outbox.emit({ type: 'implausible', from, term: ballot });
    return false;
  }

  #becomeLeader(): void {
    this.#becomeFollower();
    const leader = new Leader(this.#roleDependencies, this.#election.ownBallot);
    this.#role = leader;
    this.#outbox.emit({ type: 'standing', term: leader.ballot });
    leader.start();
  }

  #becomeFollower(): void {
    if (this.#role.kind === 'follower') return;
    this.#role.stepDown();
    this.#role = new Follower(this.#roleDependencies, false);
  }

  #reportLeaderChange(): void {
    const { leaderBallot } = this;
    if (sameBallot(this.#knownLeaderBallot, leaderBallot)) return;
    this.#outbox.emit({ type: 'leader-changed', term: leaderBallot, former: this.#knownLeaderBallot });
    this.#knownLeaderBallot = leaderBallot;
  }

  #reportHeartbeatChange(): void {
    const now = this.heartbeat();
    const before = this.#lastHeartbeat;
    this.#lastHeartbeat = now;
    if (before === undefined) return;
    const hasChanged = before.happy !== now.happy || !sameBallot(before.ballot, now.ballot);
    if (hasChanged) this.#outbox.emit({ type: 'heartbeat-changed' });
  }

  #checkInvariants(): void {
    if (this.#role.kind !== 'leader') return;
    const { promisedBallot, acceptedBallot } = this.#state;
    invariant(sameBallot(this.#role.ballot, promisedBallot), 'a leader has promised its own ballot');
    invariant(
      !this.#role.accepting || sameBallot(acceptedBallot, promisedBallot),
      'a leader accepts in its own ballot',
    );
  }
}
