/**
 * Linearizable reads without a log write: the leader notes its decided index, has a majority confirm that its ballot is
 * still the highest promised, and serves the reads that arrived before that round (ReadIndex: Ongaro, "Consensus:
 * Bridging Theory and Practice", 2014, section 6.4, carried over to ballots).
 *
 * A _race_ is a read round that asks all members. Later rounds ask only the fastest of them that complete a majority,
 * because each message costs CPU time at both ends (the "thrifty" variant of Moraru, Andersen and Kaminsky, "There Is
 * More Consensus in Egalitarian Parliaments", 2013, section 6). The others are asked too if another step runs before a
 * majority has confirmed, except for the first few steps that bring more reads. A heartbeat round calls for a new race
 * if it finds a read unconfirmed, a member silent, or the last race `ROUNDS_PER_RACE` read rounds ago.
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

/** About this many read rounds of a rarely read group can wait for a member that has become slow. */
const ROUNDS_PER_RACE = 8;
/** Concurrent readers queue behind every round. More waiting reads than this suggest that a member is slow. */
const USUAL_WAITING_MAX = 8;

const nobody: readonly NodeId[] = [];

export class ReadRounds {
  readonly #majority: number;
  /** The other members, the fastest to answer first. */
  #others: readonly NodeId[];
  /** How many members a round asks at first. */
  #askedFirst: number;
  #lastRound = 0;
  #lastRace = 0;
  #current: Round | undefined;
  #waiting: number[] = [];
  /** Whether this step has added a read. */
  #hasNewRead = false;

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
    this.#hasNewRead = true;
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
    const isUsualWait = this.#hasNewRead && this.#waiting.length <= USUAL_WAITING_MAX;
    this.#hasNewRead = false;
    if (round === undefined || round.asked === this.#others.length || (round.asked > 0 && isUsualWait))
      return { round: 0, members: nobody };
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
    if (this.#askedFirst >= this.#majority) this.#endRace(round);
    return round;
  }

  #endRace({ number, confirmed }: Round): void {
    this.#others = [...confirmed, ...this.#others.filter((member) => !confirmed.has(member))];
    this.#lastRace = number;
    this.#askedFirst = this.#majority - 1;
  }

  /**
   * Asks all members again if a request may be lost, or another member may be fastest now. `replies` has the members
   * that answered the heartbeat. Returns whether a round is repeated.
   */
  onHeartbeatRound(replies: ReadonlyMap<NodeId, unknown>): boolean {
    const isRaceOld = this.#lastRound - this.#lastRace >= ROUNDS_PER_RACE;
    const isAnySilent = this.#others.some((member) => !replies.has(member));
    if (this.#current !== undefined || isRaceOld || isAnySilent) this.#askedFirst = this.#others.length;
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
