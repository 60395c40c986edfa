/**
 * Samples of seeds and crash points. The variable SAMPLE sets their size: `quick` for `npm test`, `change` for CI, and `all` or nothing
 * for everything. A sample is the same at every commit.
 */

const SIZES = ['quick', 'change', 'all'] as const;
export type SampleSize = (typeof SIZES)[number];

export interface SampleNote {
  /** Such as `crash points`. */
  readonly what: string;
  readonly chosen: number;
  readonly of: number;
}

declare module 'vitest' {
  interface TaskMeta {
    sample?: SampleNote;
  }
}

export interface Sample<T> {
  readonly chosen: readonly T[];
  /** Pass it to the tests, so that the reporter mentions the sample. */
  readonly meta: { readonly sample: SampleNote };
}

/** A stride of n takes every nth item, starting with the first. The default is 1. */
type Strides = Partial<Record<SampleSize, number>>;

export function sampleOf<T>(what: string, all: readonly T[], strides: Strides, size = sampleSize()): Sample<T> {
  const chosen = all.filter((_, index) => index % (strides[size] ?? 1) === 0);
  return { chosen, meta: { sample: { what, chosen: chosen.length, of: all.length } } };
}

/** The seeds from 1 to `last`. */
export function seedsUpTo(last: number): number[] {
  return Array.from({ length: last }, (_, place) => place + 1);
}

export function sampleSize(wanted = process.env['SAMPLE']): SampleSize {
  if (wanted === undefined || wanted === '') return 'all';
  const size = SIZES.find((each) => each === wanted);
  if (size === undefined) throw new Error(`SAMPLE takes quick, change or all, not "${wanted}"`);
  return size;
}
