/**
 * The leader role: it orders entries, replicates its log, and decides the entries that a majority has on disk (Ongaro
 * and Ousterhout, 2014, section 5.3).
 *
 * Invariants: its log only grows; it counts towards a quorum only with entries that are on its disk, although it sends
 * them earlier (Ongaro, 2014, section 10.2.1).
 */
import type { NodeId } from '@kvorum/common';
import { majorityOf } from '../../quorum.ts';
import { ReadRounds } from '../../read-rounds.ts';
import type { Refusal, Term } from '../../replicated-log.ts';
import type { TermMessageOf } from './messages.ts';
import type { TermComponents } from './components.ts';
import { Progress } from './progress.ts';
import type { TermHeartbeat } from './types.ts';

export abstract class TermLeader {
  readonly kind = 'leader';
  readonly term: Term;
  protected readonly components: TermComponents;
  readonly #majority: number;
  readonly #reads: ReadRounds;
  readonly #progress: ReadonlyMap<NodeId, Progress>;
  /** The position whose decision proves that every entry which an earlier leader committed is decided. */
  readonly #inheritedIndex: number;
  #roundsWithoutQuorum = 0;
  /** The member to transfer leadership to at the end of this step. */
  #successor: NodeId | undefined;

  /** Starts to lead. The log must already hold all inherited entries. The first probe of each member is at `from`. */
  constructor(components: TermComponents, from: number) {
    const { others, outbox, self, state } = components;
    this.components = components;
    this.term = { number: state.term, node: self };
    this.#majority = majorityOf(others.length + 1);
    this.#reads = new ReadRounds(others);
    this.#progress = new Map(others.map((member) => [member, new Progress(from)]));
    this.#inheritedIndex = state.log.length;
    outbox.emit({ type: 'leading', term: this.term });
  }

  get hasQuorum(): boolean {
    return this.#roundsWithoutQuorum === 0;
  }

  /** The number of consecutive heartbeat rounds that ended without a majority. */
  get roundsWithoutQuorum(): number {
    return this.#roundsWithoutQuorum;
  }

  /** Transfers leadership to the one of `members` that has matched the most of this log. */
  askMostMatched(members: Iterable<NodeId>): void {
    const matched = (member: NodeId): number => this.#progress.get(member)?.matchedIndex ?? 0;
    const successor = [...members].sort((a, b) => matched(b) - matched(a))[0];
    if (successor !== undefined) this.#askToLead(successor);
  }

  transferTo(member: NodeId): void {
    this.#successor = member;
  }

