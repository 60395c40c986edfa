/** Finds the entries that a record has before and after the writes of a transaction. Stateless. */
import type { Expiry, TransactionOperation, Versioned } from '@kvorum/common';
import { KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import type { BucketEntry } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { IndexedRecord } from './indexed-records.ts';
import { valueAfter } from './steps.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type { StoredIndex } from '../indexes/stored-index.ts';

/** Reads a stored key as it was before the transaction's own writes. The commit checks that it has not changed. */
export type CheckedRead = (key: string) => Promise<Versioned | undefined>;

/** A record that a transaction puts, deletes or touches through a bucket with indexes. */
export interface WrittenRecord extends IndexedRecord {
  /** All operations of the transaction on the record, in their order. */
  readonly writes: readonly TransactionOperation[];
}

/** What these operations together do to the record. */
export interface RecordChange extends WrittenRecord {
  readonly existed: boolean;
  readonly exists: boolean;
  /** `keep` only if the record keeps the expiry that it had. */
  readonly expiry: Expiry;
  /** Whether only the expiry changes. */
  readonly isTouch: boolean;
  readonly moves: readonly Move[];
}

/** The keys of a record's entries in one index, before and after a change. */
export interface Move {
  readonly index: StoredIndex;
  readonly from: ReadonlySet<string>;
  readonly to: ReadonlySet<string>;
  /** Whether one put leaves the entries and their expiry as they are, and need not name them. */
  readonly isKept: boolean;
}

/** `canKeep` says whether the cluster takes a put that keeps its entries. */
export async function readChange(read: CheckedRead, record: WrittenRecord, canKeep: boolean): Promise<RecordChange> {
  const { indexes, key, writes } = record;
  const isTouch = writes.every(({ type }) => type === 'touch');
  const before = await read(indexes.format.fullKey(key));
  const after = writes.reduce(valueAfter, before?.value);
  const targets = after && (await entriesOfValue(indexes, key, after, isTouch ? before : undefined));
  const old = before && (await indexes.format.validating.entryOrError(key, before));
  const [existed, exists] = [before !== undefined, after !== undefined];
  const expiry = expiryAfter(existed, writes);
  const mayKeep = canKeep && writes.length === 1 && writes[0]?.type === 'put' && expiry.type === 'keep';
  const raw =
    mayKeep && before && old && indexes.format.validating.readsOutput ? storedForm(indexes, key, before) : old;
  const moves = indexes.all.map((index): Move => {
    const stored = entriesOfStored(index, old, before);
    const [from, to] = [new Set(stored), new Set(targets?.get(index))];
    // An earlier schema, such as one without a default, may have given the record other entries than today's does.
    const isKept = mayKeep && areSame(stored, to) && (raw === old || areSame(entriesOfStored(index, raw, before), to));
    return { index, from, to, isKept };
  });
  return { indexes, key, writes, existed, exists, expiry, isTouch, moves };
}

function areSame(entryKeys: readonly string[] | undefined, others: ReadonlySet<string>): boolean {
  return entryKeys?.length === others.size && entryKeys.every((entryKey) => others.has(entryKey));
}

/** Returns undefined if the codec fails. */
function storedForm({ format }: BucketIndexes, key: string, stored: Versioned): BucketEntry<unknown> | undefined {
  try {
    return { key, version: stored.version, value: format.formsOf(key).decode(new Uint8Array(stored.value)) };
  } catch {
    return undefined;
  }
}

/** The entries of an invalid record are unknown. Only its entry list can release them. */
function entriesOfStored(
  index: StoredIndex,
  record: BucketEntry<unknown> | InvalidValueError | undefined,
  stored: Versioned | undefined,
): string[] | undefined {
  if (record === undefined || record instanceof InvalidValueError) return undefined;
  try {
    return [...index.positionsOf(record.key, record.value, stored).keys()];
  } catch (error) {
    if (error instanceof InvalidValueError) return undefined;
    throw error;
  }
}

/** Returns the entry keys of a value in each index. `stored` is undefined for a value that is about to be written. */
export async function entriesOfValue(
  { format, all }: BucketIndexes,
  key: string,
  bytes: Uint8Array,
  stored?: Versioned,
): Promise<Map<StoredIndex, string[]>> {
  const { value } = await format.validating.decode(key, bytes, stored);
  return new Map(all.map((index) => [index, [...index.positionsOf(key, value, stored).keys()]]));
}

function expiryAfter(existed: boolean, writes: readonly TransactionOperation[]): Expiry {
  let exists = existed;
  let expiry = existed ? KEEP_EXPIRY : NO_EXPIRY;
  for (const write of writes) {
    if (write.type === 'delete') {
      exists = false;
      expiry = NO_EXPIRY;
    } else if ('expiry' in write) {
      const keeps = write.expiry.type === 'keep' || (write.expiry.type === 'initial-ttl' && exists);
      if (!keeps) expiry = write.expiry;
      exists ||= write.type === 'put' || write.type === 'add';
    }
  }
  return expiry;
}
