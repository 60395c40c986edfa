/**
 * The follower role: it makes its log match the leader's. The replica has checked that each message is of the current
 * term.
 */
import type { NodeId } from '@kvorum/common';
import type { TermMessageOf } from './messages.ts';
import type { TermComponents } from './components.ts';

export class TermFollower {
  readonly kind = 'follower';
  readonly #components: TermComponents;

  constructor(components: TermComponents) {
    this.#components = components;
  }

  onAppend(from: NodeId, message: TermMessageOf<'append'>): void {
    const { state } = this.#components;
    if (!state.matches(message.from, message.termBefore)) return this.#answerUnmatched(from, message);
    state.takeEntries(message.from, message.entriesTerm, message.entries);
    // Local entries beyond the appended ones may come from another leader, so they do not count as matched.
    const matchedIndex = message.from + message.entries.length;
    state.decide(Math.min(message.decidedIndex, matchedIndex));
    this.#answerAppended(from, matchedIndex);
  }

  /**
   * Rejects an append, with a hint of where the logs may match. The hint saves the leader one probe per entry, and
   * never points below the decided prefix.
   */
  #answerUnmatched(to: NodeId, { from, termBefore }: TermMessageOf<'append'>): void {
    const { outbox, state } = this.#components;
    const agreed = state.logTerms.mayAgree(Math.min(from, state.log.length), termBefore);
    const hintIndex = Math.max(agreed, state.decidedIndex);
    const hintTerm = state.logTerms.before(hintIndex);
    outbox.sendAfterPersist(to, { type: 'unmatched', term: state.term, from, hintIndex, hintTerm });
  }

  onCommit({ decidedIndex }: TermMessageOf<'commit'>): void {
    this.#components.state.decide(decidedIndex);
  }

  onOfferSnapshot(from: NodeId, { index }: TermMessageOf<'offer-snapshot'>): void {
    const { outbox, state } = this.#components;
    if (index > state.decidedIndex) outbox.emit({ type: 'snapshot-needed', from, atLeast: index });
    else this.answerDecided(from);
  }

  /** Acknowledges the decided prefix, which every later leader's log contains. */
  answerDecided(leader: NodeId): void {
    this.#answerAppended(leader, this.#components.state.decidedIndex);
  }

  #answerAppended(to: NodeId, matchedIndex: number): void {
    const { outbox, state } = this.#components;
    outbox.sendAfterPersist(to, { type: 'appended', term: state.term, matchedIndex });
  }

  /**
   * Confirms the leader. The answer needs no disk write: a vote in a later term, which would invalidate it, is on disk
   * before it counts.
   */
  onCheckLeader(from: NodeId, { term, round }: TermMessageOf<'check-leader'>): void {
    this.#components.outbox.send(from, { type: 'leader-checked', term, round });
  }
}
