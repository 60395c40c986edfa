/**
 * Translates the conditions of a look-up into a span of ranks. Stateless.
 *
 * A record's *rank* is its encoded value, followed by its encoded key. It equals the position, except in a unique
 * index, where it also orders the duplicates that unaware writers have stored.
 */
import { describe, swappedBounds } from '../../calls/options/arguments.ts';
import { badCursor } from '../buckets/read-page.ts';
import { encodePrefix, encodeText, HIGHEST, LOWEST } from './index-encoding.ts';
import type { IndexRangeOptions } from './indexes.ts';
import type { StoredIndex } from './stored-index.ts';

const CURSOR = /^[bdinst][!-~]+$/;

/** The ranks from `from` up to, but excluding, `to`. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** The value, the prefix or a bound of a range. */
export interface Bound {
  readonly name: 'value' | 'prefix' | 'from' | 'to';
  readonly encoded: string;
}

export interface IndexRange {
  readonly span: Span;
  readonly bounds: readonly Bound[];
}

export const WHOLE_INDEX: Span = { from: LOWEST, to: HIGHEST };

export function rangeOf(index: StoredIndex, options: IndexRangeOptions, reverse: boolean): IndexRange {
  const encode = (name: Bound['name']): string | undefined => {
    const given = options[name];
    return given === undefined
      ? undefined
      : index.encodeArgument(name, given, name === 'prefix' ? encodePrefix : undefined);
  };
  const [prefix, from, to] = [encode('prefix'), encode('from'), encode('to')];
  const between = { from: from ?? LOWEST, to: to ?? HIGHEST };
  if (reverse && between.from > between.to) throw swappedBounds();
  const value = 'value' in options ? index.encodeArgument('the value', options.value) : undefined;
  const starts = [prefix, value].filter((start) => start !== undefined);
  const bounds = Object.entries({ value, prefix, from, to }).filter(([, encoded]) => encoded !== undefined);
  return {
    span: starts.map(startingWith).reduce(intersection, between),
    bounds: bounds.map(([name, encoded]) => ({ name, encoded }) as Bound),
  };
}

export function rankOf(index: StoredIndex, position: string, key: string): string {
  return index.isUnique ? position + encodeText(key) : position;
}

export function startingWith(start: string): Span {
  return { from: start, to: start + HIGHEST };
}

/** The ranks that follow a cursor, which is a rank or a position. */
export function spanAfter(index: StoredIndex, cursor: unknown, reverse: boolean): Span {
  if (cursor === undefined) return WHOLE_INDEX;
  if (!isCursor(cursor)) throw badCursor(index.title, `${describe(cursor)} is not the cursor of a record`);
  return reverse ? { from: LOWEST, to: cursor } : { from: cursor + HIGHEST, to: HIGHEST };
}

export function isCursor(cursor: unknown): cursor is string {
  return typeof cursor === 'string' && CURSOR.test(cursor);
}

export function intersection(a: Span, b: Span): Span {
  return { from: a.from > b.from ? a.from : b.from, to: a.to < b.to ? a.to : b.to };
}

export function includes({ from, to }: Span, rank: string): boolean {
  return from <= rank && rank < to;
}
