/** The ranges of a sorted set: by rank, by score, or by name. */
import { parseInteger, readDouble, sliceBounds } from '../data/numbers.ts';
import type { Scored, SortedSet } from '../data/sorted-set.ts';
import { fail } from '../resp/reply.ts';

export interface Range {
  /** Finds the ranks that the range covers. */
  readonly ranksIn: (sorted: SortedSet) => [start: number, end: number];
  /** Whether the ranks count in the order of names, and not of scores. */
  readonly isByName?: boolean;
}

/** Finds the rank at which a range starts or ends. */
type Bound = (sorted: SortedSet) => number;

/** With `isReversed`, the ranks count from the highest score. */
export function byRank(first: string, last: string, isReversed = false): Range {
  const indexes = [parseInteger(first), parseInteger(last)] as const;
  const ranksIn: Range['ranksIn'] = ({ size }) => {
    const [start, end] = sliceBounds(...indexes, size);
    return isReversed ? [size - end, size - start] : [start, end];
  };
  return { ranksIn };
}

export function byScore(min: string, max: string): Range {
  return { ranksIn: between(scoreBound(min, false), scoreBound(max, true)) };
}

/**
 * A lexical range has exactly the names between its bounds, whatever their scores. Redis agrees if scores and names
 * have the same order. Otherwise its reply is undefined, except that it lists a whole set in the order of scores.
 */
export function byMember(min: string, max: string): Range {
  const isWhole = min === '-' && max === '+';
  return { ranksIn: between(memberBound(min, false), memberBound(max, true)), isByName: !isWhole };
}

/** Returns the members at these ranks of the range's order. */
export function sliceOf(sorted: SortedSet, { isByName }: Range, start: number, end: number): Scored[] {
  return isByName === true ? sorted.sliceByName(start, end) : sorted.slice(start, end);
}

function between(min: Bound, max: Bound): Range['ranksIn'] {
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
  return (sorted) => (isExclusive === isEnd ? sorted.rankAt(score) : sorted.rankAfter(score));
}

function memberBound(text: string, isEnd: boolean): Bound {
  if (text === '-' || text === '+') return ({ size }) => (text === '-' ? 0 : size);
  if (!/^[[(]/.test(text)) fail('ERR min or max not valid string range item');
  const member = text.slice(1) + (text.startsWith('(') === isEnd ? '' : '\0');
  return ({ scores }) => scores.byName.rankOf(member);
}
