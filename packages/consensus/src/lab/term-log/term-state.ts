/**
 * The durable state of a member, shared by whichever role it has: its term, and its log with the term that each entry
 * was made in. Two logs that have an entry of the same term at the same position are the same up to there (Ongaro and
 * Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014, section 5.3).
 *
 * Every change goes through a method that also notes what must be persisted, so that a message queued with
 * `sendAfterPersist` in the same step cannot outrun what it depends on.
 */
import type { Entry } from '../../entry.ts';
import { invariant, strictInvariant } from '@kvorum/common/internal';
import { Log } from '../../log.ts';
import type { Persist, RecoveredLog } from '../../replicated-log.ts';
import type { TermRun } from './terms.ts';
import { LogTerms } from './terms.ts';
import type { TermHardState, TermLogTypes, TermReceipt } from './types.ts';

export abstract class TermState<H extends TermHardState> {
  readonly log: Log;
  readonly logTerms: LogTerms;
  /** Only grows. */
  #term: number;
  /** Entries below this position are committed. It is within the log, and only grows. */
  #decidedIndex: number;
  /** Entries below it are on disk. */
  #durableLength: number;
  /** The term that is on disk. */
  #durableTerm: number;
  #cuts = 0;

  protected hardStateChanged = false;
  /** Whether the log was compacted in this step. */
  #compacted = false;
  /** The lowest position whose entry changed in this step. */
  #changedFrom: number | undefined;

  constructor({ hardState, compactedIndex, entries, appliedIndex = 0 }: RecoveredLog<H>) {
    this.log = new Log(compactedIndex, entries);
    this.logTerms = new LogTerms(hardState.logTerms);
    this.#term = hardState.term;
    this.#decidedIndex = Math.max(hardState.decidedIndex, compactedIndex, appliedIndex);
    this.#durableLength = this.log.length;
    this.#durableTerm = hardState.term;
    this.#check();
  }

  get term(): number {
    return this.#term;
  }

  get decidedIndex(): number {
    return this.#decidedIndex;
  }

  get durableLength(): number {
    return this.#durableLength;
  }

