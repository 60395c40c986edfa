/**
 * Linearizable reads without a log write: the leader notes its decided index, has a majority confirm that its ballot is
 * still the highest promised, and serves the reads that arrived before that round (ReadIndex: Ongaro, "Consensus:
 * Bridging Theory and Practice", 2014, section 6.4, carried over to ballots).
 *
 * The first read round after a heartbeat round asks all members. Until the next heartbeat round, only the fastest of
 * them that complete a majority are asked, because each message costs CPU time at both ends (the "thrifty" variant of
 * Moraru, Andersen and Kaminsky, "There Is More Consensus in Egalitarian Parliaments", 2013, section 6). The others are
 * asked too if another step runs before a majority has confirmed.
 *
 * Invariants: round numbers are unique within the ballot; a read that arrives during a round waits for the next one; no
 * round starts before every inherited entry is decided.
 */
import type { NodeId } from '@kvorum/common';
import { majorityOf } from './quorum.ts';

interface Round {
  readonly number: number;
  /** The decided index when the round began. */
  readonly index: number;
  readonly tickets: readonly number[];
  readonly confirmed: Set<NodeId>;
  /** How many members of `#others` were asked, counted from its start. */
  asked: number;
}

const nobody: readonly NodeId[] = [];

export class ReadRounds {
  readonly #majority: number;
  /** The other members, the fastest to answer first. */
  #others: readonly NodeId[];
  /** How many members a round asks at first. */
  #askedFirst: number;
  #lastRound = 0;
  #current: Round | undefined;
  #waiting: number[] = [];

  constructor(others: readonly NodeId[]) {
    this.#others = others;
    this.#askedFirst = others.length;
    this.#majority = majorityOf(others.length + 1);
  }

  /** Whether any read is not served yet. */
  get waiting(): boolean {
    return this.#waiting.length > 0 || this.#current !== undefined;
  }

  add(ticket: number): void {
    this.#waiting.push(ticket);
  }

  /** Starts a round if reads are waiting and no round is in flight. */
  start(decidedIndex: number): void {
    if (this.#current !== undefined || this.#waiting.length === 0) return;
    this.#lastRound += 1;
    const tickets = this.#waiting;
    this.#waiting = [];
    this.#current = { number: this.#lastRound, index: decidedIndex, tickets, confirmed: new Set(), asked: 0 };
  }

  /** Returns the members to ask for confirmation of the current round. Called once per step. */
  ask(): { readonly round: number; readonly members: readonly NodeId[] } {
    const round = this.#current;
    if (round === undefined || round.asked === this.#others.length) return { round: 0, members: nobody };
    const members = this.#others.slice(round.asked, round.asked === 0 ? this.#askedFirst : undefined);
    round.asked += members.length;
    return { round: round.number, members: members.filter((member) => !round.confirmed.has(member)) };
  }

  confirm(from: NodeId, round: number): void {
    if (this.#current?.number === round) this.#current.confirmed.add(from);
  }

  /** Ends the round and returns its reads, if a majority including the leader has confirmed it. */
  finish(): { readonly index: number; readonly tickets: readonly number[] } | undefined {
    const round = this.#current;
    if (round === undefined || round.confirmed.size + 1 < this.#majority) return undefined;
    this.#current = undefined;
    if (this.#askedFirst >= this.#majority) this.#preferFirst(round.confirmed);
    return round;
  }

  #preferFirst(answered: ReadonlySet<NodeId>): void {
    this.#others = [...answered, ...this.#others.filter((member) => !answered.has(member))];
    this.#askedFirst = this.#majority - 1;
  }

  /**
   * Asks all members again, since a request may be lost or another member may be fastest now. Returns whether a round
   * is repeated.
   */
  onHeartbeatRound(): boolean {
    this.#askedFirst = this.#others.length;
    if (this.#current !== undefined) this.#current.asked = 0;
    return this.#current !== undefined;
  }

  /** Removes and returns the tickets of all unserved reads. */
  drain(): number[] {
    const tickets = [...(this.#current?.tickets ?? []), ...this.#waiting];
    this.#current = undefined;
    this.#waiting = [];
    return tickets;
  }
}
