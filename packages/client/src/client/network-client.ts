/**
 * Assembles the `Client` from its features. Each feature lives in its own file and works through the `ClientContext`.
 *
 * Every call of the application passes the boundary of calls.ts. A namespace is an instance too, with another
 * `ClientScope`. A call that takes or returns keys therefore uses `#scope`, and one that no prefix can confine uses
 * `#wholeCluster`.
 */
import type { Address, BasicCommand, GroupId, KvorumError, Layout, NodeId, Version } from '@kvorum/common';
import type { SavedMarks } from '../core/backup-blocks.ts';
import type { ConnectionEvent, Seen } from '../core/index.ts';
import type { Tokens } from '../cluster/access/access.ts';
import { tokenManagement } from '../cluster/access/token-management.ts';
import { backUp, clusterCalls, clusterContext, inspect, restore, setMarks, verify } from './administration.ts';
import { badArgument, checkFlag, isPlainObject } from '../calls/options/arguments.ts';
import type { BackupOptions, RestoreOptions, TakeBackupOptions } from '../backup/backup.ts';
import type { BackupRecordUpdate } from '../backup/backup-record.ts';
import { updateBackupRecord } from '../backup/backup-record.ts';
import type { FormatOptions } from '../records/buckets/bucket-format.ts';
import type { IndexedBucket } from '../records/indexes/indexes.ts';
import { keepingErrors, rejectInCaller } from '../calls/boundary/call-error.ts';
import type { Boundary } from '../calls/boundary/calls.ts';
import { withinCall } from '../calls/boundary/calls.ts';
import { catchUp } from '../keys/reads/catch-up.ts';
import { ClientBucket } from './client-bucket.ts';
import type { Client, CloseOptions, Namespace, NamespaceOptions } from './client.ts';
import type { NodeScrub, ScrubRequest } from '../cluster/scrub.ts';
import { scrub } from '../cluster/scrub.ts';
import type { ClientsRequest, NodeClients } from '../cluster/status/survey-clients.ts';
import { surveyClients } from '../cluster/status/survey-clients.ts';
import type { ClientContext } from '../calls/context.ts';
import { KeyCalls, NO_OPTIONS } from '../keys/key-calls.ts';
import type {
  HistoryEntry,
  HistoryOptions,
  RevertOptions,
  RevertPrefixOptions,
  RevertPrefixResult,
  RevertResult,
} from '../calls/history-calls.ts';
import { readHistory } from '../history/read-history.ts';
import { revertPrefix } from '../history/revert-prefix.ts';
import { revert } from '../history/revert.ts';
import type {
  AddResult,
  Bytes,
  CallOptions,
  CasResult,
  DeleteResult,
  Expectation,
  GetManyOptions,
  GetOptions,
  GetResult,
  GuardOptions,
  KeyResult,
  PutResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  WriteOptions,
} from '../calls/key-value.ts';
import { grantLease, leasesById } from '../coordination/leases/lease-calls.ts';
import { LeaseContext } from '../coordination/leases/lease-context.ts';
import type { Lease, LeaseOptions, Leases } from '../coordination/leases/leases.ts';
import { lockNameIn, locksByName } from '../coordination/locks/directory-calls.ts';
import { createElection, createLock } from '../coordination/locks/lock-calls.ts';
import type { Locks } from '../coordination/locks/lock-directory.ts';
import type { Election, Lock, LockOptions } from '../coordination/locks/locks.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import {
  publicAtomic,
  publicBucket,
  publicLock,
  publicMethods,
  notInNamespace,
  refusedMethods,
} from './public-methods.ts';
import { countKeys, scanKeys, scanValues } from '../keys/reads/range-reads.ts';
import { addResult, casResult, deleteResult, putResult } from '../calls/boundary/results.ts';
import { formatToken } from '../calls/options/session-token.ts';
import type { RedisEndpoint } from './redis-endpoint.ts';
import { findRedisEndpoint } from './redis-endpoint.ts';
import { statusEvents } from './status-events.ts';
import { isTracing, traceCall } from '../calls/boundary/tracing.ts';
import { AtomicBuilder } from '../records/transactions/atomic-builder.ts';
import { outsideAttempts, refuseInAttempt } from '../calls/boundary/enclosing-attempts.ts';
import { runTransaction } from '../records/transactions/run-transaction.ts';
import type { Atomic, Transaction, TransactionOptions } from '../records/transactions/transactions.ts';
import { UpdateQueue } from '../records/transactions/update-queue.ts';
import { known, refuseExtra, refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import type { Verification } from '../backup/verify.ts';
import { openMirror } from '../coordination/watch/open-mirror.ts';
import { OpenWatch } from '../coordination/watch/open-watch.ts';
import { waitFor } from '../coordination/watch/wait-for.ts';
import type { Mirror, MirrorOptions, Watch, Watching, WatchOptions } from '../coordination/watch/watch.ts';
import { scanWhole } from '../keys/reads/whole-scan.ts';
import { deletePrefix } from '../keys/writes/delete-prefix.ts';
import type { TouchResult, TtlResult } from '../keys/writes/key-expiry.ts';
import { addCommand, casCommand, persist, putCommand, readTtl, touch } from '../keys/writes/key-writes.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from '../keys/writes/prefix-deletion.ts';
import { du } from '../cluster/usage/du.ts';
import type { UsageOptions, UsageReport } from '../cluster/usage/usage.ts';
import { scopedBoundary } from '../calls/boundary/scoped-boundary.ts';
import type { ClientScope } from '../calls/client-scope.ts';

const BUCKET_OPTIONS = { codec: true, schema: true, ttlMs: true, onInvalid: true, indexes: true } as const;
const LOCK_OPTIONS = { ttlMs: true, label: true } as const;

export class NetworkClient implements Client {
  /** A field and no getter, because a program of 0.6 may assign a property of this name. The client never reads it. */
  readonly prefix: string;
  readonly cluster: Client['cluster'];
  readonly tokens: Tokens;
  readonly leases: Leases;
  readonly locks: Locks;
  readonly #scope: ClientScope;
  readonly #context: ClientContext;
  readonly #boundary: Boundary;
  readonly #keyCalls: KeyCalls;
  readonly #leaseContext: LeaseContext;
  readonly #updates: UpdateQueue;
  /** The same client without the boundary and with stored keys, for the steps of a bucket's calls. */
  #inner: NetworkClient | undefined;

  /** `parent` is a client of the same connection. */
  constructor(scope: ClientScope, parent?: NetworkClient, boundary = boundaryOf(scope)) {
    const { context } = scope;
    this.prefix = scope.keyScope.prefix;
    this.#scope = scope;
    this.#context = context;
    this.#boundary = boundary;
    this.#keyCalls = new KeyCalls(scope, boundary);
    this.#leaseContext = new LeaseContext(scope, parent && parent.#leaseContext);
    this.#updates = parent ? parent.#updates : new UpdateQueue(context);
    this.leases = publicMethods(boundary, 'leases', leasesById(this.#leaseContext));
    this.locks = publicMethods(boundary, 'locks', locksByName(this.#leaseContext), lockNameIn);
    if (parent === undefined) {
      const tokens = tokenManagement((options) => clusterContext(context, options));
      this.cluster = publicMethods(boundary, 'cluster', clusterCalls(context));
      this.tokens = publicMethods(boundary, 'tokens', tokens);
    } else {
      this.cluster = refusedMethods('cluster', parent.cluster);
      this.tokens = refusedMethods('tokens', parent.tokens);
    }
  }

  // ---- namespaces ----

  namespace(prefix: string, options?: NamespaceOptions): Namespace {
    refuseUnknownOptions('namespace', options, { allowOverlap: true });
    const { context, keyScope, shutdown } = this.#scope;
    const requiresSeparator = checkFlag('allowOverlap', options?.allowOverlap) !== true;
    return new NetworkClient(
      { context, keyScope: keyScope.nested(prefix, requiresSeparator), shutdown: shutdown.nested() },
      this,
    );
  }

  /** Returns a namespace whose `close` is that of this client. */
  owningNamespace(prefix: string): Client {
    return new NetworkClient({ ...this.#scope, keyScope: this.#scope.keyScope.nested(prefix) }, this);
  }

  /** The context for a call that concerns the whole cluster. A namespace refuses such a call. */
  get #wholeCluster(): ClientContext {
    if (this.#scope.keyScope.prefix !== '') throw notInNamespace();
    return this.#context;
  }

  // ---- reads ----

  get(key: Bytes, options: GetOptions = NO_OPTIONS): Promise<GetResult | undefined> {
    return this.#keyCalls.get(key, options);
  }

  getMany(keys: readonly Bytes[], options: GetManyOptions = {}): Promise<(GetResult | undefined)[]> {
    return this.#boundary.run('getMany', undefined, () => this.#keyCalls.getMany(keys, options));
  }

  scan(options: ScanOptions = {}): AsyncIterableIterator<ScanResult> {
    return this.#boundary.iterate('scan', startOf(options), scanValues(this.#scope, options));
  }

  keys(options: ScanOptions = {}): AsyncIterableIterator<KeyResult> {
    return this.#boundary.iterate('keys', startOf(options), scanKeys(this.#scope, options));
  }

  count(options: RangeOptions = {}): Promise<number> {
    return this.#boundary.run('count', startOf(options), () => countKeys(this.#scope, options));
  }

  du(options: UsageOptions = {}): Promise<UsageReport> {
    return this.#boundary.run('du', startOf(options), () => du(this.#scope, options));
  }

  // ---- writes ----

  put(key: Bytes, value: Bytes, options: WriteOptions = NO_OPTIONS, extra?: unknown): Promise<PutResult> {
    return this.#keyCalls.write(
      'put',
      key,
      () => putCommand(this.#scope.keyScope, key, value),
      options,
      extra,
      putResult,
    );
  }

  cas(
    key: Bytes,
    expectation: Expectation,
    next: Bytes,
    options: WriteOptions = NO_OPTIONS,
    extra?: unknown,
  ): Promise<CasResult> {
    const create = (): BasicCommand => casCommand(this.#scope.keyScope, key, expectation, next);
    return this.#keyCalls.write('cas', key, create, options, extra, casResult);
  }

  add(key: Bytes, delta: number | bigint, options: WriteOptions = NO_OPTIONS, extra?: unknown): Promise<AddResult> {
    return this.#keyCalls.write(
      'add',
      key,
      () => addCommand(this.#scope.keyScope, key, delta),
      options,
      extra,
      addResult,
    );
  }

  delete(key: Bytes, options: GuardOptions = NO_OPTIONS, extra?: unknown): Promise<DeleteResult> {
    const create = (): BasicCommand => ({ type: 'delete', key: this.#scope.keyScope.key(key) });
    return this.#keyCalls.write('delete', key, create, options, extra, deleteResult);
  }

  deletePrefix(prefix: Bytes, options: DeletePrefixOptions = {}, extra?: unknown): Promise<DeletePrefixResult> {
    return this.#boundary.run('deletePrefix', prefix, () => {
      refuseExtra('deletePrefix', extra);
      refuseInAttempt(this.#context);
      return deletePrefix(this.#scope, prefix, options);
    });
  }

  touch(key: Bytes, ttlMs: number, options: GuardOptions = {}, extra?: unknown): Promise<TouchResult> {
    return this.#boundary.run('touch', key, async () => {
      refuseUnknownOptions('touch', options, known.repeatable, extra);
      refuseInAttempt(this.#context);
      return touch(this.#scope, key, ttlMs, options);
    });
  }

  persist(key: Bytes, options: GuardOptions = {}, extra?: unknown): Promise<TouchResult> {
    return this.#boundary.run('persist', key, async () => {
      refuseUnknownOptions('persist', options, known.repeatable, extra);
      refuseInAttempt(this.#context);
      return persist(this.#scope, key, options);
    });
  }

  ttl(key: Bytes, options: CallOptions = {}): Promise<TtlResult | undefined> {
    return this.#boundary.run('ttl', key, () => {
      refuseUnknownOptions('ttl', options, known.call);
      return readTtl(this.#scope, key, options);
    });
  }

  atomic(options?: unknown): Atomic {
    refuseUnknownOptions('atomic', options, {});
    return publicAtomic(this.#boundary, new AtomicBuilder(this.#scope));
  }

  transaction<Result>(
    body: (tx: Transaction) => Result | Promise<Result>,
    options: TransactionOptions = {},
    extra?: unknown,
  ): Promise<Result> {
    // A bucket's `update` has its own body, whose errors are not the application's.
    const author = this.#boundary === withinCall ? 'library' : 'application';
    const given = author === 'library' ? body : keepingErrors(body);
    return this.#boundary.run('transaction', undefined, () => {
      refuseUnknownOptions('transaction', options, known.transaction, extra);
      return runTransaction(this.#scope, given, options, author);
    });
  }

  outsideTransaction<Result>(work: () => Result): Result {
    if (typeof work !== 'function') throw badArgument('outsideTransaction takes a function', work);
    return outsideAttempts(work);
  }

  bucket<Output, Input>(
    name: string,
    options: FormatOptions<Output> = {},
    extra?: unknown,
  ): IndexedBucket<Output, Input> {
    refuseUnknownOptions('bucket', options, BUCKET_OPTIONS, extra);
    this.#inner ??= new NetworkClient(
      { ...this.#scope, keyScope: this.#scope.keyScope.withStoredKeys() },
      this,
      withinCall,
    );
    const inner = this.#inner;
    const open = <Value>(openRaw?: () => IndexedBucket<Input, Input>) =>
      publicBucket(
        this.#boundary,
        new ClientBucket<Value, Input>(
          inner,
          inner.#scope,
          this.#updates,
          name,
          options as FormatOptions<Value>,
          openRaw,
        ),
      );
    return open<Output>(() => open<Input>());
  }

  // ---- history ----

  history(options: HistoryOptions): AsyncIterableIterator<HistoryEntry> {
    return this.#boundary.iterate('history', options?.key ?? options?.prefix, readHistory(this.#scope, options));
  }

  revert(key: Bytes, version: Version, options: RevertOptions = {}, extra?: unknown): Promise<RevertResult> {
    return this.#boundary.run('revert', key, () => {
      refuseExtra('revert', extra);
      refuseInAttempt(this.#context);
      return revert(this.#scope, key, version, options);
    });
  }

  revertPrefix(prefix: Bytes, options: RevertPrefixOptions, extra?: unknown): Promise<RevertPrefixResult> {
    return this.#boundary.run('revertPrefix', prefix, () => {
      refuseExtra('revertPrefix', extra);
      if (options?.dryRun !== true) refuseInAttempt(this.#context);
      return revertPrefix(this.#scope, prefix, options);
    });
  }

  // ---- coordination ----

  watch(options: WatchOptions): Watch {
    refuseUnknownOptions('watch', options, { key: true, prefix: true, from: true, start: true, signal: true });
    const watch = new OpenWatch(this.#scope, options);
    // The watch reports its own errors.
    if (isTracing()) traceCall('watch', () => watch.ready).catch(() => undefined);
    return watch;
  }

  mirror(prefix: Bytes, options: MirrorOptions = {}): Promise<Mirror> {
    const start = (): Promise<Mirror> => {
      refuseUnknownOptions('mirror', options, known.wait);
      return openMirror(this.#scope, prefix, options);
    };
    return this.#boundary.run('mirror', prefix, start, 'waiting');
  }

  waitFor(...[key, predicate, options = {}]: Parameters<Watching['waitFor']>): ReturnType<Watching['waitFor']> {
    const start = (): ReturnType<Watching['waitFor']> => {
      refuseUnknownOptions('waitFor', options, known.wait);
      return waitFor(this.#scope, key, keepingErrors(predicate), options);
    };
    return this.#boundary.run('waitFor', key, start, 'waiting');
  }

  lease(options: LeaseOptions, extra?: unknown): Promise<Lease> {
    return this.#boundary.run('lease', undefined, () => {
      refuseExtra('lease', extra);
      return grantLease(this.#leaseContext, options);
    });
  }

  leaseIn(home: GroupId, ttlMs: number): Promise<Lease> {
    return this.#boundary.run('lease', undefined, () => grantLease(this.#leaseContext, { ttlMs }, home));
  }

  mutex(name: Bytes, options?: LockOptions, extra?: unknown): Lock {
    refuseUnknownOptions('mutex', options, LOCK_OPTIONS, extra);
    return publicLock(this.#boundary, 'mutex', name, createLock(this.#leaseContext, name, 1, options));
  }

  semaphore(name: Bytes, permits: number, options?: LockOptions, extra?: unknown): Lock {
    refuseUnknownOptions('semaphore', options, LOCK_OPTIONS, extra);
    return publicLock(this.#boundary, 'semaphore', name, createLock(this.#leaseContext, name, permits, options));
  }

  election(name: Bytes, options?: LockOptions, extra?: unknown): Election {
    refuseUnknownOptions('election', options, LOCK_OPTIONS, extra);
    return publicLock(this.#boundary, 'election', name, createElection(this.#leaseContext, name, options));
  }

  // ---- administration ----

  backup(options: TakeBackupOptions = {}): AsyncIterableIterator<Uint8Array> {
    return this.#boundary.iterate('backup', undefined, this.#backUp(options));
  }

  async *#backUp(options: TakeBackupOptions): AsyncGenerator<Uint8Array, void, undefined> {
    yield* backUp(this.#wholeCluster, this, options);
  }

  restore(read: () => AsyncIterable<Uint8Array>, options: RestoreOptions = {}, extra?: unknown): Promise<number> {
    return this.#boundary.run('restore', undefined, () => {
      refuseExtra('restore', extra);
      refuseInAttempt(this.#context);
      return restore(this.#wholeCluster, read, options);
    });
  }

  verify(options: BackupOptions = {}): Promise<Verification> {
    return this.#boundary.run('verify', undefined, () => verify(this.#wholeCluster, options));
  }

  inspect(address: Address, options: CallOptions = {}): Promise<NodeStatus> {
    return this.#boundary.run('inspect', undefined, () => inspect(this.#wholeCluster, address, options));
  }

  // ---- connections ----

  get servers(): readonly Address[] {
    return this.#context.connections.seeds;
  }

  get layout(): Layout | undefined {
    return this.#context.core.layout;
  }

  get connected(): readonly Address[] {
    return this.#context.connections.open;
  }

  readonly session = {
    token: (): string | undefined => {
      const { seen } = this.#context.core;
      return seen && formatToken(seen);
    },
  };

  catchUp(after: Seen, groups: readonly GroupId[], options: CallOptions): Promise<void> {
    return catchUp(this.#context, after, groups, options);
  }

  context(): ClientContext {
    return this.#context;
  }

  scanWhole(options: RangeOptions): AsyncIterableIterator<ScanResult> {
    return this.#boundary.iterate('scan', startOf(options), scanWhole(this.#wholeCluster, options));
  }

  async surveyClients(request: ClientsRequest, options: CallOptions): Promise<NodeClients[]> {
    return surveyClients(await clusterContext(this.#wholeCluster, options), request);
  }

  async scrubNodes(request: ScrubRequest, options: CallOptions): Promise<NodeScrub[]> {
    return scrub(await clusterContext(this.#wholeCluster, options), request);
  }

  recordBackup(update: BackupRecordUpdate): Promise<KvorumError | undefined> {
    return updateBackupRecord(this.#wholeCluster, update);
  }

  restoreMarks(marks: SavedMarks, options: CallOptions): Promise<void> {
    return setMarks(this.#wholeCluster, marks, options);
  }

  accessToken(): string | undefined {
    return this.#context.connections.transport.credentials?.().token;
  }

  /** For `redisOptions`. The endpoint is that of the whole cluster, even in a namespace. */
  redisEndpoint(): Promise<RedisEndpoint> {
    return this.#boundary.run('redisOptions', undefined, () => findRedisEndpoint(this.#context));
  }

  leaderOf(group: GroupId): NodeId {
    return this.#context.core.leaderOf(group);
  }

  status(options?: unknown): AsyncIterableIterator<ConnectionEvent> {
    refuseUnknownOptions('status', options, {});
    return statusEvents(this.#scope);
  }

  ready(options: CallOptions = {}): Promise<Layout> {
    const start = (): Promise<Layout> => {
      refuseUnknownOptions('ready', options, known.call);
      return this.#context.ready(options);
    };
    return this.#boundary.run('ready', undefined, start, 'waiting');
  }

  close(options?: CloseOptions): Promise<void> {
    try {
      // When it is used as an event listener, this method receives arguments that are not options.
      const given: CloseOptions = isPlainObject(options) ? options : {};
      refuseUnknownOptions('close', given, { timeoutMs: true, force: true });
      const { timeoutMs, force } = given;
      if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0))
        throw badArgument('timeoutMs must be a number from 0 on', timeoutMs);
      return this.#scope.shutdown.close(timeoutMs, checkFlag('force', force) === true);
    } catch (error) {
      return rejectInCaller(error, 'close');
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function boundaryOf({ keyScope, shutdown }: ClientScope): Boundary {
  return keyScope.prefix === '' ? shutdown.calls : scopedBoundary(shutdown.calls, keyScope);
}

/** The key that an error of a range read names. */
function startOf(options: RangeOptions | null): Bytes | undefined {
  return options?.prefix ?? options?.from;
}
