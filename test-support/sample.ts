/**
 * Samples of seeds and cases, which are the same at every commit. `sampleOf` and `runsOf` shorten the quick and CI
 * tiers. `completeOr` and `thinned` shorten the release tier too, unless the variable COMPLETE is 1.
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

/** The seeds from 1 to `last`. */
export function seedsUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, place) => place + 1);
}

function everyNth<T>(all: readonly T[], stride: number): readonly T[] {
  return all.filter((_, index) => index % stride === 0);
}
