/**
 * The base class of Raft and Multi-Paxos. It tracks the term, and dispatches inputs to the member's current role.
 * Subclasses implement the election.
 *
 * Time is counted in heartbeat rounds, and nothing is random: a member's election timeout follows from its position in
 * the member list and from the term.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../../entry.ts';
import { invariant } from '@kvorum/common/internal';
import type { Outbox } from '../../outbox.ts';
import type { Effects, Input, Refusal, ReplicatedLog, Term } from '../../replicated-log.ts';
import type { TermLogMessage } from './messages.ts';
import { isTermLogMessage } from './messages.ts';
import type { TermComponents } from './components.ts';
import { TermFollower } from './term-follower.ts';
import type { TermLeader } from './term-leader.ts';
import type { TermState } from './term-state.ts';
import type { TermRun } from './terms.ts';
import { isPlausibleTerm, LogTerms } from './terms.ts';
import type { TermHardState, TermHeartbeat, TermLogTypes } from './types.ts';

/** The messages that are replies. A stale reply is dropped without an `outdated` answer. */
const answers: ReadonlySet<string> = new Set([
  'outdated',
  'appended',
  'unmatched',
  'leader-checked',
  'vote',
  'promise',
]);

interface ReplicaComponents<M, H extends TermHardState> extends TermComponents {
  readonly state: TermState<H>;
  readonly outbox: Outbox<TermLogTypes<M | TermLogMessage, H>>;
}

/**
 * A replica of a log with terms. `M` is the type of the election messages, `H` that of the hard state, and `C` that of
 * the candidate role.
 */
export abstract class TermReplica<
  M extends { readonly type: string; readonly term: number },
  H extends TermHardState,
  C extends { readonly kind: 'candidate' },
