/**
 * A member's proposer for one register. It serves operations in batches, one batch at a time. A proposer that knows the
 * last chosen state, and may build on it, sends the accept for the next state at once. Otherwise it prepares a ballot
 * first.
 *
 * State: the phase, the answers in it, and the results of each attempt. Invariant: an operation changes the register at
 * most once, because each state records the last change of every member.
 */
import type { NodeId, Versioned } from '@kvorum/common';
import { majorityOf } from '../../quorum.ts';
import type { ReservingClock, Timestamp } from '../registers/timestamp.ts';
import type { RegisterOperation } from '../replicated-registers.ts';
import type { Cell, Message, Round, State, Vote } from './messages.ts';
import { changeOf, compareRounds, compareVotes, emptyState, isSameState, versioned } from './messages.ts';
import { fastQuorumOf, judge } from './quorums.ts';

export interface Waiting {
  readonly ticket: number;
  readonly operation: RegisterOperation;
}

type Phase =
  | { readonly type: 'idle' }
  | { readonly type: 'query' }
  | { readonly type: 'prepare'; readonly ballot: Timestamp }
  | ({ readonly type: 'accept'; readonly results: readonly unknown[] } & Vote);

/**
 * Who may skip the prepare phase in the round after one that chose a state: nobody; the ballot's coordinator, which has
 * no competitor, so that a majority is enough; or anyone, which needs the larger quorums of Fast Paxos.
 */
export type Successor = 'nobody' | 'coordinator' | 'anyone';

export interface ProposerHost {
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly successor: Successor;
  readonly clock: ReservingClock;
  /** How many members answered in the last heartbeat round, this one included. */
  reached(): number;
  /** Whether enough members are reachable for a fast round. */
  mayBeFast(): boolean;
  /** Reports that a fast quorum answered the heartbeats, but did not answer the accept in time. */
  onFastRoundLate(): void;
  /** What this member has accepted itself. */
  cell(key: Uint8Array): Cell;
  /** Returns a new phase number whose answers go to this proposer, and retires `before` (0 if there is none). */
  nextPhase(proposer: Proposer, before: number): number;
  onIdle(proposer: Proposer, before: number): void;
  send(to: NodeId, message: Message, receipt: number): void;
  finish(ticket: number, result: unknown): void;
  refuse(ticket: number): void;
}

/**
 * How far a proposer skips ahead per lost race. It exceeds the ballots that the members use up during one accept phase.
 */
const LEAD_PER_RACE = 8;

export class Proposer {
  readonly key: Uint8Array;
  readonly #host: ProposerHost;
  readonly #roundsMax: number;
  readonly #majority: number;
  readonly #fastQuorum: number;
  #phase: Phase = { type: 'idle' };
  #number = 0;
  readonly #found = new Map<NodeId, Vote>();
  readonly #refused = new Set<NodeId>();
  /** Each acceptor's last reported vote after a collision. */
  readonly #votes = new Map<NodeId, Vote>();
  #queue: Waiting[] = [];
  #waiting: readonly Waiting[] = [];
  /** For each attempted change, the results of the operations if it is chosen. */
  readonly #attempts = new Map<Timestamp, readonly unknown[]>();
  /** The races lost since the current batch began. */
  #races = 0;
  /** The state that the last query found without finding it chosen. */
  #lastSeen: State = emptyState;
  #roundsLeft = 0;
  /** The last round in which this proposer sent an accept. It proposes no other state in that round. */
  #proposed: Round = { ballot: 0, step: 0 };
  /** The highest ballot that any member is known to have promised. No fast round is possible below it. */
  #promised: Timestamp = 0;
  /** What was chosen last, as far as this member knows. */
  #chosen: Vote | undefined;

  constructor(key: Uint8Array, host: ProposerHost, roundsMax: number) {
    this.key = key;
    this.#host = host;
    this.#roundsMax = roundsMax;
    this.#majority = majorityOf(host.members.length);
    this.#fastQuorum = fastQuorumOf(host.members.length);
    const { accepted, state } = host.cell(key);
    // The initial empty state counts as chosen without a majority.
    if (accepted.ballot === 0 && accepted.step === 0) this.#chosen = { round: accepted, state };
  }

  /** Whether the proposer can skip the prepare phase of its next change, and so is worth keeping. */
  get mayGoOn(): boolean {
    return this.#chosen !== undefined && this.#mayFollow(this.#chosen.round);
  }

