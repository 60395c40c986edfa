/**
 * Terms: the rounds of Raft, one leader each at most; and in which term each entry of a log was made.
 *
 * An entry has no room for its term, and needs none: along a log terms only grow, so that it is enough to know where each
 * one begins.
 */
import type { Reader, Writer } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';

/** Terms up to here are read from frames and records, and none above it is ever made. */
export const TERM_MAX = 2 ** 48;
/** A term this far above all that a replica knows is damage: each election adds 1. */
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

  /** As they are now: a later change makes another list. */
  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  /** The term of the last entry below `index`; 0 where nothing is before it. */
  before(index: number): number {
    return this.#runBefore(index)?.term ?? 0;
  }

  /** Up to where the entries from `index` on are of one term: at most `length`. */
  endOfRun(index: number, length: number): number {
    const next = this.#runs.find(({ from }) => from > index);
    return Math.min(next?.from ?? length, length);
  }

  /**
   * The highest position up to `index` before which the entry is of no later term than `term`: a log whose entry there is of
   * that term cannot agree with this one above it (Ongaro and Ousterhout, 2014, section 5.3, the optimization).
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

  /** The entries from `from` on, where the log ends, are of `term`. */
  extend(from: number, term: number): boolean {
    if (this.#runs.at(-1)?.term === term) return false;
    this.#runs = [...this.#runs, { from, term }];
    return true;
  }

  truncate(length: number): void {
    this.#runs = this.#runs.filter(({ from }) => from < length);
  }

  /** Forgets what is below `index`, but for the term of the entry right before it. */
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

/** The terms must grow from run to run, or fall if `areFalling`. */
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
