/**
 * The durable state of a member: term, vote and log (Ongaro and Ousterhout, "In Search of an Understandable Consensus
 * Algorithm", 2014, figure 2).
 */
import type { NodeId } from '@kvorum/common';
import { TermState } from '../term-log/term-state.ts';
import type { RaftHardState, RecoveredRaft } from './types.ts';

const NO_VOTE = 0;

export class RaftState extends TermState<RaftHardState> {
  /** The candidate that has this member's vote. It is set at most once per term. */
  #votedFor: NodeId;

  constructor(recovered: RecoveredRaft) {
    super(recovered);
    this.#votedFor = recovered.hardState.votedFor;
  }

  /** Whether a log with this last term and length is at least as up to date as this one (section 5.4.1). */
  isUpToDate(lastTerm: number, logLength: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && logLength >= this.log.length);
  }

  /** Begins a term, in which this member has not voted yet. */
  override enterTerm(term: number): void {
    super.enterTerm(term);
    this.#votedFor = NO_VOTE;
  }

  /**
   * Votes for the candidate, unless this member has voted in this term. Returns whether the candidate holds its vote.
   */
  voteFor(candidate: NodeId): boolean {
    if (this.#votedFor === NO_VOTE) {
      this.#votedFor = candidate;
      this.hardStateChanged = true;
    }
    return this.#votedFor === candidate;
  }

  /**
   * Rewrites a stop-sign of an earlier term as an entry of this term. No entry can follow a stop-sign, and an entry of
   * an earlier term cannot be committed by counting replicas (section 5.4.2).
   */
  renewStopSign(): void {
    const last = this.log.length - 1;
    const stopSign = this.log.at(last);
    this.cut(last);
    this.append(stopSign);
  }

  protected override hardState(): RaftHardState {
    return { ...this.termHardState(), votedFor: this.#votedFor };
  }
}