  add(waiting: Waiting): void {
    this.#queue.push(waiting);
    if (this.#phase.type === 'idle') this.#begin();
  }

  /** Handles lost messages and unreachable members: retransmits, falls back on a new ballot, or times out. */
  onHeartbeatRound(): void {
    this.#roundsLeft -= 1;
    if (this.#roundsLeft <= 0 && this.#attempts.size === 0) {
      for (const { ticket } of this.#waiting) this.#host.refuse(ticket);
      this.#end();
    } else if (this.#phase.type === 'accept' && this.#quorumOf(this.#phase.round) > this.#majority) {
      this.#host.onFastRoundLate();
      this.#prepare();
    } else if (this.#phase.type === 'query' && this.#found.size >= this.#majority) {
      this.#prepare();
    } else {
      this.#ask();
    }
  }

  #begin(): void {
    if (this.#queue.length === 0) return;
    this.#waiting = this.#queue;
    this.#queue = [];
    this.#roundsLeft = this.#roundsMax;
    const readsOnly = this.#waiting.every(({ operation }) => operation.kind === 'read');
    const chosen = this.#chosen;
    const { accepted } = this.#host.cell(this.key);
    const isBehind = chosen === undefined || compareRounds(accepted, chosen.round) > 0;
    if (readsOnly) this.#enter({ type: 'query' });
    else if (!isBehind && this.#mayFollow(chosen.round)) this.#proceed(chosen, false);
    // No prepare is needed: the proposer only has to learn the chosen state.
    else if (this.#mayFollow(accepted)) this.#enter({ type: 'query' });
    else this.#prepare();
  }

  /**
   * Whether this member may propose in the round after `round` without a prepare, provided that `round` chose a state.
   */
  #mayFollow(round: Round): boolean {
    const host = this.#host;
    if (round.ballot < Math.max(this.#promised, host.cell(this.key).promised)) return false;
    if (host.successor === 'anyone') return host.mayBeFast();
    return host.successor === 'coordinator' && round.ballot > 0 && compareRounds(round, this.#proposed) === 0;
  }

  #quorumOf({ step }: Round): number {
    return this.#host.successor === 'anyone' && step > 0 ? this.#fastQuorum : this.#majority;
  }

  #enter(phase: Phase): void {
    if (phase.type === 'accept') this.#proposed = phase.round;
    this.#phase = phase;
    this.#number = this.#host.nextPhase(this, this.#number);
    this.#found.clear();
    this.#refused.clear();
    this.#ask();
  }

  /**
   * Starts the prepare phase. A proposer that has lost races skips ahead, so that its ballot beats those of newly
   * arriving proposers.
   */
  #prepare(): void {
    this.#enter({ type: 'prepare', ballot: this.#host.clock.next(LEAD_PER_RACE * this.#races) });
  }

  /** Asks the members that have not answered in this phase. */
  #ask(): void {
    const message = this.#message();
    if (message === undefined) return;
    const receipt = message.type === 'query' ? 0 : this.#host.clock.receipt;
    for (const member of this.#host.members) {
      if (!this.#found.has(member)) this.#host.send(member, message, receipt);
    }
  }

  #message(): Message | undefined {
    const phase = this.#phase;
    const common = { phase: this.#number, key: this.key };
    switch (phase.type) {
      case 'idle':
        return undefined;
      case 'query':
        return { type: 'query', ...common };
      case 'prepare':
        return { type: 'prepare', ...common, ballot: phase.ballot };
      case 'accept':
        return { type: 'accept', ...common, round: phase.round, state: phase.state };
    }
  }

  onFound(from: NodeId, { phase: number, accepted, state }: Extract<Message, { type: 'found' }>): void {
    const phase = this.#phase;
    if (number !== this.#number || (phase.type !== 'query' && phase.type !== 'prepare')) return;
    this.#found.set(from, { round: accepted, state });
    if (this.#found.size < this.#majority) return;
    const members = this.#host.members.length;
    const { newest, isChosen } = judge([...this.#found.values()], members, (round) => this.#quorumOf(round));
    if (phase.type === 'prepare') this.#recover(phase.ballot, newest, isChosen);
    else if (isChosen) this.#proceed(newest, true);
    // One more answer may show that a round has chosen.
    else if (this.#found.size < Math.min(this.#host.reached(), members)) return;
    else this.#lookAgain(newest.state);
  }

  /**
   * Queries again while another proposer makes progress, since a new ballot would disrupt it. Takes over if the state
   * has not changed.
   */
  #lookAgain(seen: State): void {
    const standsStill = isSameState(seen, this.#lastSeen);
    this.#lastSeen = seen;
    if (standsStill) this.#prepare();
    else this.#enter({ type: 'query' });
  }

  /** Handles the vote that an acceptor broadcasts when a collision is resolved. */
  onVoted(from: NodeId, vote: Vote): void {
    this.#votes.set(from, vote);
    const phase = this.#phase;
    if (phase.type !== 'accept' && phase.type !== 'query') return;
    const last = phase.type === 'accept' ? phase.round : this.#chosen?.round;
    if (last !== undefined && compareRounds(vote.round, last) <= 0) return;
    const votes = [...this.#votes.values()].filter((other) => compareVotes(other, vote) === 0);
    if (votes.length >= this.#fastQuorum) this.#proceed(vote, false);
  }

  /**
   * Continues from a chosen state. `isFresh` means that it was still the latest state at some time after the batch
   * began.
   */
  #proceed(chosen: Vote, isFresh: boolean): void {
    this.#chosen = chosen;
    const earlier = this.#attempts.get(changeOf(chosen.state, this.#host.self));
    if (earlier !== undefined) {
      this.#finish(earlier);
      return;
    }
    const { state, results } = this.#apply(chosen.state);
    const { ballot, step } = chosen.round;
    if (state !== chosen.state && this.#mayFollow(chosen.round)) {
      this.#enter({ type: 'accept', round: { ballot, step: step + 1 }, state, results });
    } else if (state !== chosen.state) this.#prepare();
    else if (isFresh) this.#finish(results);
    else this.#enter({ type: 'query' });
  }

  /** Continues after a majority has promised `ballot`. */
  #recover(ballot: Timestamp, { state: base }: Vote, isChosen: boolean): void {
    const earlier = this.#attempts.get(changeOf(base, this.#host.self));
    const { state, results } = earlier === undefined ? this.#apply(base) : { state: base, results: earlier };
    if (isChosen && state === base) this.#finish(results);
    else this.#enter({ type: 'accept', round: { ballot, step: 0 }, state, results });
  }

  #apply(base: State): { readonly state: State; readonly results: readonly unknown[] } {
    let { version } = base;
    let current: Versioned | undefined = versioned(base);
    const results = this.#waiting.map(({ operation }) => {
      const { next, result } = operation.apply(current, version + 1);
      if (next !== current) version += 1;
      current = next;
      return result;
    });
    if (version === base.version) return { state: base, results };
    const change = this.#host.clock.next();
    this.#attempts.set(change, results);
    const others = base.changes.filter((one) => one !== changeOf(base, this.#host.self));
    return { state: { version, value: current?.value, changes: [...others, change] }, results };
  }

  onAccepted(from: NodeId, { phase: number }: Extract<Message, { type: 'accepted' }>): void {
    const phase = this.#phase;
    if (number !== this.#number || phase.type !== 'accept') return;
    this.#found.set(from, phase);
    if (this.#found.size < this.#quorumOf(phase.round)) return;
    this.#chosen = { round: phase.round, state: phase.state };
    this.#finish(phase.results);
  }

  /**
   * Handles an acceptor's refusal. Another proposer is ahead. Two proposers that retry at once could livelock, so each
   * queries first, which gives the one with the higher ballot time to finish.
   */
  onRefused(from: NodeId, { phase: number, promised }: Extract<Message, { type: 'refused' }>): void {
    if (number !== this.#number || this.#phase.type === 'idle' || !this.#host.clock.see(promised)) return;
    this.#refused.add(from);
    this.#promised = Math.max(this.#promised, promised);
    const isFast = this.#phase.type === 'accept' && this.#quorumOf(this.#phase.round) > this.#majority;
    // It may still succeed without that member.
    if (isFast && this.#host.reached() - this.#refused.size >= this.#fastQuorum) return;
    this.#races += 1;
    this.#enter({ type: 'query' });
  }

  #finish(results: readonly unknown[]): void {
    for (const [place, { ticket }] of this.#waiting.entries()) this.#host.finish(ticket, results[place]);
    this.#end();
  }

  #end(): void {
    this.#waiting = [];
    this.#attempts.clear();
    this.#races = 0;
    this.#phase = { type: 'idle' };
    this.#begin();
    if (this.#phase.type === 'idle') this.#host.onIdle(this, this.#number);
  }
}
