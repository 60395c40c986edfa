/**
 * Samples of seeds and cases. `sampleOf` and `runsOf` shorten the quick and CI tiers. `completeOr`, `thinned`,
 * `pairsOf` and `inTurn` shorten the release tier too, unless the variable COMPLETE is 1. Only `inTurn` depends on the
 * commit.
 */
import { spawnSync } from 'node:child_process';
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

/**
 * Like `thinned`, but in the release tier the number of commits selects the first item. So `stride` commits in a row
 * cover all items.
 */
export function inTurn<T>(all: readonly T[], stride: number, turn = takesAll ? countCommits() : 0): readonly T[] {
  return completeOr(all, everyNth(all.slice(turn % Math.min(stride, all.length)), stride));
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

/** Returns 0 outside of a git repository. */
function countCommits(): number {
  const { status, stdout } = spawnSync('git', ['rev-list', '--count', 'HEAD'], { encoding: 'utf8' });
  return status === 0 ? Number(stdout) : 0;
}

function everyNth<T>(all: readonly T[], stride: number): readonly T[] {
  return all.filter((_, index) => index % stride === 0);
}
