/** Runs the crash points of a story in tests of a few seconds each. */
import type { CrashPoint, Story } from '../src/run/crash-points.ts';
import { crashAt } from '../src/run/crash-points.ts';

const PORTION = 100;

export function inPortions(points: readonly CrashPoint[]): { first: number; portion: readonly CrashPoint[] }[] {
  return Array.from({ length: Math.ceil(points.length / PORTION) }, (_, place) => ({
    first: place * PORTION,
    portion: points.slice(place * PORTION, (place + 1) * PORTION),
  }));
}

/** A write in flight is tried both as kept and as lost. */
export function failuresAt(seed: number, points: readonly CrashPoint[], story: Story): string[] {
  return points.flatMap(({ number, kind, writing }) =>
    (writing ? [true, false] : [true]).flatMap((keeps) => {
      const { complaints, counts } = crashAt(seed, number, keeps, story);
      const problems = counts['crash points reached'] === 1 ? complaints : ['not reached'];
      return problems.map((problem) => `point ${number}, ${kind}, write kept: ${keeps}: ${problem}`);
    }),
  );
}
