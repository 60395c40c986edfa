/**
 * Terms, each of which has at most one leader, and the term in which each log entry was created.
 *
 * An entry does not store its term. Terms only increase along a log, so it is enough to record where each one begins.
 */
import type { Reader, Writer } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';

/** The highest term that is ever decoded or issued. */
export const TERM_MAX = 2 ** 48;
/**
 * The largest accepted jump of a term. A term this far above the highest known one is corrupt, because each election
 * adds only 1.
 */
const TERM_LEAP_MAX = 2 ** 32;

export function isPlausibleTerm(term: number, known: number): boolean {
  return term <= known + TERM_LEAP_MAX;
}

/** Entries from `from` on were made in this term, up to where the next run begins. */
export interface TermRun {
  readonly from: number;
  readonly term: number;
}

export class LogTerms {
  #runs: readonly TermRun[];

  constructor(runs: readonly TermRun[]) {
    this.#runs = runs;
  }

  /** The runs of entries with the same term. The list is immutable: a change replaces it. */
  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  /** The term of the last entry below `index`; 0 where nothing is before it. */
  before(index: number): number {
    return this.#runBefore(index)?.term ?? 0;
  }

  /** Returns the end of the run that contains `index`, capped at `length`. */
  endOfRun(index: number, length: number): number {
    const next = this.#runs.find(({ from }) => from > index);
    return Math.min(next?.from ?? length, length);
  }

  /**
   * Returns the highest position up to `index` whose preceding entry has a term of at most `term`. A log whose entry
   * before `index` has that term cannot match this one above that position (Ongaro and Ousterhout, 2014, section 5.3,
   * the optimization).
   */
  mayAgree(index: number, term: number): number {
    let run = this.#runBefore(index);
    let position = index;
    while (run !== undefined && run.term > term) {
      position = run.from;
      run = this.#runBefore(position);
    }
    return position;
  }

  /** Records that the entries appended at `from` have this term. Returns whether that starts a new run. */
  extend(from: number, term: number): boolean {
    if (this.#runs.at(-1)?.term === term) return false;
    this.#runs = [...this.#runs, { from, term }];
    return true;
  }

  truncate(length: number): void {
    this.#runs = this.#runs.filter(({ from }) => from < length);
  }

  /** Drops the runs below `index`, but keeps the term of the entry right before it. */
  compact(index: number): void {
    const first = this.#runBefore(index);
    this.#runs = this.#runs.filter((run) => run === first || run.from >= index);
  }

  #runBefore(index: number): TermRun | undefined {
    return this.#runs.findLast(({ from }) => from < index);
  }
}

export function writeTermRuns(writer: Writer, runs: readonly TermRun[]): void {
  writer.list(runs, (w, { from, term }) => w.uint(from).uint(term, TERM_MAX));
}

/** Only bounds the count: a list cannot be longer than its record anyway. */
const RUNS_MAX = 2 ** 31;

/** Decodes runs of terms. The terms must grow from run to run, or fall if `areFalling`. */
export function readTermRuns(reader: Reader, areFalling = false): TermRun[] {
  const runs = reader.list(RUNS_MAX, (r) => ({ from: r.uint(), term: r.uint(TERM_MAX) }));
  let before: TermRun = { from: -1, term: areFalling ? Infinity : 0 };
  for (const run of runs) {
    if (run.from <= before.from || (areFalling ? run.term >= before.term : run.term <= before.term))
      throw new DecodeError(areFalling ? 'accepted ballots that do not fall' : 'terms of a log that do not grow');
    before = run;
  }
  return runs;
}
