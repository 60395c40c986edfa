/**
 * Passes a bucket's records through the steps of a migration in key order, until another instance moves the ledger.
 *
 * Each commit writes a batch of scanned records and advances the ledger, if neither has changed. A batch that fails is
 * halved. A single record is an ordinary transaction, which prevails over busy writers, and whose error is final.
 *
 * State: the ledger as the pass has read or written it. Invariants:
 * 1. A record changes only in the commit that moves its steps past it, so no step changes it twice.
 * 2. The scan begins after the ledger was read. A scanned record therefore has the changes of all steps that have
 *    passed it, and one that the other steps leave alone needs no check.
 */
import type { TransactionOperation, Versioned } from '@kvorum/common';
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import { isIndexKey, isSpaceRefusal } from '@kvorum/common/internal';
import { callError } from '../../calls/boundary/call-error.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { batchesOf } from '../indexes/batches.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type { ScannedKey } from '../indexes/key-source.ts';
import { KeySource } from '../indexes/key-source.ts';
import { rememberingMarks } from '../indexes/marked-holders.ts';
import type { Attempt } from '../transactions/attempt.ts';
import type { Rewrite } from '../transactions/commit-rewrites.ts';
import { commitRewrites } from '../transactions/commit-rewrites.ts';
import { IndexedRecords } from '../transactions/indexed-records.ts';
import { runTransaction } from '../transactions/run-transaction.ts';
import type { Transaction } from '../transactions/transactions.ts';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import type { Ledger, Position } from './migration-ledger.ts';
import { END } from './migration-ledger.ts';
import type { NamedStep } from './migration-steps.ts';
import { writeAfter } from './migration-steps.ts';

export interface Migration {
  /** It takes stored keys. */
  readonly scope: ClientScope;
  /** That of `bucket.raw`. */
  readonly format: BucketFormat<unknown>;
  readonly indexes: BucketIndexes | undefined;
  readonly steps: readonly NamedStep[];
  readonly options: CallOptions;
}

/** What a commit has done to each record that it has passed. */
export type Effects = readonly ('changed' | 'deleted' | 'kept')[];

/** Yields after each commit. Returns `overtaken` if another instance has moved the ledger. */
type Commits = AsyncGenerator<Effects, 'passed' | 'overtaken', undefined>;

/** The stored keys, as map keys, whose checks have failed in a batch or its halves. Such a record is read again. */
type Doubts = Set<string>;

export class MigrationPass {
  readonly #migration: Migration;
  readonly #names: readonly string[];
  readonly #prepareToAdd = rememberingMarks();
  #ledger: Ledger;

  constructor(migration: Migration, ledger: Ledger) {
    this.#migration = migration;
    this.#names = migration.steps.map(({ name }) => name);
    this.#ledger = ledger;
  }

