/**
 * A Raft candidate. It first collects pre-votes, which disrupts no leader. Only with a majority of them does it begin a
 * term and ask for votes (Ongaro, 2014, section 9.6: PreVote; Ongaro and Ousterhout, 2014, section 5.2).
 */
import type { NodeId } from '@kvorum/common';
import { majorityOf } from '../../quorum.ts';
import type { RaftMessageOf } from './messages.ts';
import type { RaftComponents } from './components.ts';

export class RaftCandidate {
  readonly kind = 'candidate';
  readonly #components: RaftComponents;
  /** The members that granted a pre-vote or, once the term has begun, a vote. The candidate itself is included. */
  #supporters: Set<NodeId>;
  #stands = false;

  constructor(components: RaftComponents) {
    this.#components = components;
    this.#supporters = new Set([components.self]);
  }

  /** Whether it has begun a term, and asks for votes. */
  get stands(): boolean {
    return this.#stands;
  }

  /** Whether it has the votes of a majority in its term; its own counts once it is on disk. */
  get elected(): boolean {
    return this.#stands && this.#hasMajority() && this.#components.state.isTermDurable;
  }

  #hasMajority(): boolean {
    return this.#supporters.size >= majorityOf(this.#components.others.length + 1);
  }

  start(): void {
    const { others, outbox, state } = this.#components;
    for (const member of others) {
      outbox.send(member, { type: 'ask-pre-vote', term: state.term + 1, ...this.#logEnd() });
    }
    this.#standIfSupported();
  }

  onPreVote(from: NodeId, { term }: RaftMessageOf<'pre-vote'>): void {
    if (this.#stands || term !== this.#components.state.term + 1) return;
    this.#supporters.add(from);
    this.#standIfSupported();
  }

  #standIfSupported(): void {
    if (this.#hasMajority()) this.stand();
  }

  /** Begins a term, and asks for votes. */
  stand(): void {
    const { others, outbox, self, state } = this.#components;
    state.enterTerm(state.term + 1);
    state.voteFor(self);
    this.#stands = true;
    this.#supporters = new Set([self]);
    outbox.emit({ type: 'standing', term: { number: state.term, node: self } });
    for (const member of others) {
      outbox.sendAfterPersist(member, { type: 'ask-vote', term: state.term, ...this.#logEnd() });
    }
  }

  /** Counts a vote. The caller has checked that the vote is for the current term. */
  onVote(from: NodeId): void {
    if (this.#stands) this.#supporters.add(from);
  }

  #logEnd(): { readonly lastTerm: number; readonly logLength: number } {
    const { lastTerm, log } = this.#components.state;
    return { lastTerm, logLength: log.length };
  }
}
