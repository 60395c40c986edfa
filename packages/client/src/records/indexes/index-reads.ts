/** Implements `bucket.index(name)`. Stateless. */
import type { FilterOptions } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { badCursor, readPage } from '../buckets/read-page.ts';
import type { Examined } from '../buckets/select-records.ts';
import { countRecords, selectRecords } from '../buckets/select-records.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { checkFlag } from '../../calls/options/arguments.ts';
import type { Batch } from '../../keys/reads/batch.ts';
import { checkBoundTypes, checkValueType } from './bound-types.ts';
import { findHolder, uniqueEntryKey } from './find-holder.ts';
import { HEAD_LENGTH, shortened } from './index-encoding.ts';
import type { IndexRange } from './index-range.ts';
import { isCursor, rangeOf, startingWith } from './index-range.ts';
import type { IndexResult, IndexScanOptions, UniqueBucketIndex } from './indexes.ts';
import { placeForLookUp } from './placed-index.ts';
import type { IndexScan, Match } from './scan-index.ts';
import { scanIndex, scanIndexInBatches } from './scan-index.ts';
import type { StoredIndex } from './stored-index.ts';

/** A match of a scan that is no count. */
type RecordMatch<Output> = Match<Output> & Examined<Output>;

export function indexReads<Output>(context: ClientContext, index: StoredIndex<Output>): UniqueBucketIndex<Output> {
  return {
    async get(value, options = {}) {
      const placed = await placeForLookUp(context, index, options);
      const holder = await findHolder(context, placed, uniqueEntryKey(placed, value, 'use getAll(value)'), options);
      if (holder instanceof InvalidValueError) throw holder;
      await checkValueType(context, placed, value, holder !== undefined, options);
      return holder;
    },
    async getAll(value, options = {}) {
      const records: IndexResult<Output>[] = [];
      for await (const record of recordsIn(context, index, { ...options, value })) records.push(record);
      return records;
    },
    scan: (options = {}) => recordsIn(context, index, options),
    async page(options = {}) {
      const { format, title } = index;
      const query = [index.firstMarker, rangeOf(index, options, false).span];
      async function* read(after: Uint8Array | undefined, likelyRecords: number) {
        const cursor = after && (await lengthened(context, index, textDecoder.decode(after), options));
        yield* readMatches(context, index, { ...options, cursor }, likelyRecords);
      }
      const positionOf = ({ cursor }: RecordMatch<Output>): Uint8Array => Buffer.from(shortened(cursor));
      return readPage<Output, RecordMatch<Output>>(
        context,
        { format, title, query, read, hasPosition, positionOf },
        options,
      );
    },
    async count(options = {}) {
      const { format } = index;
      if (options.filter !== undefined)
        return countRecords(format, (likelyRecords) => readMatches(context, index, options, likelyRecords), options);
      const range = rangeOf(index, options, false);
      let count = 0;
      for await (const { items } of checkedMatches(context, index, range, { isCount: true }, options))
        for (const { record } of items)
          if (record instanceof InvalidValueError) format.skip(record);
          else count += 1;
      return count;
    },
  };
}

function recordsIn<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  options: IndexScanOptions & FilterOptions<Output>,
): AsyncGenerator<IndexResult<Output>, void, undefined> {
  const read = (likelyRecords: number) => readMatches(context, index, options, likelyRecords);
  return selectRecords(index.format, read, options, ({ key, value, version, served }, { cursor }) => {
    return { key, value, version, served, cursor };
  });
}

/** Implements `ReadRecords`. */
function readMatches<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  options: IndexScanOptions,
  likelyMatches: number,
): AsyncIterable<Batch<RecordMatch<Output>>> {
  const reverse = checkFlag('reverse', options.reverse) === true;
  const range = rangeOf(index, options, reverse);
  const span = likelyMatches === 0 ? { from: '', to: '' } : range.span;
  const scan = { cursor: options.cursor, reverse, likelyMatches };
  const batches = checkedMatches(context, index, { ...range, span }, scan, options);
  return batches as AsyncIterable<Batch<RecordMatch<Output>>>;
}

/** Checks the types of the bounds before the first valid match. */
async function* checkedMatches<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  { span, bounds }: IndexRange,
  scan: Omit<IndexScan, 'span'>,
  options: GetManyOptions,
): AsyncGenerator<Batch<Match<Output>>, void, undefined> {
  let isChecked = bounds.length === 0;
  for await (const batch of scanIndexInBatches(context, index, { ...scan, span }, options)) {
    const sample = isChecked ? undefined : batch.items.find(({ record }) => !(record instanceof InvalidValueError));
    if (sample !== undefined) {
      await checkBoundTypes(context, index, bounds, sample.cursor, options);
      isChecked = true;
    }
    yield batch;
  }
  if (!isChecked) await checkBoundTypes(context, index, bounds, undefined, options);
}

/** An invalid record has only the key of its entry, which may be shortened, or may come from a plain writer. */
function hasPosition({ record, cursor }: RecordMatch<unknown>): boolean {
  return !(record instanceof InvalidValueError) || (cursor.length <= HEAD_LENGTH && isCursor(cursor));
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
  const scan = { span: startingWith(head), repeatsRecords: true };
  for await (const { cursor } of scanIndex(context, index, scan, options)) {
    if (shortened(cursor) === short) return cursor;
    isAmbiguous = true;
  }
  if (!isAmbiguous) return head;
  throw badCursor(
    index.title,
    'it is stale, because its record has changed and others have almost the same long value',
  );
}
