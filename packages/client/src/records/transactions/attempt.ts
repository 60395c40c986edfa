/**
 * One run of a transaction's body: its reads and its buffered writes.
 *
 * State: the first read of each key, the pending reads, the writes in order, the written records that have indexes,
 * the records that were read, and the phase. Invariants: a key is fetched once, so reads are
 * repeatable; every value that the body has received is in `reads`; a run succeeds only with no read pending, and no
 * write since the body returned.
 */
import type { AtomicCommand, KvorumError, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { KeyRead } from '../../core/procedures/snapshot-read.ts';
import type { Steps } from '../../core/steps/steps.ts';
import type { BodyRun } from '../../core/procedures/transaction.ts';
import { badRequest, keyBytes } from '../../calls/options/arguments.ts';
import { awaiting } from '../../calls/boundary/bridge.ts';
import { formatOf } from '../buckets/bucket-format.ts';
import type { Bucket, BucketEntry } from '../buckets/buckets.ts';
import { RecordRead } from '../buckets/record-read.ts';
import { indexesOf, indexNamed } from '../indexes/bucket-indexes.ts';
import type { CheckedRead } from './entry-moves.ts';
import { withEntries } from './entry-writes.ts';
import type { IndexDefinitions } from '../indexes/indexes.ts';
import type { KeySource } from '../indexes/key-source.ts';
import type { OnRead } from '../indexes/look-up.ts';
import type { StoredIndex } from '../indexes/stored-index.ts';
import type { Bytes, ExpiryOptions } from '../../calls/key-value.ts';
import { withText } from '../../calls/boundary/results.ts';
import { IndexedRecords } from './indexed-records.ts';
import type { IndexReader } from './read-by-index.ts';
import { readByIndex } from './read-by-index.ts';
import { RecordReads } from './record-reads.ts';
import { addStep, checkStepOptions, preparedPutStep, putStep, valueAfter } from './steps.ts';
import type { CounterOptions, IndexedBucketTransaction, Transaction, TransactionRead } from './transactions.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';
import { isLink, largeRedisValueError } from '../../calls/boundary/large-redis-values.ts';

interface TransactionScope<Result> {
  /** Translates the keys of `get`, `put`, `add` and `delete`. All others are stored ones. */
  readonly keys: KeyScope;
  readonly guard: TransactionCheck | undefined;
  readonly body: (tx: Transaction) => Result | Promise<Result>;
  /** Wraps one run of the body, up to the end of the reads that it has left pending. */
  readonly enclose: (run: () => Promise<Result>) => Promise<Result>;
  read(key: Uint8Array): Promise<KeyRead>;
  /** Serves the reads for indexes that the commit need not check. */
  readonly source: () => Promise<KeySource>;
  /** Resolves in a later turn of the event loop, if the body may leave work unawaited. */
  readonly nextTurn: () => Promise<void>;
}

/**
 * The phase of a run. `returned`: the body has returned, and its pending reads are awaited. The run then has `ended`
 * and may commit, or has `failed`. `thrown`: the body has thrown.
 */
type Phase = 'running' | 'returned' | 'ended' | 'failed' | 'thrown';

/** The most reads after the body has ended. It stops a loop of reads that outlives the body. */
const LATE_READS_MAX = 10_000;

export class Attempt<Result> implements Transaction, BodyRun<Result> {
  readonly attempt: number;
  /** The fetches that completed before the run ended, and those for index entries. */
  readonly reads: KeyRead[] = [];
  writes: TransactionOperation[] = [];
  firstKey: Uint8Array | undefined;
  readonly #scope: TransactionScope<Result>;
  readonly #fetches = new Map<string, Promise<KeyRead>>();
  readonly #writesByKey = new Map<string, TransactionOperation[]>();
  /** The validations by asynchronous schemas. Each one completes the value of its write. */
  readonly #validations = new Map<TransactionOperation, Promise<unknown>>();
  readonly #records = new RecordReads();
  /** The reads in flight, as promises that never reject. */
  readonly #pendingReads = new Set<Promise<unknown>>();
  #indexed: IndexedRecords | undefined;
  /** The keys whose absence an adopted command checks. They need no read. */
  #requiredAbsent: ReadonlySet<string> | undefined;
  #phase: Phase = 'running';
  #lateReadCount = 0;
  #lateFailure: { readonly error: unknown } | undefined;

  constructor(scope: TransactionScope<Result>, attempt: number) {
    this.#scope = scope;
    this.attempt = attempt;
    this.firstKey = scope.guard?.key;
  }

  /** Whether the run has written a record with indexes. */
  get hasEntries(): boolean {
    return this.#indexed !== undefined;
  }

  get(key: Bytes, options?: unknown): Promise<TransactionRead | undefined> {
    return this.#track(async () => {
      const storedKey = this.#scope.keys.key(key);
      const found = await this.#read(storedKey, options);
      if (found !== undefined) this.#records.addBytes(storedKey, found);
      return found;
    });
  }

  put(key: Bytes, value: Bytes, options?: ExpiryOptions, extra?: unknown): void {
    if (!this.#admitsWrite()) return;
    checkStepOptions('put', options, extra);
    this.#buffer(putStep(this.#scope.keys.key(key), value, options));
  }

  add(key: Bytes, delta: number | bigint, options?: CounterOptions, extra?: unknown): void {
    if (!this.#admitsWrite()) return;
    checkStepOptions('add', options, extra);
    this.#buffer(addStep(this.#scope.keys.key(key), delta, options));
  }

  delete(key: Bytes, options?: unknown, extra?: unknown): void {
    if (!this.#admitsWrite()) return;
    checkStepOptions('delete', options, extra);
    this.#buffer({ type: 'delete', key: this.#scope.keys.key(key) });
  }

  in<Output, Input>(bucket: Bucket<Output, Input>): IndexedBucketTransaction<Output, Input, IndexDefinitions<Output>> {
    const format = formatOf(bucket);
    const noted = (entry: BucketEntry<Output>, found: TransactionRead): BucketEntry<Output> => {
      this.#records.add(format.fullKey(entry.key), new RecordRead(format, entry.key, found, entry));
      return entry;
    };
    return {
      get: (key, options?: unknown) =>
        this.#track(async () => {
          const found = await this.#read(format.fullKey(key), options);
          return found && noted(await format.entryOf(key, found), found);
        }),
      put: (key, value, options, extra?: unknown) => {
        if (!this.#admitsWrite()) return;
        checkStepOptions('put', options, extra);
        const fullKey = format.fullKey(key);
        const prepared = this.#records.prepare(format, key, value);
        const expiry = this.#records.has(fullKey) ? format.expiryAfterRead : format.expiry;
        const { operation, validation } = preparedPutStep(fullKey, prepared, options, expiry);
        this.#bufferRecord(bucket, key, operation);
        if (validation !== undefined) this.#validations.set(operation, validation);
      },
      delete: (key, options?: unknown, extra?: unknown) => {
        if (!this.#admitsWrite()) return;
        checkStepOptions('delete', options, extra);
        this.#bufferRecord(bucket, key, { type: 'delete', key: keyBytes(format.fullKey(key)) });
      },
      index: (name) => {
        const index = indexNamed(indexesOf<Output>(bucket), name);
        return {
          get: (value, options?: unknown) =>
            this.#track(async () => {
              const entry = await this.#lookUp(index, value, options);
              const found = entry && (await this.#read(format.fullKey(entry.key), {}));
              return found && noted(entry, found);
            }),
        };
      },
    };
  }

  /** Like `in(bucket).put`, but returns the value as a read will. The bucket's TTL does not apply. */
  async putAsRead<Output, Input>(
    bucket: Bucket<Output, Input>,
    key: string,
    value: unknown,
    options: ExpiryOptions,
  ): Promise<Output> {
    const format = formatOf(bucket);
    const { bytes, output } = await this.#records.prepareAsRead(format, key, value);
    this.#bufferRecord(bucket, key, putStep(format.fullKey(key), bytes, options));
    return output as Output;
  }

  /** Takes over the operations of a command, in place of a body's writes. */
  adopt({ checks, operations }: Pick<AtomicCommand, 'checks' | 'operations'>, indexed: IndexedRecords): void {
    const absences = checks.filter((check) => check.type === 'version' && check.version === 0);
    this.#requiredAbsent = new Set(absences.map(({ key }) => bytesToMapKey(key)));
    for (const operation of operations) this.#buffer(operation);
    this.#indexed = indexed;
  }

  /** Runs the body, and waits for its pending reads and for the schemas of its writes. Then writes index entries. */
  run(): Steps<Result> {
    return awaiting(() => this.#scope.enclose(() => this.#run()));
  }

  async #run(): Promise<Result> {
    try {
      const result = await this.#scope.body(this);
      this.#phase = 'returned';
      await Promise.all(this.#validations.values());
      // The turn lets the code that awaits a read continue, which may write or start the next read.
      do {
        await Promise.all(this.#pendingReads);
        await this.#scope.nextTurn();
      } while (this.#pendingReads.size > 0 && this.#lateFailure === undefined);
      if (this.#lateFailure !== undefined) throw this.#lateFailure.error;
      this.#phase = 'ended';
      if (this.#indexed !== undefined) await this.#writeEntries(this.#indexed);
      return result;
    } catch (error) {
      this.#phase = this.#phase === 'running' ? 'thrown' : 'failed';
      throw error;
    }
  }

  /**
   * Starts a read and records it as pending. After the body has returned, a failed read fails the transaction. The
   * read's own promise then never settles, because a rejection that nothing awaits would end the process.
   */
  #track<Value>(read: () => Promise<Value>): Promise<Value> {
    if (this.#phase === 'ended') return Promise.reject(hasEnded());
    if (this.#phase !== 'running') this.#lateReadCount += 1;
    // A loop that catches every failure must end too.
    if (this.#lateReadCount > 2 * LATE_READS_MAX) return new Promise(() => undefined);
    const reading = this.#lateReadCount > LATE_READS_MAX ? Promise.reject(unawaited('kept reading')) : read();
    return new Promise((resolve) => {
      const onError = (error: unknown): void => {
        if (this.#phase === 'running' || this.#phase === 'thrown') resolve(reading);
        else this.#lateFailure ??= { error };
      };
      const pending: Promise<unknown> = reading.then(resolve, onError).then(() => this.#pendingReads.delete(pending));
      this.#pendingReads.add(pending);
    });
  }

  async #read(key: Bytes, options: unknown): Promise<TransactionRead | undefined> {
    checkStepOptions('get', options);
    const bytes = keyBytes(key);
    this.firstKey ??= bytes;
    const name = bytesToMapKey(bytes);
    const writes = this.#writesByKey.get(name)?.slice() ?? [];
    const needsStored = writes.every(({ type }) => type === 'add');
    // A read that needs no request takes a turn too, so that a missing await fails whatever the key.
    if (!needsStored || this.#fetches.has(name)) await this.#scope.nextTurn();
    const found = needsStored ? (await this.#fetchOnce(bytes)).found : undefined;
    const validations = writes.flatMap((write) => this.#validations.get(write) ?? []);
    if (validations.length > 0) await Promise.all(validations);
    if (isLink(found?.value)) throw largeRedisValueError();
    const value = writes.reduce(valueAfter, found?.value);
    return value && withText({ value: new Uint8Array(value), version: writes.length > 0 ? 0 : (found?.version ?? 0) });
  }

  async #lookUp<Output>(
    index: StoredIndex<Output>,
    value: unknown,
    options: unknown,
  ): Promise<BucketEntry<Output> | undefined> {
    checkStepOptions('get', options);
    const { format } = index;
    const written = [...(this.#indexed ?? [])].filter(({ indexes }) => indexes.format.prefix === format.prefix);
    const reader: IndexReader = {
      written: written.map(({ key }) => key),
      entry: (entryKey) => this.#read(entryKey, undefined),
      record: (key) => this.#read(format.fullKey(key), undefined),
      // A later attempt may read from a cluster snapshot, or within a reservation.
      onRead: this.attempt === 1 ? this.#takeOver : undefined,
      source: this.#scope.source,
    };
    return readByIndex(reader, index, value);
  }

  async #writeEntries(indexed: IndexedRecords): Promise<void> {
    const read: CheckedRead = async (key) => {
      const bytes = keyBytes(key);
      return this.#requiredAbsent?.has(bytesToMapKey(bytes)) ? undefined : (await this.#fetchOnce(bytes)).found;
    };
    const records = Array.from(indexed, ({ indexes, key }) => {
      const name = bytesToMapKey(keyBytes(indexes.format.fullKey(key)));
      return { indexes, key, writes: this.#writesByKey.get(name) ?? [] };
    });
    this.writes = await withEntries(read, await this.#scope.source(), records, this.writes);
  }

  /**
   * Returns whether a write is accepted. A write after the body has returned fails the transaction, or throws if the
   * transaction has already ended.
   */
  #admitsWrite(): boolean {
    if (this.#phase === 'ended') throw hasEnded();
    if (this.#phase === 'returned') this.#lateFailure ??= { error: unawaited('wrote') };
    return this.#phase === 'running';
  }

  #buffer(write: TransactionOperation): void {
    this.firstKey ??= write.key;
    this.writes.push(write);
    const name = bytesToMapKey(write.key);
    if (write.type === 'delete') this.#records.forget(name);
    const earlier = this.#writesByKey.get(name);
    if (earlier === undefined) this.#writesByKey.set(name, [write]);
    else earlier.push(write);
  }

  #bufferRecord(bucket: object, key: string, write: TransactionOperation): void {
    this.#buffer(write);
    const indexes = indexesOf(bucket);
    if (indexes !== undefined) (this.#indexed ??= new IndexedRecords()).add(indexes, key);
  }

  readonly #takeOver: OnRead = (storedKey, stored, served) => {
    const found = stored && { value: new Uint8Array(stored.value), version: stored.version };
    const read = { key: keyBytes(storedKey), found, group: served.group, served };
    void this.#fetchOnce(read.key, Promise.resolve(read));
  };

  /** `done` is a read of the key that saves the request. */
  #fetchOnce(key: Uint8Array, done?: Promise<KeyRead>): Promise<KeyRead> {
    const name = bytesToMapKey(key);
    const fetch =
      this.#fetches.get(name) ??
      (done ?? this.#scope.read(key)).then((read) => {
        if (this.#phase !== 'failed' && this.#phase !== 'thrown') this.reads.push(read);
        return read;
      });
    this.#fetches.set(name, fetch);
    return fetch;
  }
}

function hasEnded(): KvorumError {
  return badRequest('the body of this transaction has ended; await its work before it returns');
}

function unawaited(action: string): KvorumError {
  const remedy = 'await all of its work, with for...of or Promise.all instead of forEach(async ...)';
  return badRequest(`the transaction's function ${action} after it had returned, so nothing was written; ${remedy}`);
}
