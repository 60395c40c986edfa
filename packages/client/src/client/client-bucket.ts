/** Implements a bucket with the functions of the client's calls. Its `BucketFormat` translates keys and values. */
import type { Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { badArgument, badRequest, checkKeyList } from '../calls/options/arguments.ts';
import { BUCKET_CALLS, INDEX_CALLS } from './call-table.ts';
import type { CallScope } from '../calls/call.ts';
import { expose } from './expose.ts';
import { keepingErrors } from '../calls/boundary/call-error.ts';
import { casResult, deleteResult, getResult, putResult } from '../calls/boundary/results.ts';
import { openMirror } from '../coordination/watch/open-mirror.ts';
import { openWatch } from '../coordination/watch/open-watch.ts';
import { readHistory } from '../history/read-history.ts';
import { getMany } from '../keys/reads/get-many.ts';
import { countKeys, scanKeys } from '../keys/reads/range-reads.ts';
import type { WriteScope } from '../keys/writes/commit.ts';
import { deletePrefix } from '../keys/writes/delete-prefix.ts';
import {
  casCommand,
  deleteCommand,
  persist,
  putCommand,
  readTtl,
  touch,
  writeWithOptions,
} from '../keys/writes/key-writes.ts';
import { runTransaction } from '../records/transactions/run-transaction.ts';
import type { RevertOptions, RevertResult } from '../calls/history-calls.ts';
import type { BucketRevertOptions } from '../history/revert.ts';
import { BUCKET_RULES, revert } from '../history/revert.ts';
import type {
  CallOptions,
  CasResult,
  DeleteResult,
  Expectation,
  ExpiryOptions,
  GetManyOptions,
  GetOptions,
  GetResult,
  GuardOptions,
  PutResult,
  ScanOptions,
  WriteOptions,
} from '../calls/key-value.ts';
import type { Attempt } from '../records/transactions/attempt.ts';
import type { UpdateQueue, Work } from '../records/transactions/update-queue.ts';
import { omittingIndexKeys } from '../calls/options/omit-index-keys.ts';
import type { MirrorOptions, Watch } from '../coordination/watch/watch.ts';
import { withGivenValues } from '../keys/writes/idempotency-key.ts';
import type { TouchResult, TtlResult } from '../keys/writes/key-expiry.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from '../keys/writes/prefix-deletion.ts';
import { checkCounterExpiry, checkExpiry } from '../keys/writes/write-options.ts';
import type { FormatOptions } from '../records/buckets/bucket-format.ts';
import { BucketFormat, formatOf, registerFormat } from '../records/buckets/bucket-format.ts';
import { decodeChange } from '../records/buckets/bucket-history.ts';
import { DecodedMirror } from '../records/buckets/bucket-mirror.ts';
import { BucketWatch } from '../records/buckets/bucket-watch.ts';
import type {
  BucketCasResult,
  BucketEvent,
  BucketExpectation,
  BucketHistoryEntry,
  BucketHistoryOptions,
  BucketMirror,
  BucketRangeOptions,
  BucketResult,
  BucketScanOptions,
  BucketWatchOptions,
  FilterOptions,
  PageOptions,
  RecordPage,
  UpdateOptions,
} from '../records/buckets/buckets.ts';
import { CheckedPut, Condition, GivenValue, timeLeftOf } from '../records/buckets/conditions.ts';
import type { Deletion } from '../records/buckets/deletion.ts';
import { DELETE } from '../records/buckets/deletion.ts';
import { migrateBucket } from '../records/migrations/migrate.ts';
import type { MigrateOptions, MigrationProgress, MigrationStep } from '../records/buckets/migrations.ts';
import { readPage } from '../records/buckets/read-page.ts';
import type { StoredRecord } from '../records/buckets/read-records.ts';
import { readRecords } from '../records/buckets/read-records.ts';
import { countRecords, selectRecords } from '../records/buckets/select-records.ts';
import { afterWrite } from '../calls/boundary/after-write.ts';
import { BucketIndexes, indexesOf, indexNamed, registerIndexes } from '../records/indexes/bucket-indexes.ts';
import { indexReads } from '../records/indexes/index-reads.ts';
import type { IndexedBucket, ReindexOptions, ReindexResult, UniqueBucketIndex } from '../records/indexes/indexes.ts';
import { KeySource } from '../records/indexes/key-source.ts';
import { placeForWrite } from '../records/indexes/placed-index.ts';
import { reindex } from '../records/indexes/reindex.ts';
import { deleteUnlistedEntries } from '../records/indexes/stale-entries.ts';
import { runAsAttempt } from '../calls/boundary/enclosing-attempts.ts';
import { hasLog } from '../core/data-path/admission.ts';
import { expectingRejection } from '../records/transactions/commit-indexed.ts';
import type { CommitOf } from '../records/transactions/indexed-writes.ts';
import { indexedWrites } from '../records/transactions/indexed-writes.ts';
import { storedValueOf } from '../calls/boundary/large-redis-values.ts';

export function openBucket<Output, Input>(
  client: CallScope,
  updates: UpdateQueue,
  name: string,
  options: FormatOptions<Output>,
): IndexedBucket<Output, Input> {
  const scope = { ...client, keyScope: client.keyScope.withStoredKeys() };
  const openRaw = () => new ClientBucket<Input, Input>(scope, updates, name, options as FormatOptions<never>);
  return new ClientBucket(scope, updates, name, options, openRaw);
}

class ClientBucket<Output, Input> implements IndexedBucket<Output, Input> {
  readonly name: string;
  readonly #updates: UpdateQueue;
  readonly #format: BucketFormat<Output>;
  readonly #scope: CallScope;
  readonly #indexes: BucketIndexes<Output> | undefined;
  /** Set if there is an index to maintain. */
  readonly #commitOf: CommitOf | undefined;
  /** Applications call `index` for each look-up, so its results are kept. */
  #indexReads: Map<string, UniqueBucketIndex<Output>> | undefined;
  readonly #openRaw: (() => IndexedBucket<Input, Input>) | undefined;
  #raw: IndexedBucket<Input, Input> | undefined;

  /** `scope` takes stored keys. A bucket without `openRaw` is itself the raw view. */
  constructor(
    scope: CallScope,
    updates: UpdateQueue,
    name: string,
    options: FormatOptions<Output>,
    openRaw?: () => IndexedBucket<Input, Input>,
  ) {
    this.#openRaw = openRaw;
    this.name = name;
    this.#updates = updates;
    this.#format = new BucketFormat(name, options, scope.keyScope, openRaw === undefined);
    this.#scope = scope;
    registerFormat(this, this.#format);
    expose<IndexedBucket<Output, Input>>(scope, BUCKET_CALLS, this, (key) =>
      typeof key === 'string' ? `${name}/${key}` : undefined,
    );
    if (options.indexes === undefined) return;
    this.#indexes = new BucketIndexes(this.#format, options.indexes);
    if (this.#indexes.all.length === 0) return;
    this.#commitOf = indexedWrites(scope, updates, this.#indexes);
    registerIndexes(this, this.#indexes);
  }

  get raw(): IndexedBucket<Input, Input> {
    this.#raw ??= this.#format.readsOutput ? this.#openRaw?.() : undefined;
    return this.#raw ?? (this as IndexedBucket<unknown, Input> as IndexedBucket<Input, Input>);
  }

  async get(key: string, options: GetOptions = {}): Promise<BucketResult<Output> | undefined> {
    const { context, keyScope } = this.#scope;
    const query = { type: 'get', key: keyScope.key(this.#format.fullKey(key)) } as const;
    return this.#resultOf(key, await context.call(() => query, options, getResult));
  }

  async getMany(keys: readonly string[], options: GetManyOptions = {}): Promise<(BucketResult<Output> | undefined)[]> {
    checkKeyList(keys);
    const names = [...keys];
    const found = await getMany(
      this.#scope,
      names.map((key) => this.#format.fullKey(key)),
      options,
    );
    return Promise.all(names.map(async (key, index) => this.#resultOf(key, found[index])));
  }

  async put(key: string, value: Input, options: WriteOptions = {}): Promise<PutResult> {
    const { given, stored } = this.#format.prepare(key, value);
    const bytes = stored instanceof Promise ? await stored : stored;
    const fullKey = this.#format.fullKey(key);
    const create = () => putCommand(this.#scope.keyScope, fullKey, bytes);
    return writeWithOptions(this.#scopeOf(fullKey), create, this.#writeOptions(options, given), putResult);
  }

  async create(key: string, value: Input, options: WriteOptions = {}): Promise<PutResult> {
    const result = await this.#putIfAbsent(key, { expectedVersion: 0 }, value, options);
    if (result.applied) return { version: result.version, served: result.served };
    throw new KvorumError('already-exists', 'the key exists, so nothing was written; use put or update to replace it');
  }

  async cas(
    key: string,
    expectation: BucketExpectation<Input | Output>,
    next: Input | Output,
    options: WriteOptions = {},
  ): Promise<BucketCasResult<Output>> {
    const format = this.#format;
    const { expected, expectedVersion = 0 } = Object(expectation) as { expected?: unknown; expectedVersion?: Version };
    const isForAbsent = expected === undefined && expectedVersion === 0;
    const result = await (isForAbsent
      ? this.#putIfAbsent(key, expectation as Expectation, next, options)
      : this.#replaceIf(key, expectation as Expectation, next, options));
    if (result.applied) return result;
    const { version, served } = result;
    const value = storedValueOf(result);
    return { applied: false, version, value: value && (await format.entryOf(key, { version, value })).value, served };
  }

  async update<Next extends Input | Output | Deletion | undefined>(
    key: string,
    change: (current: Output | undefined) => Next | Promise<Next>,
    options: UpdateOptions = {},
  ): Promise<undefined extends Next ? Output | undefined : Deletion extends Next ? Output | undefined : Output> {
    if (typeof change !== 'function') throw badArgument('update takes a function', change);
    const fullKey = this.#format.fullKey(key);
    checkCounterExpiry(options);
    const { ttlMs: ownTtlMs, keepTtl, lease, attempts } = options;
    const { ttlMs } = this.#withDefaultTtl({ ttlMs: ownTtlMs, lease });
    const keeps = keepTtl ?? (ttlMs === undefined && lease === undefined);
    const guarded = 'guard' in options && { guard: options.guard };
    const work: Work<Output | undefined> = (callOptions, supervise) =>
      runTransaction(
        this.#scope,
        async (tx) => {
          const found = await tx.in(this).get(key);
          const next = await runAsAttempt(this.#scope.context, () =>
            supervise(() => keepingErrors(change)(found?.value)),
          );
          if (next === undefined && found !== undefined) throw returnedNothing();
          if (next === undefined || Object.is(next, DELETE)) {
            tx.in(this).delete(key);
            return undefined;
          }
          const expiry = keeps && found !== undefined ? { keepTtl: true } : { ttlMs, lease };
          return (tx as Attempt<unknown>).putAsRead(this, key, next, expiry);
        },
        { attempts, ...callOptions, ...guarded },
        'library',
      );
    // An attempt that runs ahead would not count against `attempts`.
    return (await this.#updates.run(fullKey, options, work, attempts === undefined ? 'ahead' : 'in-turn')) as Output;
  }

  async delete(key: string, options: GuardOptions = {}): Promise<DeleteResult> {
    const fullKey = this.#format.fullKey(key);
    return writeWithOptions(
      this.#scopeOf(fullKey),
      () => deleteCommand(this.#scope.keyScope, fullKey),
      options,
      deleteResult,
    );
  }

  async touch(key: string, ownTtlMs?: number, options: GuardOptions = {}): Promise<TouchResult> {
    const { expiry } = this.#format;
    const ttlMs = ownTtlMs === undefined && expiry.type === 'ttl' ? expiry.ttlMs : ownTtlMs;
    if (ttlMs === undefined) throw badRequest('touch needs ttlMs, because the bucket has none; give one to either');
    const fullKey = this.#format.fullKey(key);
    return touch(this.#scopeOf(fullKey), fullKey, ttlMs, options);
  }

  async persist(key: string, options: GuardOptions = {}): Promise<TouchResult> {
    const fullKey = this.#format.fullKey(key);
    return persist(this.#scopeOf(fullKey), fullKey, options);
  }

  async ttl(key: string, options: CallOptions = {}): Promise<TtlResult | undefined> {
    return readTtl(this.#scope, this.#format.fullKey(key), options);
  }

  scan(options: BucketScanOptions & FilterOptions<Output> = {}): AsyncGenerator<BucketResult<Output>, void, undefined> {
    const format = this.#format;
    const read = (likelyRecords: number) => readRecords(this.#scope, format, this.#rangeOf(options), likelyRecords);
    return selectRecords(format, read, options, (record) => record);
  }

  async page(options: BucketRangeOptions & PageOptions & FilterOptions<Output> = {}): Promise<RecordPage<Output>> {
    const format = this.#format;
    const range = this.#rangeOf({ ...options, cursor: undefined });
    const paged = {
      format,
      title: `the bucket ${JSON.stringify(this.name)}`,
      query: [format.prefix, range.prefix, range.from, range.to],
      read: (after: Uint8Array | undefined, likelyRecords: number) =>
        readRecords(this.#scope, format, { ...range, cursor: after }, likelyRecords),
      hasPosition: () => true,
      positionOf: ({ storedKey }: StoredRecord<Output>) => storedKey,
    };
    return readPage(this.#scope.context, paged, options);
  }

  async *keys(options: BucketScanOptions = {}): AsyncGenerator<Omit<BucketResult<Output>, 'value'>, void, undefined> {
    for await (const { keyText, version, served } of scanKeys(this.#scope, this.#rangeOf(options)))
      yield { key: this.#format.shortKey(keyText), version, served };
  }

  async count(options: BucketRangeOptions & FilterOptions<Output> = {}): Promise<number> {
    const format = this.#format;
    const range = this.#rangeOf(options);
    if (options.filter === undefined) return countKeys(this.#scope, range);
    return countRecords(format, (likelyRecords) => readRecords(this.#scope, format, range, likelyRecords), options);
  }

  async *history(options: BucketHistoryOptions = {}): AsyncGenerator<BucketHistoryEntry<Output>, void, undefined> {
    for await (const entry of readHistory(this.#scope, omittingIndexKeys(this.#withTarget('history', options))))
      yield await decodeChange(this.#format, entry);
  }

  async revert(key: string, version: Version, options: RevertOptions = {}): Promise<RevertResult> {
    const format = this.#format;
    const check = (value: Uint8Array) => format.validating.entryOf(key, { version, value });
    const commit = this.#commitOf?.(format.fullKey(key));
    const ruled: BucketRevertOptions = {
      ...options,
      [BUCKET_RULES]: { check, ttlMs: this.#withDefaultTtl<ExpiryOptions>({}).ttlMs, commit },
    };
    return revert(this.#scope, format.fullKey(key), version, ruled);
  }

  async clear(options: Omit<DeletePrefixOptions, 'all'> = {}): Promise<DeletePrefixResult> {
    const result = await deletePrefix(this.#scope, this.#format.prefix, options);
    const indexes = this.#indexes;
    if (indexes === undefined) return result;
    const progress = 'the records were deleted, and a repeat or reindex() deletes their index entries';
    const { signal, timeoutMs, onServed } = options;
    const deleteEntries = async (source: KeySource) => {
      const { all } = await placeForWrite(source.context, indexes, source.options);
      await Promise.all(all.map((index) => deleteUnlistedEntries(source, index)));
    };
    await afterWrite(progress, () =>
      KeySource.use(this.#scope.context, { signal, timeoutMs, onServed }, deleteEntries),
    );
    return result;
  }

  async migrate(steps: Record<string, MigrationStep>, options: MigrateOptions = {}): Promise<MigrationProgress> {
    return migrateBucket({ scope: this.#scope, format: formatOf(this.raw), indexes: indexesOf(this) }, steps, options);
  }

  readonly index = (name: string): UniqueBucketIndex<Output> => {
    let reads = this.#indexReads?.get(name);
    if (reads !== undefined) return reads;
    reads = indexReads(this.#scope.context, indexNamed(this.#indexes, name));
    (this.#indexReads ??= new Map()).set(name, reads);
    return expose(this.#scope, INDEX_CALLS, reads, () => `${this.name}/`);
  };

  async reindex(options: ReindexOptions = {}): Promise<ReindexResult> {
    if (this.#indexes === undefined)
      throw badRequest('the bucket has no option indexes; declare them, or give indexes: {} if none remains');
    return reindex(this.#scope.context, this.#indexes, options);
  }

  watch(options: BucketWatchOptions = {}): Watch<BucketEvent<Output>> {
    return new BucketWatch(openWatch(this.#scope, this.#withTarget('watch', options)), this.#format);
  }

  async mirror(options: MirrorOptions = {}): Promise<BucketMirror<Output>> {
    return DecodedMirror.open(await openMirror(this.#scope, this.#format.prefix, options), this.#format);
  }

  /** The scope for a write of one record, which maintains the indexes. */
  #scopeOf(fullKey: string): WriteScope {
    return this.#commitOf === undefined ? this.#scope : { ...this.#scope, commit: this.#commitOf(fullKey) };
  }

  #cas(key: string, expectation: Expectation, next: Uint8Array, options: WriteOptions): Promise<CasResult> {
    const fullKey = this.#format.fullKey(key);
    const create = () => casCommand(this.#scope.keyScope, fullKey, expectation, next);
    return writeWithOptions(this.#scopeOf(fullKey), create, options, casResult);
  }

  async #resultOf(key: string, found: GetResult | undefined): Promise<BucketResult<Output> | undefined> {
    return found && { ...(await this.#format.entryOf(key, found)), served: found.served };
  }

  async #putIfAbsent(key: string, expectation: Expectation, value: unknown, options: WriteOptions): Promise<CasResult> {
    const { given, stored } = this.#format.prepare(key, value);
    const bytes = stored instanceof Promise ? await stored : stored;
    return this.#cas(key, expectation, bytes, this.#writeOptions(options, given));
  }

  /** `casCommand` refuses an expectation of a wrong shape. */
  async #replaceIf(key: string, expectation: Expectation, value: unknown, options: WriteOptions): Promise<CasResult> {
    const { context } = this.#scope;
    const format = this.#format;
    const put = new CheckedPut(format, key, value);
    const { expected, expectedVersion } = expectation as { expected?: unknown; expectedVersion: Version };
    const given = expected === undefined ? undefined : new GivenValue(format, key, expected);
    const keeps = checkExpiry(options, format.expiryAfterRead).type === 'keep';
    const leftMs = timeLeftOf(context, options);
    const finding = await new Condition(format, key, given ?? expectedVersion).find(context, options, [put]);
    const bytes = await put.bytesAfter(finding);
    const required = given === undefined ? expectation : { ...expectation, expected: finding?.bytes ?? given.bytes };
    // A protocol without a log has no TTLs.
    const expiry = keeps && hasLog(context.core.layout ?? (await context.ready(options))) && { keepTtl: true };
    const sent = this.#writeOptions({ ...options, ...expiry, timeoutMs: leftMs() }, put.given, given?.bytes);
    return this.#cas(key, required, bytes, finding?.holds === false ? expectingRejection(sent) : sent);
  }

  #writeOptions(options: WriteOptions, given: Uint8Array, expected?: Uint8Array): WriteOptions {
    return withGivenValues(this.#withDefaultTtl(options), { checks: [expected], operations: [given] });
  }

  #withDefaultTtl<Options extends ExpiryOptions>(options: Options): Options {
    const { expiry } = this.#format;
    const isDefault = expiry.type === 'ttl' && checkExpiry(options, expiry) === expiry;
    return isDefault ? { ...options, ttlMs: expiry.ttlMs } : options;
  }

  #withTarget<Options extends Pick<BucketWatchOptions, 'key' | 'prefix'>>(method: string, options: Options) {
    const format = this.#format;
    const { key, prefix, ...rest } = options;
    if (key !== undefined && prefix !== undefined)
      throw badRequest(`${method} takes either { key } or { prefix }, or neither for the whole bucket`);
    const target =
      key === undefined ? { prefix: format.fullBound(prefix ?? '', 'prefix') } : { key: format.fullKey(key) };
    return { ...rest, ...target };
  }

  #rangeOf(options: BucketScanOptions): ScanOptions {
    const format = this.#format;
    const { prefix = '', from, to, cursor } = options;
    const full = (bound: string | undefined, what: string): string | undefined =>
      bound === undefined ? undefined : format.fullBound(bound, what);
    return {
      ...omittingIndexKeys(options),
      prefix: full(prefix, 'prefix'),
      from: full(from, 'from'),
      to: full(to, 'to'),
      cursor: full(cursor, 'cursor'),
    };
  }
}

function returnedNothing(): KvorumError {
  const remedy = 'return the new value, or return DELETE, which the package exports, to delete the key';
  return badRequest(
    `the update's function returned undefined for a key that exists, so nothing was written; ${remedy}`,
  );
}
