/**
 * A member that may have forgotten some of what it promised and accepted, since its disk was damaged or has an older copy of its data. Others count
 * on that, so until it cannot do harm it votes for nobody and does not stand: it follows leaders that were elected without it.
 *
 * It asks all other members which ballots they have promised. A leader promises its ballot before it asks anybody to, so no promise that this
 * member ever gave, nor one that is still on its way, was for a ballot above the highest of these. In that ballot it may have accepted what
 * its leader has sent by now; in a higher one it never accepted anything. Once it has the log of a leader so far, it is a member like any other.
 * That it may not trust what it has, but must hear of all the others, is what earlier ways of recovery lacked (Michael, Ports, Sharma and
 * Szekeres, "Recovering Shared Objects Without Stable Storage", DISC 2017).
 *
 * At least a majority must remember everything: what was chosen is in one of their logs. So of more there is no way back.
 *
 * A newcomer has never voted in this configuration. It only has to rule out that it voted in the next one, so it needs no more than a
 * majority: that intersects the quorum of any decided stop-sign. The member that it replaces may be dead.
 */
import type { NodeId } from '@kvorum/common';
import { majorityOf } from '../quorum.ts';
import type { Ballot } from './ballot.ts';
import { compareBallots, sameBallot } from './ballot.ts';
import type { Message } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';

type Recalled = Extract<Message, { type: 'recalled' }>;

/** So long the others may take to start, too. */
const PATIENCE_ROUNDS = 30;

export class Learner {
  readonly #others: readonly NodeId[];
  readonly #majority: number;
  readonly #answersMin: number;
  readonly #run: number;
  readonly #answers = new Map<NodeId, Recalled>();
  /** Of the leader that it follows. */
  #ballot: Ballot | undefined;
  /** Heartbeat rounds in which it could follow nobody. */
  #rounds = 0;

  /** `run`: a number that this member never had before, so that no answer to an earlier question counts. */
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
   * Whom it has waited for since it started, to be told once; nobody: all have answered, and most have forgotten something, too. Undefined
   * while there is nothing to tell.
   */
  onHeartbeatRound(): readonly NodeId[] | undefined {
    if (this.#highest() !== undefined) return undefined;
    this.#rounds += 1;
    return this.#rounds === PATIENCE_ROUNDS ? this.#others.filter((other) => !this.#answers.has(other)) : undefined;
  }

  /** Whether a message may be taken as a member would: only what comes from a leader that it follows. */
  admits(message: Message): boolean {
    switch (message.type) {
      case 'prepare':
        if (!this.#mayFollow(message)) return false;
        this.#ballot = message.ballot;
        return true;
      case 'accept-sync':
      case 'accept':
      case 'decide':
      case 'snapshot-offer':
      case 'read-check':
        return this.#ballot !== undefined && sameBallot(message.ballot, this.#ballot);
      default:
        return false;
    }
  }

  /** One that accepts in its own ballot already, and so needs no promise of this member, nor any word of what it has. */
  #mayFollow({ ballot, acceptedBallot }: Extract<Message, { type: 'prepare' }>): boolean {
    const highest = this.#highest();
    return highest !== undefined && sameBallot(ballot, acceptedBallot) && compareBallots(ballot, highest.ballot) >= 0;
  }

  /** Whether it has all that it can have accepted before. Behind a stop-sign it may have voted in the next configuration, too. */
  isDone({ acceptedBallot, log, isSealed }: ReplicaState): boolean {
    const highest = this.#highest();
    if (highest === undefined || isSealed) return false;
    const order = compareBallots(acceptedBallot, highest.ballot);
    return order > 0 || (order === 0 && log.length >= highest.sentLength);
  }

  /** The highest ballot that anybody has promised, and how much its leader has sent at the most; undefined while that is not known. */
  #highest(): { readonly ballot: Ballot; readonly sentLength: number } | undefined {
    const whole = [...this.#answers.values()].filter((answer) => answer.isWhole);
    if (this.#answers.size < this.#answersMin || whole.length < this.#majority) return undefined;
    const { ballot } = whole.reduce((a, b) => (compareBallots(b.ballot, a.ballot) > 0 ? b : a));
    // Of one that does not lead any more nobody can tell what it has sent.
    const { sentLength = Infinity } =
      whole.find((answer) => answer.sentLength !== undefined && sameBallot(answer.ballot, ballot)) ?? {};
    return { ballot, sentLength };
  }
}
