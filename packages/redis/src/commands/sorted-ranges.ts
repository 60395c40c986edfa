/** The ranges of a sorted set: by rank, by score, or by member among equal scores. */
import { parseInteger, readDouble, sliceBounds } from '../data/numbers.ts';
import type { Scored, SortedSet } from '../data/sorted-set.ts';
import { fail } from '../resp/reply.ts';

/** Finds the ranks that it covers, as the arguments of `slice`. */
export type Range = (sorted: SortedSet) => [start: number, end: number];

/** Negative for an entry before the bound, and positive for one after it. */
interface Bound {
  readonly compare: (entry: Scored) => number;
  readonly isExclusive: boolean;
}

/** With `isReversed`, the ranks count from the highest score. */
export function byRank(first: string, last: string, isReversed = false): Range {
  const indexes = [parseInteger(first), parseInteger(last)] as const;
  return ({ size }) => {
    const [start, end] = sliceBounds(...indexes, size);
    return isReversed ? [size - end, size - start] : [start, end];
  };
}

export function byScore(min: string, max: string): Range {
  return between(scoreBound(min), scoreBound(max));
}

export function byMember(min: string, max: string): Range {
  return between(memberBound(min), memberBound(max));
}

function between(min: Bound, max: Bound): Range {
  return (sorted) => {
    const start = sorted.countWhile((entry) => min.compare(entry) < (min.isExclusive ? 1 : 0));
    return [
      start,
      Math.max(
        start,
        sorted.countWhile((entry) => max.compare(entry) < (max.isExclusive ? 0 : 1)),
      ),
    ];
  };
}

function scoreBound(text: string): Bound {
  const isExclusive = text.startsWith('(');
  const number = text.slice(Number(isExclusive));
  const bound = number === '' ? 0 : readDouble(number.replace(/^[ \t-\r]+/, ''));
  if (Number.isNaN(bound)) fail('ERR min or max is not a float');
  return { isExclusive, compare: ({ score }) => order(score, bound) };
}

function memberBound(text: string): Bound {
  if (text === '-' || text === '+') return { isExclusive: true, compare: () => (text === '-' ? 1 : -1) };
  if (!/^[[(]/.test(text)) fail('ERR min or max not valid string range item');
  const bound = text.slice(1);
  return { isExclusive: text.startsWith('('), compare: ({ member }) => order(member, bound) };
}

function order<Item extends string | number>(a: Item, b: Item): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