> implements ReplicatedLog<TermLogTypes<M | TermLogMessage, H>> {
  readonly #components: ReplicaComponents<M, H>;
  readonly #state: TermState<H>;
  readonly #outbox: Outbox<TermLogTypes<M | TermLogMessage, H>>;
  readonly #follower: TermFollower;
  protected role: TermFollower | C | TermLeader;
  /** The last known leader, which may be this member. */
  #leader: Term = { number: 0, node: 0 };
  /** The value of `#leader` at the end of the last step. */
  #knownLeader = this.#leader;
  /**
   * Whether this term's leader was heard since the last round ended, and for how many consecutive rounds it was not.
   */
  #heardLeader = false;
  protected silentRounds = 0;
  #lastHeartbeat: TermHeartbeat | undefined;

  protected constructor(components: ReplicaComponents<M, H>) {
    this.#components = components;
    this.#state = components.state;
    this.#outbox = components.outbox;
    this.#follower = new TermFollower(components);
    this.role = this.#follower;
  }

  get decidedIndex(): number {
    return this.#state.decidedIndex;
  }

  get applicableIndex(): number {
    return this.#state.applicableIndex;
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

  get term(): Term {
    return this.#leader;
  }

  get seesLeader(): boolean {
    if (this.role.kind === 'leader') return this.role.hasQuorum;
    return this.role.kind === 'follower' && this.#leader.number === this.#state.term && this.silentRounds === 0;
  }

  get leading(): boolean {
    return this.role.kind === 'leader';
  }

  get hasQuorum(): boolean {
    return this.role.kind === 'leader' && this.role.hasQuorum;
  }

  entries(from: number, to: number): readonly Entry[] {
    return this.#state.log.slice(from, to);
  }

  heartbeat(): TermHeartbeat {
    return { term: this.#state.term, leading: this.leading, decidedIndex: this.decidedIndex };
  }

  snapshotProof(): readonly TermRun[] {
    return this.#state.proof;
  }

  isPlausible(proof: readonly TermRun[]): boolean {
    return isPlausibleTerm(proof.at(-1)?.term ?? 0, this.#state.term);
  }

  step(inputs: readonly Input<TermLogTypes<M | TermLogMessage, H>>[]): Effects<TermLogTypes<M | TermLogMessage, H>> {
    for (const input of inputs) this.#take(input);
    if (this.role.kind === 'leader') this.role.flush();
    this.#noteLeader();
    this.#noteHeartbeat();
    return this.#outbox.take(this.#state.takePersist());
  }

  #take(input: Input<TermLogTypes<M | TermLogMessage, H>>): void {
    switch (input.type) {
      case 'message': {
        const { from, message } = input;
        if (this.#components.others.includes(from) && this.#isKnownOrNear(from, message.term))
          this.onMessage(from, message);
        return;
      }
      case 'propose': {
        const refusal = this.#refusal() ?? (this.#state.log.stopped ? 'stopped' : undefined);
        const { ticket } = input;
        this.#outbox.proposalOutcome(refusal ? { ticket, refusal } : { ticket, index: this.logLength });
        if (refusal === undefined) this.#state.append(input.entry);
        return;
      }
      case 'read': {
        const refusal = this.#refusal();
        if (refusal !== undefined) this.#outbox.readOutcome({ ticket: input.ticket, refusal });
        else if (this.role.kind === 'leader') this.role.read(input.ticket);
        return;
      }
      case 'persisted':
        this.#state.onPersisted(input.receipt);
        if (this.role.kind === 'leader') this.role.decideMatched();
        else this.onSupport();
        return;
      case 'heartbeat-news':
        if (this.#isKnownOrNear(input.from, input.heartbeat.term)) this.#onHeartbeat(input.from, input.heartbeat);
        return;
      case 'heartbeat-round':
        this.#onHeartbeatRound(input.replies, input.stalled ?? false, input.delayed);
        return;
      case 'transfer-leader':
        if (this.role.kind === 'leader') this.role.transferTo(input.to);
        return;
      case 'compact':
        this.#state.compact(input.index);
        return;
      case 'snapshot-installed':
        this.#onSnapshotInstalled(input.index, new LogTerms(input.proof));
        return;
    }
  }

  /** Why this member takes neither proposals nor reads now. */
  #refusal(): Refusal | undefined {
    if (!this.leading) return 'not-leader';
    return this.hasQuorum ? undefined : 'no-quorum';
  }

  protected onMessage(from: NodeId, message: M | TermLogMessage): void {
    if (message.term < this.#state.term) {
      if (!answers.has(message.type)) this.answerOutdated(from);
      return;
    }
    if (message.term > this.#state.term) this.#enterTerm(message.term);
    if (isTermLogMessage(message)) this.#onLogMessage(from, message);
    else this.onElectionMessage(from, message);
  }

  /** Tells the sender of the current term. Otherwise it would retry in its old term forever. */
  protected answerOutdated(to: NodeId): void {
    this.#outbox.sendAfterPersist(to, { type: 'outdated', term: this.#state.term });
  }

  #onLogMessage(from: NodeId, message: TermLogMessage): void {
    switch (message.type) {
      case 'outdated':
        return;
      case 'append':
        return this.#followerOf(from).onAppend(from, message);
      case 'commit':
        return this.#followerOf(from).onCommit(message);
      case 'offer-snapshot':
        return this.#followerOf(from).onOfferSnapshot(from, message);
      case 'check-leader':
        return this.#followerOf(from).onCheckLeader(from, message);
      case 'appended':
        return this.role.kind === 'leader' ? this.role.onAppended(from, message) : undefined;
      case 'unmatched':
        return this.role.kind === 'leader' ? this.role.onUnmatched(from, message) : undefined;
      case 'leader-checked':
        return this.role.kind === 'leader' ? this.role.onLeaderChecked(from, message) : undefined;
      case 'timeout-now':
        this.#outbox.emit({ type: 'asked-to-lead', from });
        return this.takeOver();
    }
  }

  /** Handles an election message of the current term. */
  protected abstract onElectionMessage(from: NodeId, message: M): void;

  /**
   * Called when a vote or promise may have arrived, or the candidate's own has reached the disk. Becomes leader if
   * there is a majority.
   */
  protected abstract onSupport(): void;

  /** Starts or continues an election. Called in each round after the election timeout, until there is a leader. */
  protected abstract stand(): void;

  /** Whether the leader must step down for lack of a quorum. */
  protected abstract isCutOff(leader: TermLeader): boolean;

  /** Starts an election without waiting for a timeout, because the leader is transferring leadership to this member. */
  protected abstract takeOver(): void;

  #enterTerm(term: number): void {
    this.#follow();
    this.#state.enterTerm(term);
  }

  /** Records that `leader` leads the current term, and becomes its follower. */
  #followerOf(leader: NodeId): TermFollower {
    invariant(this.role.kind !== 'leader', `node ${leader} leads term ${this.#state.term} as well`);
    this.#leader = { number: this.#state.term, node: leader };
    this.#heardLeader = true;
    this.silentRounds = 0;
    this.role = this.#follower;
    return this.#follower;
  }

  #follow(): void {
    if (this.role.kind === 'leader') this.role.stepDown();
    this.role = this.#follower;
  }

  protected lead(leader: TermLeader): void {
    this.role = leader;
    this.#leader = leader.term;
  }

  #onHeartbeatRound(
    answered: ReadonlyMap<NodeId, TermHeartbeat>,
    stalled: boolean,
    delayed?: ReadonlySet<NodeId>,
  ): void {
    const replies = new Map([...answered].filter(([from, { term }]) => this.#isKnownOrNear(from, term)));
    for (const [from, heartbeat] of replies) this.#onHeartbeat(from, heartbeat);
    if (this.role.kind === 'leader') {
      this.role.onHeartbeatRound(replies, delayed);
      // A leader with a stalled disk would block the group.
      if (stalled) this.role.askMostMatched(replies.keys());
      if (this.isCutOff(this.role) || stalled) this.#follow();
      return;
    }
    this.silentRounds = this.#heardLeader ? 0 : this.silentRounds + 1;
    this.#heardLeader = false;
    if (!stalled && this.silentRounds >= this.#roundsToWait()) this.stand();
  }

  /**
   * The election timeout, in rounds. The papers randomize it to avoid split votes. Here one member goes first, a
   * different one in each term, and the others follow a round later, each when its own round ends. In a new group,
   * whose members do not start at the same time, they follow two rounds later.
   */
  #roundsToWait(): number {
    if (this.hasTurn(this.#state.term + 1)) return 1;
    return this.#state.term === 0 ? 3 : 2;
  }

  /** Whether this member is the first to start an election for this term. */
  protected abstract hasTurn(term: number): boolean;

  /**
   * Learns the term and the leader from a heartbeat. A heartbeat replaces an empty append and its answer: it shows that
   * a leader is alive, or that this leader's term is over. Only what a member reports about itself counts.
   */
  #onHeartbeat(from: NodeId, { term, leading }: TermHeartbeat): void {
    if (term > this.#state.term && (leading || this.leading)) this.#enterTerm(term);
    if (term === this.#state.term && leading) this.#followerOf(from);
  }

  /**
   * Moves the log to the end of an installed snapshot. The snapshot's entries may have been decided in a later term
   * than this member has seen.
   */
  #onSnapshotInstalled(index: number, terms: LogTerms): void {
    if (index <= this.decidedIndex) return;
    const lastTerm = terms.runs.at(-1)?.term ?? 0;
    if (lastTerm > this.#state.term) this.#enterTerm(lastTerm);
    this.#state.installSnapshot(index, terms);
    if (this.role.kind !== 'leader' && this.seesLeader) this.#follower.answerDecided(this.#leader.node);
  }

  #isKnownOrNear(from: NodeId, term: number): boolean {
    if (isPlausibleTerm(term, this.#state.term)) return true;
    this.#outbox.emit({ type: 'implausible', from, term: { number: term, node: from } });
    return false;
  }

  #noteLeader(): void {
    if (this.#leader === this.#knownLeader) return;
    const { number, node } = this.#knownLeader;
    const isSame = number === this.#leader.number && node === this.#leader.node;
    if (!isSame) this.#outbox.emit({ type: 'leader-changed', term: this.#leader, former: this.#knownLeader });
    this.#knownLeader = this.#leader;
  }

  #noteHeartbeat(): void {
    const now = this.heartbeat();
    const before = this.#lastHeartbeat;
    this.#lastHeartbeat = now;
    if (before === undefined || (before.leading === now.leading && before.term === now.term)) return;
    this.#outbox.emit({ type: 'heartbeat-changed' });
  }
}
