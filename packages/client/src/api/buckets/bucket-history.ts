/** Decodes the entries of the history for a bucket. Stateless. */
import type { Versioned } from '@kvorum/common';
import type { HistoryEntry } from '../history-calls.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketHistoryEntry } from './buckets.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import { storedValueOf } from '../calls/large-redis-values.ts';

export async function decodeChange<Value>(
  format: BucketFormat<Value>,
  entry: HistoryEntry,
): Promise<BucketHistoryEntry<Value>> {
  // The copy lacks the value of a large Redis value, which would throw.
  const { key: _bytes, text: _text, value: _value, keyText, type, previous, ...rest } = { ...entry };
  const key = format.shortKey(keyText);
  const decode = async (stored: Versioned) => {
    const result = await format.entryOrError(key, stored);
    return result instanceof InvalidValueError ? { error: result } : { value: result.value };
  };
  const change = { key, ...rest, previous: previous && { version: previous.version, ...(await decode(previous)) } };
  if (type !== 'put') return { type, ...change };
  const decoded = await decode({ version: rest.version, value: storedValueOf(entry) as Uint8Array });
  if (decoded.error === undefined) return { type, ...change, value: decoded.value };
  format.report(decoded.error);
  return { type: 'invalid', ...change, error: decoded.error };
}
