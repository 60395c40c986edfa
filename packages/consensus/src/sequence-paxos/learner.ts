/**
 * A learner is a member that may have lost promises or accepted entries, because its disk was corrupted or holds an
 * outdated copy of its data. Safety depends on that state. So until it has recovered, a learner neither votes nor
 * starts elections: it follows leaders that were elected without it.
 *
 * The learner asks all other members for their promised ballots. A leader promises its own ballot before it sends a
 * prepare, so no promise that this member ever made, even one still in flight, is above the highest answer. In that
 * ballot, it can have accepted at most what the leader has sent so far; in a higher ballot, nothing. Once it holds a
 * leader's log up to that point, it is a full member again. Unlike earlier recovery protocols, it must distrust its own
 * state and hear from all other members (Michael, Ports, Sharma and Szekeres, "Recovering Shared Objects Without Stable
 * Storage", DISC 2017).
 *
 * A majority must have kept its state, so that every chosen entry is in one of their logs. Otherwise the learner cannot
 * recover.
 *
 * A newcomer has never voted in this configuration. It only has to rule out that it voted in the next one, so it needs
 * answers only from a majority, which intersects the quorum of any decided stop-sign. The member that it replaces may
 * be dead.
 */
import type { NodeId } from '@kvorum/common';
import { majorityOf } from '../quorum.ts';
import type { Ballot } from './ballot.ts';
import { compareBallots, maxBallot, sameBallot } from './ballot.ts';
import type { Message } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';

type Recalled = Extract<Message, { type: 'recalled' }>;

/** The rounds to wait before reporting missing answers, since the other members may still be starting. */
const PATIENCE_ROUNDS = 30;

export class Learner {
  readonly #others: readonly NodeId[];
  readonly #majority: number;
  readonly #answersMin: number;
  readonly #run: number;
  readonly #answers = new Map<NodeId, Recalled>();
  /** The ballot of the leader that the learner follows. */
  #followedBallot: Ballot | undefined;
  /** The number of heartbeat rounds in which the learner had too few answers to follow a leader. */
  #waitedRounds = 0;

  /** `run` is a number that this member has never used, so that no answer to an earlier recall counts. */
  constructor(others: readonly NodeId[], members: number, run: number) {
    this.#majority = majorityOf(members);
    const isNewcomer = others.length === members;
    this.#answersMin = isNewcomer ? this.#majority : others.length;
    this.#others = others;
    this.#run = run;
  }

  get question(): Message {
    return { type: 'recall', run: this.#run };
  }

  onRecalled(from: NodeId, answer: Recalled): void {
    if (answer.run === this.#run) this.#answers.set(from, answer);
  }

  /**
   * Counts a round of waiting. Returns the members that have not answered when the count reaches `PATIENCE_ROUNDS`, and
   * undefined in every other round. An empty list means that all have answered, but too few of them have kept their
   * state.
   */
  onHeartbeatRound(): readonly NodeId[] | undefined {
    if (this.#highest() !== undefined) return undefined;
    this.#waitedRounds += 1;
    if (this.#waitedRounds !== PATIENCE_ROUNDS) return undefined;
    return this.#others.filter((other) => !this.#answers.has(other));
  }

  /** Whether the replica may process the message. A learner takes messages only from a leader that it follows. */
  admits(message: Message): boolean {
    switch (message.type) {
      case 'prepare':
        if (!this.#mayFollow(message)) return false;
        this.#followedBallot = message.ballot;
        return true;
      case 'accept-sync':
      case 'accept':
      case 'decide':
      case 'snapshot-offer':
      case 'read-check':
        return this.#followedBallot !== undefined && sameBallot(message.ballot, this.#followedBallot);
      default:
        return false;
    }
  }

  /**
   * Whether the learner may answer this prepare. A learner follows only a leader in the accept phase, which needs
   * neither its promise nor its log.
   */
  #mayFollow({ ballot, acceptedBallot }: Extract<Message, { type: 'prepare' }>): boolean {
    const highest = this.#highest();
    return highest !== undefined && sameBallot(ballot, acceptedBallot) && compareBallots(ballot, highest.ballot) >= 0;
  }

  /**
   * Whether the log holds everything that this member can have accepted before. After a stop-sign, it may have voted in
   * the next configuration too.
   */
  isDone({ acceptedBallot, log, isSealed }: ReplicaState): boolean {
    const highest = this.#highest();
    if (highest === undefined || isSealed) return false;
    const order = compareBallots(acceptedBallot, highest.ballot);
    return order > 0 || (order === 0 && log.length >= highest.sentLength);
  }

  /**
   * Returns the highest promised ballot and an upper bound on the log length that its leader has sent; undefined while
   * answers are missing.
   */
  #highest(): { readonly ballot: Ballot; readonly sentLength: number } | undefined {
    const whole = [...this.#answers.values()].filter((answer) => answer.isWhole);
    if (this.#answers.size < this.#answersMin || whole.length < this.#majority) return undefined;
    const ballot = whole.map((answer) => answer.ballot).reduce(maxBallot);
    const leaderAnswer = whole.find((answer) => answer.sentLength !== undefined && sameBallot(answer.ballot, ballot));
    // If the ballot's owner no longer leads, there is no bound on what it has sent.
    return { ballot, sentLength: leaderAnswer?.sentLength ?? Infinity };
  }
}
