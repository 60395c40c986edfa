/**
 * Implements `bucket.index(name)`: reads entries, then their records, and returns the records that still belong to
 * them. Stateless.
 */
import type { Versioned } from '@kvorum/common';
import type { BucketEntry, BucketResult } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { badArgument, badRequest, checkFlag, checkLimit, swappedBounds } from '../../calls/options/arguments.ts';
import { known, refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import { holderIn } from './entry-writes.ts';
import { encodePrefix, HEAD_LENGTH, HIGHEST, LOWEST } from './index-encoding.ts';
import type { IndexPageOptions, IndexResult, IndexScanOptions, UniqueBucketIndex } from './indexes.ts';
import type { ScannedKey } from './key-source.ts';
import { KeySource } from './key-source.ts';
import { requireBuilt } from './markers.ts';
import type { StoredIndex } from './stored-index.ts';

/** The most records that a scan reads at once. */
const READS_AT_ONCE = 64;
const PAGE_OPTIONS = { reverse: true, limit: true, cursor: true, ...known.getMany } as const;
const CURSOR = /^[bdinst][!-~]+$/;

/** The positions from `from` up to, but excluding, `to`. */
interface Span {
  readonly from: string;
  readonly to: string;
}

export function indexReads<Output>(context: ClientContext, index: StoredIndex<Output>): UniqueBucketIndex<Output> {
  return {
    async get(value, options = {}) {
      refuseUnknownOptions("an index's get", options, known.getMany);
      const entryKey = uniqueEntryKey(index, value, 'use getAll(value)');
      const source = await KeySource.open(context, options);
      try {
        const [, record] = await Promise.all([requireBuilt(source, index), readHolder(source, index, entryKey)]);
        // An entry may have been missing just before the index was built, so only a later read proves an absence.
        return record ?? (await readHolder(source, index, entryKey));
      } finally {
        source.release();
      }
    },
    async getAll(value, options = {}) {
      refuseUnknownOptions("an index's getAll", options, PAGE_OPTIONS);
      const span = startingWith(index.encodeArgument('the value', value));
      const records: IndexResult<Output>[] = [];
      for await (const record of scanSpans(context, index, [span], options)) records.push(record);
      return records;
    },
    async *scan(options = {}) {
      refuseUnknownOptions("an index's scan", options, { prefix: true, from: true, to: true, ...PAGE_OPTIONS });
      yield* scanSpans(context, index, spansOf(index, options), options);
    },
  };
}

export function uniqueEntryKey(index: StoredIndex, value: unknown, remedy: string): string {
  if (!index.isUnique) throw badRequest(`get() needs a unique index, and ${index.title} is not unique; ${remedy}`);
  return index.entryKey(index.encodeArgument('the value', value));
}

/** Returns the record if the entry belongs to it. Throws if it is invalid. */
export async function recordAt<Output>(
  index: StoredIndex<Output>,
  entryKey: string,
  key: string,
  stored: Versioned | undefined,
): Promise<BucketEntry<Output> | undefined> {
  const located = await index.locate(key, stored);
  if (located instanceof InvalidValueError) throw located;
  return located?.entryKey === entryKey ? located.record : undefined;
}

/** A stale entry proves that no record has the value only if the entry is unchanged after its record was read. */
async function readHolder<Output>(
  source: KeySource,
  index: StoredIndex<Output>,
  entryKey: string,
): Promise<BucketResult<Output> | undefined> {
  let entry = await source.get(entryKey);
  while (entry !== undefined) {
    const key = holderIn(entry);
    const stored = await source.get(index.format.fullKey(key));
    const record = await recordAt(index, entryKey, key, stored);
    if (stored !== undefined && record !== undefined) return { ...record, served: stored.served };
    const again = await source.get(entryKey);
    entry = again !== undefined && again.version > entry.version ? again : undefined;
  }
  return undefined;
}

function startingWith(start: string): Span {
  return { from: start, to: start + HIGHEST };
}

function spansOf(index: StoredIndex, { prefix, from, to, reverse }: IndexScanOptions): Span[] {
  const bounds = {
    from: from === undefined ? LOWEST : index.encodeArgument('from', from),
    to: to === undefined ? HIGHEST : index.encodeArgument('to', to),
  };
  if (reverse === true && bounds.from > bounds.to) throw swappedBounds();
  return prefix === undefined ? [bounds] : [bounds, startingWith(index.encodeArgument('prefix', prefix, encodePrefix))];
}

function spanAfter({ cursor, reverse }: IndexPageOptions): Span {
  if (cursor === undefined) return { from: LOWEST, to: HIGHEST };
  if (typeof cursor !== 'string' || !CURSOR.test(cursor))
    throw badArgument('cursor must be the cursor of a record that this index has returned', cursor);
  return reverse === true ? { from: LOWEST, to: cursor } : { from: cursor + LOWEST, to: HIGHEST };
}

function intersection(a: Span, b: Span): Span {
  return { from: a.from > b.from ? a.from : b.from, to: a.to < b.to ? a.to : b.to };
}

/** Yields the records whose positions are in all the spans. */
async function* scanSpans<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  spans: readonly Span[],
  options: IndexPageOptions & GetManyOptions,
): AsyncGenerator<IndexResult<Output>, void, undefined> {
  const reverse = checkFlag('reverse', options.reverse) === true;
  const limit = checkLimit(options.limit);
  const span = spans.reduce(intersection, spanAfter(options));
  const source = await KeySource.open(context, options);
  try {
    await requireBuilt(source, index);
    if (limit === 0 || span.from >= span.to) return;
    // A record whose value changes during the scan may be met again.
    const returned = new Set<string>();
    for await (const entries of batchesIn(source, index, span, reverse, limit)) {
      for (const record of await readRecords(source, index, entries, reverse)) {
        if (record instanceof InvalidValueError) {
          index.format.skip(record);
          continue;
        }
        if (record.cursor < span.from || record.cursor >= span.to || returned.has(record.key)) continue;
        returned.add(record.key);
        source.keepAlive();
        yield record;
        if (returned.size === limit) return;
      }
    }
  } finally {
    source.release();
  }
}

