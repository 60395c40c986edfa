/**
 * Finds the name that a mistyped one was probably meant to be.
 */
import leven from 'leven';

/**
 * Returns the candidate nearest to `typed`, if it is at most two edits away, and at most half as many edits as it has
 * letters. Two swapped letters count as two edits, and are accepted in a name of any length.
 *
 * @internal
 */
export function closestName(typed: string, candidates: readonly string[]): string | undefined {
  const lower = typed.toLowerCase();
  let best: string | undefined;
  let bestDistance = 3;
  for (const candidate of candidates) {
    const distance = leven(lower, candidate);
    const isNear = distance * 2 <= candidate.length || sortedLetters(lower) === sortedLetters(candidate);
    if (distance < bestDistance && isNear) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

function sortedLetters(name: string): string {
  return [...name].sort().join('');
}
