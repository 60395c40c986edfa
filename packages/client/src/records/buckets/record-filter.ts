/** Decides which of the records that a scan reads are returned, by the options `filter` and `onInvalid`. Stateless. */
import { KvorumError } from '@kvorum/common';
import { badArgument } from '../../calls/options/arguments.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketResult, FilterOptions } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';

export type Accepts<Output> = (record: BucketResult<Output> | InvalidValueError) => record is BucketResult<Output>;

/** The test throws for an invalid record unless the bucket skips those, and always if the filter fails. */
export function recordFilter<Output>(format: BucketFormat<Output>, { filter }: FilterOptions<Output>): Accepts<Output> {
  if (filter !== undefined && typeof filter !== 'function') throw badArgument('filter must be a function', filter);
  return (record): record is BucketResult<Output> => {
    if (record instanceof InvalidValueError) {
      format.skip(record);
      return false;
    }
    return filter === undefined || passes(filter, format.name, record);
  };
}

function passes<Output>(
  filter: (value: Output, key: string) => unknown,
  bucket: string,
  { key, value }: BucketResult<Output>,
): boolean {
  let verdict: unknown;
  try {
    verdict = filter(value, key);
  } catch (cause) {
    const failure = cause instanceof Error ? cause.message : String(cause);
    throw new FilterError(bucket, key, `it threw (${failure}); make it return true or false for every record`, cause);
  }
  if (!isThenable(verdict)) return Boolean(verdict);
  // Its rejection must not end the process.
  Promise.resolve(verdict).catch(() => undefined);
  throw new FilterError(bucket, key, 'it returned a promise; return true or false, or await in a loop over scan()');
}

function isThenable(value: unknown): boolean {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
}

/** It is no `InvalidValueError`, because a program may react to that by deleting the record. */
class FilterError extends KvorumError {
  /** The key within the bucket. */
  override readonly key: string;

  constructor(bucket: string, key: string, problem: string, cause?: unknown) {
    super('bad-request', `the filter failed for ${JSON.stringify(`${bucket}/${key}`)}: ${problem}`, { cause });
    this.key = key;
  }
}