/** Yields the entries that may be in the span. Those with the same head are in no order, so they share a batch. */
async function* batchesIn(
  source: KeySource,
  { marker }: StoredIndex,
  span: Span,
  reverse: boolean,
  limit: number,
): AsyncGenerator<ScannedKey[], void, undefined> {
  const from = marker + span.from.slice(0, HEAD_LENGTH);
  const to = marker + (span.to.length > HEAD_LENGTH ? span.to.slice(0, HEAD_LENGTH) + HIGHEST : span.to);
  const headOf = ({ key }: ScannedKey): string => key.slice(0, marker.length + HEAD_LENGTH);
  let batch: ScannedKey[] = [];
  let size = Math.min(limit, READS_AT_ONCE);
  // A batch ends only when the entry after it is known.
  for await (const entry of source.scan({ prefix: marker, from, to, reverse, likelyKeys: limit + 1 })) {
    if (batch.length >= size && headOf(entry) !== headOf(batch.at(-1) as ScannedKey)) {
      yield batch;
      batch = [];
      size = READS_AT_ONCE;
    }
    batch.push(entry);
  }
  yield batch;
}

/** Returns the records that belong to the entries, in order. An invalid one stands at the position of its entry. */
async function readRecords<Output>(
  source: KeySource,
  index: StoredIndex<Output>,
  entries: readonly ScannedKey[],
  reverse: boolean,
): Promise<(IndexResult<Output> | InvalidValueError)[]> {
  const found: { position: string; record: IndexResult<Output> | InvalidValueError }[] = [];
  const read = async (entry: ScannedKey): Promise<void> => {
    const key = holderIn(entry);
    const stored = await source.get(index.format.fullKey(key));
    const located = await index.locate(key, stored);
    if (located instanceof InvalidValueError) {
      found.push({ position: entry.key.slice(index.marker.length), record: located });
    } else if (stored !== undefined && located?.entryKey === entry.key) {
      const { position, record } = located;
      found.push({ position, record: { ...record, served: stored.served, cursor: position } });
    }
  };
  for (let start = 0; start < entries.length; start += READS_AT_ONCE)
    await Promise.all(entries.slice(start, start + READS_AT_ONCE).map(read));
  found.sort((a, b) => (a.position < b.position === reverse ? 1 : -1));
  return found.map(({ record }) => record);
}
