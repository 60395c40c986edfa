/** Samples of seeds and cases. They are the same at every commit, and the release tier takes everything instead. */
import { tierOfRun } from './tier.ts';

const takesAll = tierOfRun() === 'release';

/** Every nth item, starting with the first. */
export function sampleOf<T>(all: readonly T[], stride: number): readonly T[] {
  return takesAll ? all : all.filter((_, index) => index % stride === 0);
}

/** A fifth of the runs of a property test or a fuzzer. */
export function runsOf(all: number): number {
  return takesAll ? all : Math.ceil(all / 5);
}

/** The seeds from 1 to `last`. */
export function seedsUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, place) => place + 1);
}
