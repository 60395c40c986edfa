/**
 * The leader's record of one member: how far its log is known to match, and which appends are in flight.
 *
 * State: the leader probes with one append at a time until it finds where the logs match, and then pipelines appends.
 * Invariant: `matchedIndex` only grows, and `nextIndex` is never below it.
 */
import type { LogTerms } from './terms.ts';
import type { TermMessageOf } from './messages.ts';

export class Progress {
  /** The position below which the member has all entries on disk. */
  matchedIndex = 0;
  /** Where the next append begins. */
  nextIndex: number;
  probing = true;
  /** Whether a probe or a snapshot offer is in flight. It is repeated after the next heartbeat round. */
  awaiting = false;
  /**
   * Whether the last probe went unanswered for a round. The member may be down for long, so the next probe carries no
   * entries.
   */
  isUnanswered = false;
  /** The decided index that the member was last sent. */
  decidedSent = 0;
  /** The end positions of the unanswered appends, oldest first. */
  #inFlight: number[] = [];
  /**
   * `matchedIndex` at the last heartbeat round, and for how many rounds it has not advanced despite unanswered appends.
   */
  #matchedAtRound = 0;
  #stalledRounds = 0;

  constructor(nextIndex: number) {
    this.nextIndex = nextIndex;
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  onSent(end: number): void {
    if (this.probing) {
      this.awaiting = true;
      return;
    }
    this.nextIndex = end;
    this.#inFlight.push(end);
  }

  onMatched(index: number): void {
    this.matchedIndex = Math.max(this.matchedIndex, index);
    while ((this.#inFlight[0] ?? Infinity) <= this.matchedIndex) this.#inFlight.shift();
    if (this.matchedIndex < this.nextIndex) return;
    this.nextIndex = this.matchedIndex;
    this.probing = false;
  }

  /** Probes further back, unless the rejection is stale because a later answer has arrived. */
  onUnmatched({ from, hintIndex, hintTerm }: TermMessageOf<'unmatched'>, terms: LogTerms, logLength: number): void {
    if (from <= this.matchedIndex || (this.probing && from !== this.nextIndex)) return;
    this.#probe(terms.mayAgree(Math.min(hintIndex, logLength), hintTerm));
  }

  /** Ends a heartbeat round. Appends that go unanswered for `stalledRoundsMax` rounds count as lost. */
  onRound(stalledRoundsMax: number): void {
    this.isUnanswered = this.awaiting;
    this.awaiting = false;
    const standstill = this.inFlight > 0 && this.#matchedAtRound === this.matchedIndex;
    this.#matchedAtRound = this.matchedIndex;
    this.#stalledRounds = standstill ? this.#stalledRounds + 1 : 0;
    if (this.#stalledRounds >= stalledRoundsMax) this.#probe(this.matchedIndex);
  }

  #probe(index: number): void {
    this.nextIndex = Math.max(index, this.matchedIndex);
    this.probing = true;
    this.awaiting = false;
    this.isUnanswered = false;
    this.#inFlight = [];
    this.#stalledRounds = 0;
  }
}
