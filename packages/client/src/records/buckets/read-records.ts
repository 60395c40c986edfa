/** Reads and decodes the records in a range of a bucket's keys. Stateless. */
import { textDecoder, unexpected } from '../../calls/boundary/results.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import type { ScanOptions } from '../../calls/key-value.ts';
import type { Batch } from '../../keys/reads/batch.ts';
import { readBatches } from '../../keys/reads/range-reads.ts';
import type { Scanned } from '../../keys/reads/scan.ts';
import type { BucketFormat } from './bucket-format.ts';
import { InvalidValueError } from './invalid-value-error.ts';
import type { Examined } from './select-records.ts';

export interface StoredRecord<Output> extends Examined<Output> {
  /** As text, it would lose what is not UTF-8. */
  readonly storedKey: Uint8Array;
}

/** Implements `ReadRecords`. `scope` and `range` have stored keys. */
export async function* readRecords<Output>(
  scope: ClientScope,
  format: BucketFormat<Output>,
  range: ScanOptions,
  likelyRecords: number,
): AsyncGenerator<Batch<StoredRecord<Output>>, void, undefined> {
  if (likelyRecords === 0) return;
  // The caller applies the limit, because it does not count the records that it rejects.
  for await (const { items, keepAlive } of readBatches(scope, { ...range, limit: Infinity }, 'values', likelyRecords))
    yield { items: await Promise.all(items.map((entry) => decode(format, entry))), keepAlive };
}

async function decode<Output>(
  format: BucketFormat<Output>,
  { key: storedKey, value, version, served }: Scanned,
): Promise<StoredRecord<Output>> {
  if (value === undefined) throw unexpected({ type: 'page without values' });
  const key = format.shortKey(textDecoder.decode(storedKey));
  const entry = await format.entryOrError(key, { value: new Uint8Array(value), version });
  const record = entry instanceof InvalidValueError ? entry : { key, value: entry.value, version, served };
  return { record, storedKey };
}
