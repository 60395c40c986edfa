/** Draws distinct ranks of a collection, each with the same probability. Stateless. */
import { randomInt } from 'node:crypto';

/** The first steps of a Fisher-Yates shuffle of all ranks. Only the ranks that have moved take memory. */
export function distinctRanks(length: number, size: number): number[] {
  const moved = new Map<number, number>();
  return Array.from({ length }, (_, at) => {
    const other = randomInt(at, size);
    const rank = moved.get(other) ?? other;
    moved.set(other, moved.get(at) ?? at);
    return rank;
  });
}

/** Draws the ranks as at most `runsMax` runs of neighbours, which begin at random places and wrap around the end. */
export function ranksInRuns(length: number, size: number, runsMax: number): number[] {
  if (length <= runsMax) return distinctRanks(length, size);
  // Each run takes one place among the ranks that are left out.
  const places = distinctRanks(runsMax, size - length + runsMax).sort((a, b) => a - b);
  const offset = randomInt(size);
  return Array.from({ length }, (_, at) => {
    const run = Math.floor((at * runsMax) / length);
    const leftOut = (places[run] as number) - run;
    return (offset + leftOut + at) % size;
  });
}
