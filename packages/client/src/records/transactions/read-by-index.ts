/**
 * Implements a transaction's `get` on a unique index. Stateless.
 *
 * The transaction's reads are repeatable, so it cannot read the entry again after settling. An ordinary look-up
 * therefore suggests the holders, and the transaction reads them. It also reads the entry, so that its commit conflicts
 * with any writer that claims the value through the index.
 */
import type { Versioned } from '@kvorum/common';
import type { BucketEntry } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { checkValueType } from '../indexes/bound-types.ts';
import { findHolder, uniqueEntryKey } from '../indexes/find-holder.ts';
import { rangeOf } from '../indexes/index-range.ts';
import type { IndexValue } from '../indexes/indexes.ts';
import type { KeySource } from '../indexes/key-source.ts';
import type { OnRead } from '../indexes/look-up.ts';
import { placeForLookUp } from '../indexes/placed-index.ts';
import { scanIndex } from '../indexes/scan-index.ts';
import type { StoredIndex } from '../indexes/stored-index.ts';

/** The reads of a transaction, which include its own writes. */
export interface IndexReader {
  /** The keys of the bucket's records that the transaction has written. Their entries are written at its end. */
  readonly written: readonly string[];
  entry(entryKey: string): Promise<Versioned | undefined>;
  record(key: string): Promise<Versioned | undefined>;
  /** Makes a look-up's read one of the transaction, which then needs no request of its own. */
  readonly onRead: OnRead | undefined;
  /** Serves the reads that the commit need not check. */
  source(): Promise<KeySource>;
}

export async function readByIndex<Output>(
  reader: IndexReader,
  declared: StoredIndex<Output>,
  value: unknown,
): Promise<BucketEntry<Output> | undefined> {
  const { context, options } = await reader.source();
  const index = await placeForLookUp(context, declared, options);
  const entryKey = uniqueEntryKey(index, value, 'a transaction cannot read the range of a value');
  const suggested = await findHolder(context, index, entryKey, options, reader.onRead);
  const entry = await reader.entry(entryKey);
  let invalid: InvalidValueError | undefined;
  const holderAmong = async (keys: readonly (string | undefined)[]): Promise<BucketEntry<Output> | undefined> => {
    const distinct = [...new Set(keys)].filter((key) => key !== undefined);
    const locating = distinct.map(async (key) => index.locateAt(entryKey, key, await reader.record(key)));
    for (const located of await Promise.all(locating))
      if (located instanceof InvalidValueError) invalid ??= located;
      else if (located?.positions.has(entryKey) === true) return located.record;
    return undefined;
  };
  let holder = await holderAmong([...reader.written, entry && index.holderIn(entry.value), suggested?.key]);
  // The transaction may have changed the first of several duplicates.
  if (holder === undefined && suggested !== undefined)
    holder = await holderAmong(await allHolders(reader, index, value));
  if (holder === undefined && invalid !== undefined) throw invalid;
  await checkValueType(context, index, value, (holder ?? suggested) !== undefined, options);
  return holder;
}

async function allHolders(reader: IndexReader, index: StoredIndex, value: unknown): Promise<string[]> {
  const { context, options } = await reader.source();
  const { span } = rangeOf(index, { value: value as IndexValue }, false);
  const keys: string[] = [];
  for await (const { key } of scanIndex(context, index, { span, isCount: true }, options)) keys.push(key);
  return keys;
}
