/** Decodes the entries of the history for a bucket. Stateless. */
import type { Versioned } from '@kvorum/common';
import type { HistoryEntry } from '../../calls/history-calls.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketHistoryEntry } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { storedValueOf } from '../../calls/boundary/large-redis-values.ts';

export function decodeChange<Value>(
  format: BucketFormat<Value>,
  entry: HistoryEntry,
): Promise<BucketHistoryEntry<Value>> {
  // The fields of the copy do not throw for a large Redis value.
  return decodeFields(format, { ...entry, value: storedValueOf(entry) });
}

async function decodeFields<Value>(
  format: BucketFormat<Value>,
  { key: _bytes, text: _text, keyText, type, value, previous, ...rest }: HistoryEntry,
): Promise<BucketHistoryEntry<Value>> {
  const key = format.shortKey(keyText);
  const decode = async (stored: Versioned) => {
    const result = await format.entryOrError(key, stored);
    return result instanceof InvalidValueError ? { error: result } : { value: result.value };
  };
  const change = { key, ...rest, previous: previous && { version: previous.version, ...(await decode(previous)) } };
  if (type !== 'put') return { type, ...change };
  const decoded = await decode({ version: rest.version, value: value as Uint8Array });
  if (decoded.error === undefined) return { type, ...change, value: decoded.value };
  format.report(decoded.error);
  return { type: 'invalid', ...change, error: decoded.error };
}
