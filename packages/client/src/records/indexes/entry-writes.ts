/**
 * Adds to a transaction the writes that keep indexes in step with its records, by the invariants of bucket-indexes.ts.
 * Only the final state of each record counts, so two records can swap their unique values.
 *
 * State: the entries that the transaction's records have claimed so far.
 */
import type { Expiry, Versioned } from '@kvorum/common';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { ExpiryOptions } from '../../calls/key-value.ts';
import type { BucketIndexes } from './bucket-indexes.ts';
import { entryTtlMs, STAMP_TTL_MS } from './entry-lifetime.ts';
import type { KeySource } from './key-source.ts';
import { readLifetime } from './key-source.ts';
import { saysBuilt } from './markers.ts';
import type { StoredIndex } from './stored-index.ts';
import { UniqueViolationError } from './unique-violation-error.ts';

/** A transaction on stored keys. Its commit checks what `get` has read. */
export interface EntryTransaction {
  get(key: string): Promise<Versioned | undefined>;
  put(key: string, value: string, options: ExpiryOptions): void;
  delete(key: string): void;
}

/** What all operations of a transaction together do to a record. */
export interface RecordChange {
  readonly indexes: BucketIndexes;
  /** The key within the bucket. */
  readonly key: string;
  readonly before: Versioned | undefined;
  readonly after: Uint8Array | undefined;
  /** `keep` only if the record keeps the expiry of `before`. */
  readonly expiry: Expiry;
  /** Whether only the expiry changes. */
  readonly isTouch: boolean;
}

/** The keys of a record's entry in one index, before and after a change. */
interface Move {
  readonly change: RecordChange;
  readonly index: StoredIndex;
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/** `tx.get` must return the state before the transaction's own writes. `source` serves the reads that need no check. */
export async function writeEntries(
  tx: EntryTransaction,
  source: KeySource,
  changes: readonly RecordChange[],
): Promise<void> {
  const moves = (await Promise.all(changes.map(movesOf))).flat();
  // The first put decides a transaction's home. The stamp comes first, so that the home is the record's group.
  for (const { indexes, key, before, after, isTouch } of changes) {
    if (before === undefined || (after !== undefined && !isTouch)) continue;
    const stamp = indexes.keys.stamp(source.layout, indexes.format.fullKey(key));
    if (after === undefined) tx.delete(stamp);
    else tx.put(stamp, '', { ttlMs: STAMP_TTL_MS });
  }
  await new EntryWrites(tx, source, moves).run();
}

/** The key of the record that an entry names. */
export function holderIn(entry: Versioned): string {
  return textDecoder.decode(entry.value);
}

/** Reads the TTL that a record has left, so that the commit fails if `touch` or `persist` changes it. */
export async function readRecordTtlMs(
  tx: EntryTransaction,
  { context, options, layout }: KeySource,
  { keys, format }: BucketIndexes,
  key: string,
): Promise<number | undefined> {
  await tx.get(keys.stamp(layout, format.fullKey(key)));
  const lifetime = await readLifetime(context, format.fullKey(key), options);
  return lifetime?.lease === undefined ? lifetime?.expiresInMs : undefined;
}

async function movesOf(change: RecordChange): Promise<Move[]> {
  const { indexes, key, before, after, isTouch } = change;
  const stored = isTouch ? before : undefined;
  const next = after && (await indexes.format.decode(key, after, stored));
  const moves = indexes.all.map(async (index) => {
    const position = next && index.positionOf(key, next.value, stored);
    const previous = await index.locate(key, before);
    // The entry of an invalid record is unknown. It stays behind, and is stale.
    const from = previous instanceof InvalidValueError ? undefined : previous?.entryKey;
    return { change, index, from, to: position && index.entryKey(position) };
  });
  return Promise.all(moves);
}

class EntryWrites {
  readonly #tx: EntryTransaction;
  readonly #source: KeySource;
  /** The moves of each index, by its marker and the record's key. */
  readonly #byRecord: ReadonlyMap<string, Move>;
  /** The record that will hold each entry. */
  readonly #claims = new Map<string, string>();
  readonly #isBuilt = new Map<StoredIndex, Promise<boolean>>();