  /** `lastKey` is the position of the step that is furthest behind. */
  async *run(lastKey: string): Commits {
    for await (const batch of batchesOf(this.#recordsAfter(lastKey)))
      if ((yield* this.#commit(batch, new Set())) === 'overtaken') return 'overtaken';
    const outcome = await this.#commitAtOnce([], END, new Set());
    return typeof outcome === 'string' ? 'overtaken' : 'passed';
  }

  /** Yields the records with their keys within the bucket. */
  async *#recordsAfter(lastKey: string): AsyncGenerator<ScannedKey, void, undefined> {
    const { scope, format, options } = this.#migration;
    const source = await KeySource.open(scope.context, options);
    for await (const stored of source.scan({ prefix: format.prefix, from: format.prefix + lastKey })) {
      const key = format.shortKey(stored.key);
      if (key !== lastKey && !isIndexKey(key)) yield { ...stored, key };
    }
  }

  async *#commit(batch: readonly ScannedKey[], doubts: Doubts): Commits {
    const { key: lastKey } = batch.at(-1) as ScannedKey;
    const outcome = await (batch.length === 1
      ? this.#commitAlone(lastKey)
      : this.#commitAtOnce(batch, lastKey, doubts).catch(failedIfDueToRecords));
    if (outcome === 'overtaken') return outcome;
    if (outcome !== 'failed') {
      yield outcome;
      return 'passed';
    }
    const half = Math.ceil(batch.length / 2);
    if ((yield* this.#commit(batch.slice(0, half), doubts)) === 'overtaken') return 'overtaken';
    return yield* this.#commit(batch.slice(half), doubts);
  }

  async #commitAtOnce(
    batch: readonly ScannedKey[],
    position: Position,
    doubts: Doubts,
  ): Promise<Effects | 'overtaken' | 'failed'> {
    const { scope, indexes, options } = this.#migration;
    const source = await KeySource.open(scope.context, options);
    const records = await this.#refreshed(source, batch, doubts);
    const effects: Effects[number][] = [];
    const rewrites: Rewrite[] = [];
    for (const stored of records) {
      const write = await this.#writeOf(stored.key, stored);
      effects.push(effectOf(write));
      if (write !== undefined) rewrites.push({ key: stored.key, stored, write });
      await timeSlice();
    }
    const next = this.#ledger.advancedTo(position, this.#names);
    const plan = { checks: [this.#ledger.check()], operations: [next.put()] };
    const changedKeys = await commitRewrites(source, plan, rewrites, indexes, this.#prepareToAdd);
    if (changedKeys === undefined) {
      this.#ledger = next;
      return effects;
    }
    for (const key of changedKeys) doubts.add(bytesToMapKey(key));
    return doubts.has(mapKeyOf(next.key)) ? 'overtaken' : 'failed';
  }

  /** Omits the records that are gone. */
  async #refreshed(source: KeySource, batch: readonly ScannedKey[], doubts: Doubts): Promise<readonly ScannedKey[]> {
    if (doubts.size === 0) return batch;
    const reads = batch.map(async (scanned) => {
      const fullKey = this.#migration.format.fullKey(scanned.key);
      const stored = doubts.has(mapKeyOf(fullKey)) ? await source.get(fullKey) : scanned;
      return stored === undefined ? [] : [{ key: scanned.key, value: stored.value, version: stored.version }];
    });
    return (await Promise.all(reads)).flat();
  }

  async #commitAlone(key: string): Promise<Effects | 'overtaken'> {
    const { scope, format, indexes, options } = this.#migration;
    const fullKey = format.fullKey(key);
    const next = this.#ledger.advancedTo(key, this.#names);
    const body = async (tx: Transaction): Promise<Effects | 'overtaken'> => {
      const [ledger, stored] = await Promise.all([tx.get(next.key), tx.get(fullKey)]);
      if (!this.#ledger.isStoredAs(ledger?.value)) return 'overtaken';
      const write = stored && (await this.#writeOf(key, stored));
      const records = new IndexedRecords();
      if (write !== undefined && indexes !== undefined) records.add(indexes, key);
      const operations = write === undefined ? [next.put()] : [next.put(), write];
      (tx as Attempt<unknown>).adopt({ checks: [], operations }, records);
      return stored === undefined ? [] : [effectOf(write)];
    };
    const outcome = await runTransaction(scope, body, options).catch((error: unknown) => {
      throw callError(error, 'bucket.migrate', fullKey);
    });
    if (outcome !== 'overtaken') this.#ledger = next;
    return outcome;
  }

  #writeOf(key: string, stored: Versioned): Promise<TransactionOperation | undefined> {
    const { steps, format } = this.#migration;
    const due = steps.filter(({ name }) => !this.#ledger.hasPassed(name, key));
    return writeAfter(due, format, key, stored);
  }
}

function effectOf(write: TransactionOperation | undefined): Effects[number] {
  if (write === undefined) return 'kept';
  return write.type === 'delete' ? 'deleted' : 'changed';
}

function mapKeyOf(key: string): string {
  return bytesToMapKey(keyBytes(key));
}

/** The size of the batch or an outdated read may have caused such an error. */
function failedIfDueToRecords(error: unknown): 'failed' {
  if (!(error instanceof KvorumError) || isSpaceRefusal(error)) throw error;
  if (error.code === 'invalid-value' || error.code === 'unique-violation' || error.code === 'too-large')
    return 'failed';
  throw error;
}
