/** Implements `bucket.index(name)`. Stateless. */
import type { BucketResult } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { badCursor, readPage } from '../buckets/read-page.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { checkFlag, checkLimit } from '../../calls/options/arguments.ts';
import { checkBoundTypes } from './bound-types.ts';
import { findHolder, uniqueEntryKey } from './find-holder.ts';
import { HEAD_LENGTH, shortened } from './index-encoding.ts';
import type { IndexRange } from './index-range.ts';
import { rangeOf, startingWith } from './index-range.ts';
import type { IndexResult, IndexScanOptions, UniqueBucketIndex } from './indexes.ts';
import type { IndexScan, Match } from './scan-index.ts';
import { scanIndex } from './scan-index.ts';
import type { StoredIndex } from './stored-index.ts';

export function indexReads<Output>(context: ClientContext, index: StoredIndex<Output>): UniqueBucketIndex<Output> {
  return {
    async get(value, options = {}) {
      const holder = await findHolder(context, index, uniqueEntryKey(index, value, 'use getAll(value)'), options);
      if (holder instanceof InvalidValueError) throw holder;
      return holder;
    },
    async getAll(value, options = {}) {
      const records: IndexResult<Output>[] = [];
      for await (const record of recordsIn(context, index, { ...options, value })) records.push(record);
      return records;
    },
    scan: (options = {}) => recordsIn(context, index, options),
    async page(options = {}) {
      const { span } = rangeOf(index, options, false);
      async function* scan(after: Uint8Array | undefined, limit: number) {
        const cursor = after && (await lengthened(context, index, textDecoder.decode(after), options));
        yield* recordsIn(context, index, { ...options, limit, cursor });
      }
      const positionOf = ({ cursor }: IndexResult<Output>): Uint8Array => Buffer.from(shortened(cursor));
      return readPage(context, { title: index.title, query: [index.marker, span], scan, positionOf }, options);
    },
    async count(options = {}) {
      const matches = validMatches(context, index, rangeOf(index, options, false), { isCount: true }, options);
      let count = 0;
      while ((await matches.next()).done !== true) count += 1;
      return count;
    },
  };
}

async function* recordsIn<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  options: IndexScanOptions,
): AsyncGenerator<IndexResult<Output>, void, undefined> {
  const reverse = checkFlag('reverse', options.reverse) === true;
  let left = checkLimit(options.limit);
  const range = rangeOf(index, options, reverse);
  const span = left === 0 ? { from: '', to: '' } : range.span;
  const scan = { cursor: options.cursor, reverse, likelyMatches: left };
  for await (const { record, cursor } of validMatches(context, index, { ...range, span }, scan, options)) {
    yield { ...(record as BucketResult<Output>), cursor };
    left -= 1;
    if (left === 0) return;
  }
}

/** Treats an invalid record like a bucket's scan. Checks the types of the bounds before the first match. */
async function* validMatches<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  { span, bounds }: IndexRange,
  scan: Omit<IndexScan, 'span'>,
  options: GetManyOptions,
): AsyncGenerator<Match<Output>, void, undefined> {
  let isChecked = bounds.length === 0;
  for await (const match of scanIndex(context, index, { ...scan, span }, options)) {
    if (match.record instanceof InvalidValueError) {
      index.format.skip(match.record);
      continue;
    }
    if (!isChecked) await checkBoundTypes(context, index, bounds, match.cursor, options);
    isChecked = true;
    yield match;
  }
  if (!isChecked) await checkBoundTypes(context, index, bounds, undefined, options);
}

/** Undoes `shortened`. The rest of a long cursor matters only among the records that have the same head. */
async function lengthened(
  context: ClientContext,
  index: StoredIndex,
  short: string,
  options: GetManyOptions,
): Promise<string> {
  if (short.length <= HEAD_LENGTH) return short;
  const head = short.slice(0, HEAD_LENGTH);
  let isAmbiguous = false;
  for await (const { cursor } of scanIndex(context, index, { span: startingWith(head) }, options)) {
    if (shortened(cursor) === short) return cursor;
    isAmbiguous = true;
  }
  if (!isAmbiguous) return head;
  throw badCursor(
    index.title,
    'it is stale, because its record has changed and others have almost the same long value',
  );
}