  constructor(tx: EntryTransaction, source: KeySource, moves: readonly Move[]) {
    this.#tx = tx;
    this.#source = source;
    this.#byRecord = new Map(moves.map((move) => [move.index.marker + move.change.key, move]));
  }

  async run(): Promise<void> {
    const moves = [...this.#byRecord.values()];
    // A record that keeps its value comes before one that wants it.
    for (const { change, from, to } of moves) if (to !== undefined && to === from) this.#claims.set(to, change.key);
    for (const move of moves) this.#claim(move);
    await Promise.all(moves.flatMap((move) => [this.#leave(move), this.#enter(move)]));
  }

  #claim(move: Move): void {
    const { change, from, to } = move;
    if (to === undefined || to === from) return;
    const holder = this.#claims.get(to);
    if (holder !== undefined) throw violation(move, holder);
    this.#claims.set(to, change.key);
  }

  async #leave({ change, index, from }: Move): Promise<void> {
    if (from === undefined || this.#claims.has(from)) return;
    const entry = index.isUnique ? await this.#tx.get(from) : undefined;
    if (entry === undefined || holderIn(entry) === change.key) this.#tx.delete(from);
  }

  async #enter(move: Move): Promise<void> {
    const { change, index, from, to } = move;
    // The first record marks the index as built, even if the index leaves it out.
    if (to === undefined) {
      if (change.before === undefined && change.after !== undefined) await this.#checkBuilt(move);
      return;
    }
    const isNew = to !== from;
    const [isBuilt, entry] = await Promise.all([
      !isNew || this.#checkBuilt(move),
      index.isUnique ? this.#tx.get(to) : undefined,
    ]);
    const named = entry === undefined ? [] : [holderIn(entry)];
    const unindexed =
      isBuilt || !index.isUnique ? [] : await change.indexes.unbuilt(index).findHolders(to, this.#source.options);
    const rival = await this.#rivalAmong([...named, ...unindexed], move, to);
    if (rival !== undefined && isNew) throw violation(move, rival);
    // A duplicate that was written past the index can still be updated, and leaves the entry to its holder.
    if (rival !== undefined) return;
    const isOwn = !isNew && (!index.isUnique || named[0] === change.key);
    this.#tx.put(to, change.key, await this.#expiryOf(change, isOwn));
  }

  #checkBuilt({ change, index }: Move): Promise<boolean> {
    const check = async (): Promise<boolean> =>
      saysBuilt(await this.#source.get(index.marker)) ||
      change.indexes.unbuilt(index).buildIfEmpty(this.#source.options);
    const isBuilt = this.#isBuilt.get(index) ?? check();
    this.#isBuilt.set(index, isBuilt);
    return isBuilt;
  }

  /** Returns another record that has the entry's value after this transaction. */
  async #rivalAmong(keys: readonly string[], { change, index }: Move, entryKey: string): Promise<string | undefined> {
    for (const key of keys) {
      if (key === change.key) continue;
      const move = this.#byRecord.get(index.marker + key);
      const holds =
        move === undefined
          ? await index.belongsTo(entryKey, key, await this.#tx.get(index.format.fullKey(key)))
          : move.to === entryKey;
      if (holds) return key;
    }
    return undefined;
  }

  /** `isOwn` says that the entry was the record's before, and so has an expiry that suits it. */
  async #expiryOf({ indexes, key, expiry }: RecordChange, isOwn: boolean): Promise<ExpiryOptions> {
    if (expiry.type !== 'keep') return { ttlMs: entryTtlMs('ttlMs' in expiry ? expiry.ttlMs : undefined) };
    if (isOwn) return { keepTtl: true };
    return { ttlMs: entryTtlMs(await readRecordTtlMs(this.#tx, this.#source, indexes, key)) };
  }
}

function violation({ change, index }: Move, holder: string): UniqueViolationError {
  const remedy = 'nothing was written; use another value, or change or delete the other record';
  return new UniqueViolationError(index.format.name, [{ index: index.name, key: change.key, holder }], remedy);
}
