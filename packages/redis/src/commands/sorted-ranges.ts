/** The ranges of a sorted set: by rank, by score, or by member among equal scores. */
import { parseInteger, readDouble, sliceBounds } from '../data/numbers.ts';
import type { SortedSet } from '../data/sorted-set.ts';
import { fail } from '../resp/reply.ts';

/** Finds the ranks that it covers, as the arguments of `slice`. */
export type Range = (sorted: SortedSet) => [start: number, end: number];

/** Finds the rank at which a range starts or ends. */
type Bound = (sorted: SortedSet) => number;

/** With `isReversed`, the ranks count from the highest score. */
export function byRank(first: string, last: string, isReversed = false): Range {
  const indexes = [parseInteger(first), parseInteger(last)] as const;
  return ({ size }) => {
    const [start, end] = sliceBounds(...indexes, size);
    return isReversed ? [size - end, size - start] : [start, end];
  };
}

export function byScore(min: string, max: string): Range {
  return between(scoreBound(min, false), scoreBound(max, true));
}

/** Parses a lexicographic range. Redis defines it only for a set whose scores are equal. */
export function byMember(min: string, max: string): Range {
  return between(memberBound(min, false), memberBound(max, true));
}

function between(min: Bound, max: Bound): Range {
  return (sorted) => {
    const start = min(sorted);
    return [start, Math.max(start, max(sorted))];
  };
}

function scoreBound(text: string, isEnd: boolean): Bound {
  const isExclusive = text.startsWith('(');
  const number = text.slice(Number(isExclusive));
  const score = number === '' ? 0 : readDouble(number.replace(/^[ \t-\r]+/, ''));
  if (Number.isNaN(score)) fail('ERR min or max is not a float');
  return (sorted) => (isExclusive === isEnd ? sorted.rankAt(score, '') : sorted.rankAfter(score));
}

function memberBound(text: string, isEnd: boolean): Bound {
  if (text === '-' || text === '+') return ({ size }) => (text === '-' ? 0 : size);
  if (!/^[[(]/.test(text)) fail('ERR min or max not valid string range item');
  const member = text.slice(1) + (text.startsWith('(') === isEnd ? '' : '\0');
  return (sorted) => sorted.rankAt(sorted.slice(0, 1)[0]?.score ?? 0, member);
}
