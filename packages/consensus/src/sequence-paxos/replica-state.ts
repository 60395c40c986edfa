/**
 * The durable state of a replica, shared by whichever role the replica has.
 *
 * Every change of the state goes through a method that also notes what must be persisted, so that a message queued with
 * `sendAfterPersist` in the same step cannot outrun what it depends on. Sequence Paxos: Haridi, Kroll and Carbone,
 * "Lecture Notes on Leader-based Sequence Paxos" (2020), section 4; the acceptor's variables n_prom, n_a, v_a, l_d.
 */
import { mark } from '../marks.ts';
import type { Entry } from '../entry.ts';
import { invariant, InvariantViolation, strictInvariant } from '@kvorum/common/internal';
import { Log } from '../log.ts';
import type { Configuration, Persist } from '../replicated-log.ts';
import { formatTerm } from '../replicated-log.ts';
import type { Ballot } from './ballot.ts';
import { compareBallots, sameBallot, ZERO_BALLOT } from './ballot.ts';
import type { HardState, PersistReceipt, Recovered, SequencePaxosTypes } from './types.ts';

const newReplica: Recovered = {
  hardState: { promisedBallot: ZERO_BALLOT, acceptedBallot: ZERO_BALLOT, decidedIndex: 0 },
  compactedIndex: 0,
  entries: [],
};

export class ReplicaState {
  readonly log: Log;
  /** The replica accepts nothing in a lower ballot. Only grows. */
  #promisedBallot: Ballot;
  /** The ballot in which the whole log was accepted. It is at most the promised ballot, and only grows. */
  #acceptedBallot: Ballot;
  /** Entries below this position are chosen. It is within the log, and only grows. */
  #decidedIndex: number;
  /** Undefined in the first configuration. The ballots only grow within a configuration. */
  #configuration: Configuration | undefined;

  /** Entries below this position are on disk. */
  #durableLength: number;

  #hardStateChanged = false;
  /** Whether the log was compacted in this step. */
  #compacted = false;
  /** The lowest position whose entry changed in this step. */
  #changedFrom: number | undefined;

  constructor(recovered = newReplica) {
    const { hardState, compactedIndex, appliedIndex = 0 } = recovered;
    this.log = new Log(compactedIndex, recovered.entries);
    this.#promisedBallot = hardState.promisedBallot;
    this.#acceptedBallot = hardState.acceptedBallot;
    this.#configuration = hardState.configuration;
    // Every applied entry was decided, even if the stored decided index lags behind.
    this.#decidedIndex = Math.max(hardState.decidedIndex, compactedIndex, appliedIndex);
    this.#durableLength = this.log.length;
    this.#checkInvariants();
  }

  get promisedBallot(): Ballot {
    return this.#promisedBallot;
  }

  get acceptedBallot(): Ballot {
    return this.#acceptedBallot;
  }

  get decidedIndex(): number {
    return this.#decidedIndex;
  }

  get configuration(): Configuration | undefined {
    return this.#configuration;
  }

