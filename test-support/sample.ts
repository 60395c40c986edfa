/**
 * Samples of seeds and cases, which are the same at every commit. `sampleOf` and `runsOf` shorten the quick and CI
 * tiers. `completeOr`, `thinned` and `pairsOf` shorten the release tier too, unless the variable COMPLETE is 1.
 */
import { isCompleteRun, tierOfRun } from './tier.ts';

const takesAll = tierOfRun() === 'release';

/** Every nth item, starting with the first. */
export function sampleOf<T>(all: readonly T[], stride: number): readonly T[] {
  return takesAll ? all : everyNth(all, stride);
}

/** A fifth of the runs of a property test or a fuzzer. */
export function runsOf(all: number): number {
  return takesAll ? all : Math.ceil(all / 5);
}

/** `all` in a complete run, and `few` in any other. */
export function completeOr<T>(all: T, few: T): T {
  return isCompleteRun() ? all : few;
}

/** All items in a complete run, and every nth item in any other. */
export function thinned<T>(all: readonly T[], stride: number): readonly T[] {
  return completeOr(all, everyNth(all, stride));
}

/** Every pair of a row and a column in a complete run. Any other run gets a diagonal, which has each row and column. */
export function pairsOf<Row, Column>(rows: readonly Row[], columns: readonly Column[]): [Row, Column][] {
  const all = rows.flatMap((row) => columns.map((column): [Row, Column] => [row, column]));
  const length = Math.max(rows.length, columns.length);
  const diagonal = Array.from({ length }, (_, at): [Row, Column] => [
    rows[at % rows.length],
    columns[at % columns.length],
  ]);
  return completeOr(all, diagonal);
}

/** The seeds from 1 to `last`. */
export function seedsUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, place) => place + 1);
}

function everyNth<T>(all: readonly T[], stride: number): readonly T[] {
  return all.filter((_, index) => index % stride === 0);
}