  /** Entries below this position are decided and on this member's disk. */
  get applicableIndex(): number {
    return Math.min(this.#decidedIndex, this.#durableLength);
  }

  /** The term of the last entry. */
  get lastTerm(): number {
    return this.logTerms.before(this.log.length);
  }

  /** Whether the current term is on disk, and with it a candidate's vote for itself. */
  get isTermDurable(): boolean {
    return this.#durableTerm === this.#term;
  }

  onPersisted({ cuts, logLength, term }: TermReceipt): void {
    this.#durableTerm = term;
    if (cuts === this.#cuts) this.#durableLength = Math.max(this.#durableLength, logLength);
  }

  /** A later term has begun. */
  enterTerm(term: number): void {
    invariant(term > this.#term, 'a term only grows');
    this.#term = term;
    this.hardStateChanged = true;
  }

  /** Appends an entry of this term. */
  append(entry: Entry): void {
    this.#extend([entry], this.#term);
  }

  /**
   * Whether this log matches the leader's up to `from`, given the `term` of the leader's entry before `from`. Decided
   * entries always match.
   */
  matches(from: number, term: number): boolean {
    if (from <= this.#decidedIndex) return true;
    return from <= this.log.length && this.logTerms.before(from) === term;
  }

  /**
   * Stores the leader's entries from `from` on. It truncates only at a conflict, so that a late append cannot remove
   * newer entries.
   */
  takeEntries(from: number, term: number, entries: readonly Entry[]): void {
    const end = from + entries.length;
    let same = Math.max(from, this.#decidedIndex);
    while (same < Math.min(end, this.log.length) && this.logTerms.before(same + 1) === term) same += 1;
    if (same >= end) return;
    if (same < this.log.length) this.cut(same);
    this.#extend(entries.slice(same - from), term);
  }

  #extend(entries: readonly Entry[], term: number): void {
    const { length } = this.log;
    if (this.logTerms.extend(length, term)) this.hardStateChanged = true;
    this.#noteChange(length);
    this.log.append(entries);
  }

  protected cut(length: number): void {
    invariant(length >= this.#decidedIndex, `the decided prefix is never cut: ${length} < ${this.#decidedIndex}`);
    this.log.truncate(length);
    this.logTerms.truncate(length);
    this.#cuts += 1;
    this.#durableLength = Math.min(this.#durableLength, length);
    this.#noteChange(length);
    this.hardStateChanged = true;
  }

  /** Stops counting undecided entries as durable, even when writes that are already in flight complete. */
  protected distrustWrites(): void {
    this.#cuts += 1;
    this.#durableLength = Math.min(this.#durableLength, this.#decidedIndex);
  }

  /** Learns that entries below `index` are committed, as far as they are in this log. */
  decide(index: number): void {
    this.#decidedIndex = Math.max(this.#decidedIndex, Math.min(index, this.log.length));
  }

  /** Drops the decided entries below `index`. */
  compact(index: number): void {
    // The stop-sign stays: without it the log would take entries again.
    const upTo = Math.min(index, this.#decidedIndex, this.log.stopped ? this.log.length - 1 : Infinity);
    if (upTo <= this.log.compactedIndex) return;
    this.#forget(upTo);
    if (this.#changedFrom !== undefined) this.#changedFrom = Math.max(this.#changedFrom, upTo);
  }

  /**
   * Treats the first `index` entries as decided and compacted; `terms` are those of the sender's log. Later entries are
   * kept if this log contains the snapshot's last entry. Otherwise the log has diverged, and is discarded (section 7).
   */
  installSnapshot(index: number, terms: LogTerms): void {
    strictInvariant(index >= this.#decidedIndex, 'a snapshot covers every decided entry');
    const lastTerm = terms.before(index);
    if (this.log.length < index || this.logTerms.before(index) !== lastTerm) {
      if (this.log.length > this.#decidedIndex) this.cut(this.#decidedIndex);
      this.logTerms.extend(index - 1, lastTerm);
    }
    this.#forget(index);
    this.#decidedIndex = index;
    this.#changedFrom = index;
  }

  #forget(index: number): void {
    this.log.compact(index);
    this.logTerms.compact(index);
    this.hardStateChanged = true;
    this.#compacted = true;
  }

  /**
   * The metadata of a replica snapshot: the terms of this log, followed by this member's current term if that is later.
   */
  get proof(): readonly TermRun[] {
    const { runs } = this.logTerms;
    return this.#term > this.lastTerm ? [...runs, { from: this.log.length, term: this.#term }] : runs;
  }

  /** Ends the step. Returns its write, or undefined if nothing has changed. */
  takePersist(): Persist<TermLogTypes<never, H>> | undefined {
    this.#check();
    const from = this.#changedFrom;
    if (from === undefined && !this.hardStateChanged) return undefined;
    const persist = {
      hardState: this.hardStateChanged ? this.hardState() : undefined,
      compactedIndex: this.#compacted ? this.log.compactedIndex : undefined,
      append: from === undefined ? undefined : { from, entries: this.log.slice(from, this.log.length) },
      receipt: { term: this.#term, cuts: this.#cuts, logLength: this.log.length },
    };
    this.hardStateChanged = false;
    this.#compacted = false;
    this.#changedFrom = undefined;
    return persist;
  }

  /** Returns the hard state to persist. */
  protected abstract hardState(): H;

  protected termHardState(): TermHardState {
    return { term: this.#term, logTerms: this.logTerms.runs, decidedIndex: this.#decidedIndex };
  }

  #noteChange(from: number): void {
    this.#changedFrom = Math.min(from, this.#changedFrom ?? from);
  }

  #check(): void {
    const { compactedIndex, length } = this.log;
    const decided = this.#decidedIndex;
    strictInvariant(this.#durableLength <= length, 'only entries of the log count as durable');
    invariant(
      compactedIndex <= decided && decided <= length,
      `compacted ${compactedIndex} <= decided ${decided} <= length ${length}`,
    );
    invariant(this.lastTerm <= this.#term, `an entry of term ${this.lastTerm} is above the term ${this.#term}`);
  }
}
