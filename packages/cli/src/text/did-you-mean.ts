import { closestName } from '@kvorum/common';

/** The candidate nearest to `typed`, if it is near: up to two edits, and fewer than half of its letters. */
export function didYouMean(typed: string, candidates: readonly string[]): string | undefined {
  return closestName(typed, candidates);
}
