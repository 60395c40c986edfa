/**
 * Recovery from collisions: acceptors that voted for different states in a fast round report their votes, and a fixed
 * rule picks the state for the next round from them. A vote is also a promise to vote for nothing else in its round, so
 * no prepare phase is needed. In coordinated recovery one member picks and informs the others; in uncoordinated
 * recovery every member picks.
 *
 * State: for each key the votes of the last round that had a collision. Invariant: what is voted for in a round was
 * proposed there, or picked from the votes of a majority in the round before.
 *
 * Paper: Lamport, "Fast Paxos" (Distributed Computing 2006), section 3.2.
 */
import type { NodeId } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import { majorityOf } from '../../quorum.ts';
import type { Cells } from '../registers/cells.ts';
import type { Mailbox } from '../registers/mailbox.ts';
import type { RegisterOptions } from '../replicated-registers.ts';
import type { Message, PaxosRegisterTypes, Round, Vote } from './messages.ts';
import { compareRounds } from './messages.ts';
import { fastQuorumOf, judge } from './quorums.ts';

/**
 * Who resolves a collision in a fast round: the first member on behalf of all (`coordinated`), or each acceptor for
 * itself (`uncoordinated`). If that takes too long, a proposer prepares a new ballot and completes the state that it
 * finds.
 */
export type Recovery = 'coordinated' | 'uncoordinated';

interface Collision {
  readonly round: Round;
  readonly votes: Map<NodeId, Vote>;
}

export class Collisions {
  readonly #members: readonly NodeId[];
  /** The members that resolve collisions. */
  readonly #pickers: readonly NodeId[];
  readonly #isPicker: boolean;
  readonly #cells: Cells<PaxosRegisterTypes>;
  readonly #mailbox: Mailbox<Message>;
  /** The last collision of each key. */
  readonly #last = new Map<string, Collision>();

  constructor(
    { self, members }: Pick<RegisterOptions<PaxosRegisterTypes>, 'self' | 'members'>,
    recovery: Recovery,
    cells: Cells<PaxosRegisterTypes>,
    mailbox: Mailbox<Message>,
  ) {
    this.#members = members;
    this.#pickers = recovery === 'coordinated' ? members.slice(0, 1) : members;
    this.#isPicker = this.#pickers.includes(self);
    this.#cells = cells;
    this.#mailbox = mailbox;
  }

  /**
   * Records an acceptor's vote. `reached` is the number of reachable members, this one included. A picker waits for all
   * their votes.
   */
  onVoted(from: NodeId, { key, round, state }: Extract<Message, { type: 'voted' }>, reached: number): void {
    const { cell } = this.#cells.get(key);
    const order = compareRounds(round, cell.accepted);
    if (order < 0 || round.ballot < cell.promised) return;
    // A state that another acceptor voted for is safe to vote for.
    if (order > 0) this.#vote(key, { round, state });
    const { votes } = this.tellVote(key, order > 0);
    votes.set(from, { round, state });
    if (!this.#isPicker || votes.size < Math.max(majorityOf(this.#members.length), reached)) return;
    const fastQuorum = fastQuorumOf(this.#members.length);
    const { newest, isChosen } = judge([...votes.values()], this.#members.length, () => fastQuorum);
    votes.clear();
    if (isChosen) return;
    this.#vote(key, { round: { ballot: round.ballot, step: round.step + 1 }, state: newest.state });
    this.tellVote(key, true);
  }

  #vote(key: Uint8Array, { round, state }: Vote): void {
    this.#cells.set(key, { promised: round.ballot, accepted: round, state });
  }

  /**
   * Reports this acceptor's last vote, once per round. After a collision the vote goes to the pickers. A picked state
   * goes to all members, so that they learn what is chosen.
   */
  tellVote(key: Uint8Array, isPicked = false): Collision {
    const name = bytesToMapKey(key);
    const { cell, receipt } = this.#cells.get(key);
    const { accepted: round, state } = cell;
    const last = this.#last.get(name);
    if (last !== undefined && compareRounds(last.round, round) === 0) return last;
    const collision = { round, votes: new Map<NodeId, Vote>() };
    this.#last.set(name, collision);
    // A picker needs all votes, and its own vote prompts the others to send theirs.
    for (const member of isPicked || this.#isPicker ? this.#members : this.#pickers) {
      this.#mailbox.send(member, { type: 'voted', phase: 0, key, round, state }, receipt);
    }
    return collision;
  }
}