  #askToLead(member: NodeId): void {
    this.components.outbox.send(member, { type: 'timeout-now', term: this.term.number });
  }

  read(ticket: number): void {
    this.#reads.add(ticket);
  }

  onAppended(from: NodeId, { matchedIndex }: TermMessageOf<'appended'>): void {
    this.#progress.get(from)?.onMatched(matchedIndex);
    this.decideMatched();
  }

  onUnmatched(from: NodeId, message: TermMessageOf<'unmatched'>): void {
    const { log, logTerms } = this.components.state;
    this.#progress.get(from)?.onUnmatched(message, logTerms, log.length);
  }

  onLeaderChecked(from: NodeId, { round }: TermMessageOf<'leader-checked'>): void {
    this.#reads.confirm(from, round);
  }

  /**
   * Decides what a majority has on disk. Called after an acknowledgement, and after the leader's own write completes.
   */
  decideMatched(): void {
    const { state } = this.components;
    const matched = [state.durableLength, ...[...this.#progress.values()].map((progress) => progress.matchedIndex)];
    matched.sort((a, b) => b - a);
    const index = matched[this.#majority - 1] as number;
    if (this.mayDecide(index)) state.decide(index);
  }

  /** Whether entries below `index` are decided because a majority has them. */
  protected abstract mayDecide(index: number): boolean;

  /** Checks for a quorum, and retransmits what may have been lost. */
  onHeartbeatRound(replies: ReadonlyMap<NodeId, TermHeartbeat>, delayed?: ReadonlySet<NodeId>): void {
    const hadQuorum = this.hasQuorum;
    this.#roundsWithoutQuorum = replies.size + 1 >= this.#majority ? 0 : this.#roundsWithoutQuorum + 1;
    if (hadQuorum && !this.hasQuorum) {
      this.#refuseReads('no-quorum');
      this.components.outbox.emit({ type: 'quorum-lost', term: this.term });
    }
    for (const [member, progress] of this.#progress) {
      if (delayed?.has(member) === true) continue;
      progress.onRound(this.components.limits.stalledAcceptRoundsMax);
      const known = replies.get(member)?.decidedIndex;
      if (known !== undefined && progress.inFlight === 0) progress.decidedSent = known;
    }
    // The reads are retried in a new round, so that answers to the earlier one do not count.
    if (this.#reads.onHeartbeatRound(replies)) for (const ticket of this.#reads.drain()) this.#reads.add(ticket);
  }

  /** Ends the step: sends each member the entries that it lacks, and starts a read round. */
  flush(): void {
    for (const [member, progress] of this.#progress) this.#replicate(member, progress);
    this.#serveReads();
    this.#askSuccessor();
  }

  /** Runs after replication, so that the successor has every entry of this leader when it starts its election. */
  #askSuccessor(): void {
    const to = this.#successor;
    this.#successor = undefined;
    const progress = to === undefined ? undefined : this.#progress.get(to);
    if (to === undefined || progress === undefined || progress.probing) return;
    const { limits, outbox, state } = this.components;
    const hasAll = progress.nextIndex === state.log.length;
    if (!hasAll || !state.log.endsWithin(progress.matchedIndex, limits.messageEntryBytesMax)) return;
    this.#askToLead(to);
    outbox.emit({ type: 'leader-transferred', term: this.term, to });
  }

  #replicate(member: NodeId, progress: Progress): void {
    const { limits, outbox, state } = this.components;
    const { decidedIndex, log, term } = state;
    if (progress.nextIndex < log.compactedIndex) {
      if (!progress.awaiting) outbox.send(member, { type: 'offer-snapshot', term, index: log.compactedIndex });
      progress.awaiting = true;
      return;
    }
    if (progress.probing) {
      if (!progress.awaiting) this.#append(member, progress);
      return;
    }
    while (progress.nextIndex < log.length && progress.inFlight < limits.acceptsInFlightMax) {
      this.#append(member, progress);
    }
    const known = Math.min(progress.matchedIndex, decidedIndex);
    if (known <= progress.decidedSent) return;
    outbox.send(member, { type: 'commit', term, decidedIndex: known });
    progress.decidedSent = known;
  }

  #append(member: NodeId, progress: Progress): void {
    const { limits, outbox, state } = this.components;
    const { decidedIndex, log, logTerms, term } = state;
    const from = progress.nextIndex;
    const ofOneTerm = logTerms.endOfRun(from, log.length) - from;
    const isBare = progress.probing && progress.isUnanswered;
    const entries = isBare ? [] : log.chunk(from, limits.messageEntryBytesMax).slice(0, ofOneTerm);
    const end = from + entries.length;
    const termBefore = logTerms.before(from);
    const entriesTerm = entries.length > 0 ? logTerms.before(end) : termBefore;
    outbox.send(member, { type: 'append', term, from, termBefore, entriesTerm, entries, decidedIndex });
    progress.onSent(end);
    progress.decidedSent = Math.max(progress.decidedSent, Math.min(decidedIndex, end));
  }

  #serveReads(): void {
    const { outbox, state } = this.components;
    // Until then, an entry that an earlier leader acknowledged may not be known here as decided (Ongaro, 2014, section
    // 6.4).
    if (state.decidedIndex < this.#inheritedIndex) return;
    this.#finishReads();
    this.#reads.start(state.decidedIndex);
    const { round, members } = this.#reads.ask();
    for (const member of members) outbox.send(member, { type: 'check-leader', term: state.term, round });
    // In a group of one, the round is confirmed at once.
    this.#finishReads();
  }

  #finishReads(): void {
    const served = this.#reads.finish();
    for (const ticket of served?.tickets ?? [])
      this.components.outbox.readOutcome({ ticket, index: served?.index ?? 0 });
  }

  #refuseReads(refusal: Refusal): void {
    for (const ticket of this.#reads.drain()) this.components.outbox.readOutcome({ ticket, refusal });
  }

  /** Stops leading, and refuses every unserved read. */
  stepDown(): void {
    this.#refuseReads('not-leader');
    this.components.outbox.emit({ type: 'stepped-down', term: this.term });
  }
}