  /**
   * Whether the log ends with the stop-sign of this configuration. The stop-signs of earlier configurations stay in the
   * log.
   */
  get isSealed(): boolean {
    return this.log.stopped && this.log.length > (this.#configuration?.startIndex ?? 0);
  }

  /** Entries below this position are decided and on this replica's disk. */
  get applicableIndex(): number {
    return Math.min(this.#decidedIndex, this.#durableLength);
  }

  /** Notes a completed write. A write of an earlier ballot proves nothing about this ballot's log, and is ignored. */
  onPersisted(receipt: PersistReceipt): void {
    if (!this.isCurrent(receipt)) {
      mark('persist-of-earlier-round');
      return;
    }
    this.#durableLength = Math.max(this.#durableLength, receipt.logLength);
  }

  /** Whether the receipt is for a write of the current configuration and accepted ballot. */
  isCurrent({ configuration, acceptedBallot }: PersistReceipt): boolean {
    return configuration === this.#configuration?.number && sameBallot(acceptedBallot, this.#acceptedBallot);
  }

  promise(ballot: Ballot): void {
    invariant(compareBallots(ballot, this.#promisedBallot) > 0, 'a promise only grows');
    this.#promisedBallot = ballot;
    this.#hardStateChanged = true;
  }

  /** Accepts a log in `ballot`: keeps the entries in [0, from), and replaces the rest with `entries`. */
  acceptRound(ballot: Ballot, from: number, entries: readonly Entry[]): void {
    invariant(from >= this.#decidedIndex, `the decided prefix is never cut: ${from} < ${this.#decidedIndex}`);
    invariant(from <= this.log.length, `no gap in the log: ${from} > ${this.log.length}`);
    invariant(compareBallots(ballot, this.#acceptedBallot) >= 0, 'the accepted ballot only grows');
    this.#acceptedBallot = ballot;
    this.#hardStateChanged = true;
    this.#truncate(from);
    this.append(entries);
  }

  #truncate(length: number): void {
    if (length >= this.log.length) return;
    mark('log-cut');
    this.log.truncate(length);
    this.#durableLength = Math.min(this.#durableLength, length);
    this.#noteChange(length);
  }

  /**
   * Leaves the present configuration for a later one. The undecided suffix is replaced by `decided`, the entries that
   * were chosen at those positions. Nothing is accepted in the new configuration yet, and its stop-sign is not
   * applicable before this change is on disk.
   */
  enter(configuration: Configuration, promise: Ballot, decided: readonly Entry[]): void {
    invariant(configuration.number > (this.#configuration?.number ?? 0), 'the configuration only grows');
    this.#truncate(this.#decidedIndex);
    this.append(decided);
    this.#decidedIndex = this.log.length;
    this.#durableLength = Math.min(this.#durableLength, configuration.startIndex - 1);
    this.#configuration = configuration;
    this.#promisedBallot = promise;
    this.#acceptedBallot = ZERO_BALLOT;
    this.#hardStateChanged = true;
  }

  /** Accepts more entries in the current ballot. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.#noteChange(this.log.length);
    this.log.append(entries);
  }

  /** Learns that entries below `index` are chosen, as far as they are in this log. */
  decide(index: number): void {
    this.#decidedIndex = Math.max(this.#decidedIndex, Math.min(index, this.log.length));
  }

  /** Drops the decided entries below `index`. */
  compact(index: number): void {
    // The stop-sign stays: without it the log would take entries again.
    const stopSignIndex = this.isSealed ? this.log.length - 1 : Infinity;
    const upTo = Math.min(index, this.#decidedIndex, stopSignIndex);
    if (upTo <= this.log.compactedIndex) return;
    this.log.compact(upTo);
    this.#hardStateChanged = true;
    this.#compacted = true;
    if (this.#changedFrom !== undefined) this.#changedFrom = Math.max(this.#changedFrom, upTo);
  }

  /**
   * Treats the first `index` entries as decided and compacted. An accepted suffix beyond them is kept, because a quorum
   * may depend on it. A shorter log becomes the decided prefix, which every log of a higher ballot has too.
   */
  installSnapshot(index: number): void {
    strictInvariant(index >= this.#decidedIndex, 'a snapshot covers every decided entry');
    this.log.compact(index);
    this.#decidedIndex = index;
    this.#hardStateChanged = true;
    this.#compacted = true;
    this.#changedFrom = index;
  }

  /** Ends the step. Returns its write, or undefined if nothing has changed. */
  takePersist(): Persist<SequencePaxosTypes> | undefined {
    this.#checkInvariants();
    const from = this.#changedFrom;
    if (from === undefined && !this.#hardStateChanged) return undefined;
    const configuration = this.#configuration;
    const receipt: PersistReceipt = {
      acceptedBallot: this.#acceptedBallot,
      logLength: this.log.length,
      configuration: configuration?.number,
    };
    const hardState: HardState = {
      promisedBallot: this.#promisedBallot,
      acceptedBallot: this.#acceptedBallot,
      decidedIndex: this.#decidedIndex,
      ...(configuration && { configuration }),
    };
    const persist = {
      hardState: this.#hardStateChanged ? hardState : undefined,
      compactedIndex: this.#compacted ? this.log.compactedIndex : undefined,
      append: from === undefined ? undefined : { from, entries: this.log.slice(from, this.log.length) },
      receipt,
    };
    this.#hardStateChanged = false;
    this.#compacted = false;
    this.#changedFrom = undefined;
    return persist;
  }

  #noteChange(from: number): void {
    this.#changedFrom = Math.min(from, this.#changedFrom ?? from);
  }

  #checkInvariants(): void {
    const { compactedIndex, length } = this.log;
    const decided = this.#decidedIndex;
    strictInvariant(this.#durableLength <= length, 'only entries of the log count as durable');
    // This runs twice per step, so the messages are built only on failure.
    if (compactedIndex > decided || decided > length)
      throw new InvariantViolation(`compacted ${compactedIndex} <= decided ${decided} <= length ${length}`);
    if (compareBallots(this.#acceptedBallot, this.#promisedBallot) > 0)
      throw new InvariantViolation(
        `accepted ${formatTerm(this.#acceptedBallot)} is above the promise ${formatTerm(this.#promisedBallot)}`,
      );
  }
}
