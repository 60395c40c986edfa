/** Implements `scan` and a filtered `count`, for buckets and indexes alike. Stateless. */
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { checkLimit } from '../../calls/options/arguments.ts';
import type { Batch } from '../../keys/reads/batch.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketResult, FilterOptions } from './buckets.ts';
import type { InvalidValueError } from './invalid-value-error.ts';
import { recordFilter } from './record-filter.ts';

/** A record that a scan has read, and has yet to accept or reject. */
export interface Examined<Output> {
  readonly record: BucketResult<Output> | InvalidValueError;
}

/** Reads a whole range in order. `likelyRecords` sizes the first reads; with 0, it only checks the range. */
export type ReadRecords<Item> = (likelyRecords: number) => AsyncIterable<Batch<Item>>;

/** `limit` counts the accepted records. */
export async function* selectRecords<Output, Item extends Examined<Output>, Result>(
  format: BucketFormat<Output>,
  read: ReadRecords<Item>,
  options: FilterOptions<Output> & { readonly limit?: number | undefined },
  resultOf: (record: BucketResult<Output>, item: Item) => Result,
): AsyncGenerator<Result, void, undefined> {
  const accepts = recordFilter(format, options);
  let left = checkLimit(options.limit);
  const likelyRecords = options.filter === undefined || left === 0 ? left : Infinity;
  for await (const { items, keepAlive } of read(likelyRecords))
    for (const item of items) {
      const { record } = item;
      if (!accepts(record)) continue;
      await timeSlice();
      keepAlive();
      yield resultOf(record, item);
      left -= 1;
      if (left === 0) return;
    }
}

export async function countRecords<Output>(
  format: BucketFormat<Output>,
  read: ReadRecords<Examined<Output>>,
  options: FilterOptions<Output>,
): Promise<number> {
  const accepts = recordFilter(format, options);
  let count = 0;
  for await (const { items } of read(Infinity)) for (const { record } of items) if (accepts(record)) count += 1;
  return count;
}
