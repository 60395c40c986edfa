/**
 * A member of a group whose leaders replicate a log term by term: keeps to terms, and dispatches to the role that the member has. How a
 * leader comes about is the protocol's.
 *
 * Time is counted in heartbeat rounds, and nothing is drawn at random: how long a member without a leader waits before it stands
 * follows from its place among the members and from the term.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../entry.ts';
import { invariant } from '../invariant.ts';
import type { Outbox } from '../outbox.ts';
import type { Effects, Input, Refusal, ReplicatedLog, Term } from '../replicated-log.ts';
import type { TermLogMessage } from './messages.ts';
import { isTermLogMessage } from './messages.ts';
import type { TermParts } from './parts.ts';
import { TermFollower } from './term-follower.ts';
import type { TermLeader } from './term-leader.ts';
import type { TermState } from './term-state.ts';
import type { TermRun } from './terms.ts';
import { isPlausibleTerm, LogTerms } from './terms.ts';
import type { TermHardState, TermHeartbeat, TermLogTypes } from './types.ts';

/** Nobody waits for a word about these when they come too late. */
const answers: ReadonlySet<string> = new Set([
  'outdated',
  'appended',
  'unmatched',
  'leader-checked',
  'vote',
  'promise',
]);

interface ReplicaParts<M, H extends TermHardState> extends TermParts {
  readonly state: TermState<H>;
  readonly outbox: Outbox<TermLogTypes<M | TermLogMessage, H>>;
}

/** `M`: the messages by which a leader comes about; `H`: what is on disk; `C`: a member that wants to lead. */
export abstract class TermReplica<
  M extends { readonly type: string; readonly term: number },
  H extends TermHardState,
  C extends { readonly kind: 'candidate' },
> implements ReplicatedLog<TermLogTypes<M | TermLogMessage, H>> {
  readonly #parts: ReplicaParts<M, H>;
  readonly #state: TermState<H>;
  readonly #outbox: Outbox<TermLogTypes<M | TermLogMessage, H>>;
  readonly #follower: TermFollower;
  protected role: TermFollower | C | TermLeader;
  /** The last leader that it heard of, itself included. */
  #leader: Term = { number: 0, node: 0 };
  /** What it was when the last step ended. */
  #knownLeader = this.#leader;
  /** Whether the leader of this term showed itself since the last round ended, and how many rounds ended without that. */
  #heardLeader = false;
  protected silentRounds = 0;
  #lastHeartbeat: TermHeartbeat | undefined;

  protected constructor(parts: ReplicaParts<M, H>) {
    this.#parts = parts;
    this.#state = parts.state;
    this.#outbox = parts.outbox;
    this.#follower = new TermFollower(parts);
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
        if (this.#parts.others.includes(from) && this.#isKnownOrNear(from, message.term)) this.onMessage(from, message);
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

  /** It would go on for ever otherwise. */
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

  /** Of this member's term. */
  protected abstract onElectionMessage(from: NodeId, message: M): void;

  /** Somebody may have supported it, or its own word is on disk: it leads if that is enough. */
  protected abstract onSupport(): void;

  /** It misses a leader for long enough to want to lead; called each round until there is one. */
  protected abstract stand(): void;

  /** Whether this leader must make room. */
  protected abstract isCutOff(leader: TermLeader): boolean;

  /** The leader of its term asks it to take its place: nobody has to miss that one first. */
  protected abstract takeOver(): void;

  #enterTerm(term: number): void {
    this.#follow();
    this.#state.enterTerm(term);
  }

  /** The sender leads this member's term. */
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
      // With a stalled disk it would hold everyone up.
      if (stalled) this.role.askMostMatched(replies.keys());
      if (this.isCutOff(this.role) || stalled) this.#follow();
      return;
    }
    this.silentRounds = this.#heardLeader ? 0 : this.silentRounds + 1;
    this.#heardLeader = false;
    if (!stalled && this.silentRounds >= this.#roundsToWait) this.stand();
  }

  /**
   * Papers draw it at random, so that two seldom stand at the same time. Here one member goes first, another one in each term, and the
   * others a round later, each when its own round ends; two rounds later in a new group, whose members do not start at the same time.
   */
  get #roundsToWait(): number {
    if (this.hasTurn(this.#state.term + 1)) return 1;
    return this.#state.term === 0 ? 3 : 2;
  }

  /** Whether this member is the one of them that goes first for this term. */
  protected abstract hasTurn(term: number): boolean;

  /**
   * A heartbeat counts for what an empty append and its answer would say: that a leader is there, or that one's term is over. What
   * a member says of others is not asked.
   */
  #onHeartbeat(from: NodeId, { term, leading }: TermHeartbeat): void {
    if (term > this.#state.term && (leading || this.leading)) this.#enterTerm(term);
    if (term === this.#state.term && leading) this.#followerOf(from);
  }

  /** What the state covers may have been decided in a later term than this member has heard of. */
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
