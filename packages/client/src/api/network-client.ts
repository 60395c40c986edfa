/**
 * Assembles the `Client` from its features. Each feature lives in its own file and works through the `ClientContext`.
 *
 * State: the context, and the promise of `close`.
 */
import type { Address, GroupId, Layout, NodeId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { ConnectionEvent, Seen } from '../core/index.ts';
import type { Tokens } from './access/access.ts';
import { tokenManagement } from './access/token-management.ts';
import { backUp, clusterCalls, clusterContext, inspect, restore, verify } from './administration.ts';
import { keyBytes } from './arguments.ts';
import type { BackupOptions, BackupTokenOptions } from './backup.ts';
import type { FormatOptions } from './buckets/bucket-format.ts';
import type { Bucket } from './buckets/buckets.ts';
import { ClientBucket } from './buckets/client-bucket.ts';
import { catchUp } from './catch-up.ts';
import type { Client } from './client.ts';
import type { ClientContext } from './context.ts';
import type {
  AddResult,
  Bytes,
  CallOptions,
  CasResult,
  DeleteResult,
  Expectation,
  GetOptions,
  GetResult,
  GuardOptions,
  KeyResult,
  PutResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  WriteOptions,
} from './key-value.ts';
import { grantLease, leasesById } from './leases/lease-calls.ts';
import { LeaseContext } from './leases/lease-context.ts';
import type { Lease, LeaseOptions, Leases } from './leases/leases.ts';
import { createElection, createLock } from './locks/lock-calls.ts';
import type { Election, Lock, LockOptions } from './locks/locks.ts';
import type { NodeStatus } from './node-status.ts';
import { countKeys, scanKeys, scanValues } from './range-reads.ts';
import { addResult, casResult, deleteResult, getResult, putResult } from './results.ts';
import { formatToken } from './session-token.ts';
import { statusEvents } from './status-events.ts';
import { AtomicBuilder } from './transactions/atomic-builder.ts';
import { runTransaction } from './transactions/run-transaction.ts';
import type { Atomic, Transaction, TransactionOptions } from './transactions/transactions.ts';
import { refuseUnknownOptions, warnOfUnknownOptions } from './unknown-options.ts';
import type { Verification } from './verify.ts';
import { openMirror } from './watch/open-mirror.ts';
import { OpenWatch } from './watch/open-watch.ts';
import { waitFor } from './watch/wait-for.ts';
import type { Mirror, MirrorOptions, Watch, Watching, WatchOptions } from './watch/watch.ts';
import { deletePrefix } from './writes/delete-prefix.ts';
import type { TouchResult, TtlResult } from './writes/key-expiry.ts';
import { addCommand, casCommand, persist, putCommand, readTtl, touch, write } from './writes/key-writes.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from './writes/prefix-deletion.ts';

const NO_OPTIONS = {};

export class NetworkClient implements Client {
  readonly cluster: Client['cluster'];
  readonly tokens: Tokens;
  readonly leases: Leases;
  readonly #context: ClientContext;
  readonly #leaseContext: LeaseContext;
  #closing: Promise<void> | undefined;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#leaseContext = new LeaseContext(context);
    this.leases = leasesById(this.#leaseContext);
    this.cluster = clusterCalls(context);
    this.tokens = tokenManagement((options) => clusterContext(context, options));
  }

  // ---- reads ----

  get(key: Bytes, options: GetOptions = NO_OPTIONS): Promise<GetResult | undefined> {
    warnOfUnknownOptions.get(options);
    return this.#context.call(() => ({ type: 'get', key: keyBytes(key) }), options, getResult);
  }

  async getMany(keys: readonly Bytes[], options: GetOptions = {}): Promise<(GetResult | undefined)[]> {
    warnOfUnknownOptions.getMany(options);
    const isList: boolean = Array.isArray(keys);
    if (!isList) throw new KvorumError('bad-request', 'getMany takes an array of keys');
    return Promise.all(
      keys.map((key) => this.#context.call(() => ({ type: 'get', key: keyBytes(key) }), options, getResult)),
    );
  }

  scan(options: ScanOptions = {}): AsyncIterableIterator<ScanResult> {
    return scanValues(this.#context, options);
  }

  keys(options: ScanOptions = {}): AsyncIterableIterator<KeyResult> {
    return scanKeys(this.#context, options);
  }

  count(options: RangeOptions = {}): Promise<number> {
    return countKeys(this.#context, options);
  }

  // ---- writes ----

  put(key: Bytes, value: Bytes, options: WriteOptions = NO_OPTIONS): Promise<PutResult> {
    warnOfUnknownOptions.put(options);
    return write(this.#context, () => putCommand(key, value), options, putResult);
  }

  cas(key: Bytes, expectation: Expectation, next: Bytes, options: WriteOptions = NO_OPTIONS): Promise<CasResult> {
    warnOfUnknownOptions.cas(options);
    return write(this.#context, () => casCommand(key, expectation, next), options, casResult);
  }

  add(key: Bytes, delta: number | bigint, options: WriteOptions = NO_OPTIONS): Promise<AddResult> {
    warnOfUnknownOptions.add(options);
    return write(this.#context, () => addCommand(key, delta), options, addResult);
  }

  delete(key: Bytes, options: GuardOptions = NO_OPTIONS): Promise<DeleteResult> {
    warnOfUnknownOptions.delete(options);
    return write(this.#context, () => ({ type: 'delete', key: keyBytes(key) }), options, deleteResult);
  }

  deletePrefix(prefix: Bytes, options: DeletePrefixOptions = {}): Promise<DeletePrefixResult> {
    return deletePrefix(this.#context, prefix, options);
  }

  async touch(key: Bytes, ttlMs: number, options: GuardOptions = {}): Promise<TouchResult> {
    refuseUnknownOptions.touch(options);
    return touch(this.#context, key, ttlMs, options);
  }

  async persist(key: Bytes, options: GuardOptions = {}): Promise<TouchResult> {
    refuseUnknownOptions.persist(options);
    return persist(this.#context, key, options);
  }

  async ttl(key: Bytes, options: CallOptions = {}): Promise<TtlResult | undefined> {
    refuseUnknownOptions.ttl(options);
    return readTtl(this.#context, key, options);
  }

  atomic(options?: unknown): Atomic {
    refuseUnknownOptions.atomic(options);
    return new AtomicBuilder(this.#context);
  }

  async transaction<Result>(
    body: (tx: Transaction) => Result | Promise<Result>,
    options: TransactionOptions = {},
  ): Promise<Result> {
    refuseUnknownOptions.transaction(options);
    return runTransaction(this.#context, body, options);
  }

  bucket<Output, Input>(name: string, options: FormatOptions<Output> = {}): Bucket<Output, Input> {
    refuseUnknownOptions.bucket(options);
    return new ClientBucket<Output, Input>(this, name, options);
  }

  // ---- coordination ----

  watch(options: WatchOptions): Watch {
    refuseUnknownOptions.watch(options);
    return new OpenWatch(this.#context, options);
  }

  async mirror(prefix: Bytes, options: MirrorOptions = {}): Promise<Mirror> {
    refuseUnknownOptions.mirror(options);
    return openMirror(this.#context, prefix, options);
  }

  async waitFor(...[key, predicate, options = {}]: Parameters<Watching['waitFor']>): ReturnType<Watching['waitFor']> {
    refuseUnknownOptions.waitFor(options);
    return waitFor(this.#context, key, predicate, options);
  }

  lease(options: LeaseOptions): Promise<Lease> {
    return grantLease(this.#leaseContext, options);
  }

  mutex(name: Bytes, options?: LockOptions): Lock {
    refuseUnknownOptions.mutex(options);
    return createLock(this.#leaseContext, name, 1, options);
  }

  semaphore(name: Bytes, permits: number, options?: LockOptions): Lock {
    refuseUnknownOptions.semaphore(options);
    return createLock(this.#leaseContext, name, permits, options);
  }

  election(name: Bytes, options?: LockOptions): Election {
    refuseUnknownOptions.election(options);
    return createElection(this.#leaseContext, name, options);
  }

  // ---- administration ----

  backup(options: BackupTokenOptions = {}): AsyncIterableIterator<Uint8Array> {
    return backUp(this.#context, options);
  }

  restore(read: () => AsyncIterable<Uint8Array>, options: BackupTokenOptions = {}): Promise<number> {
    return restore(this.#context, read, options);
  }

  verify(options: BackupOptions = {}): Promise<Verification> {
    return verify(this.#context, options);
  }

  inspect(address: Address, options: CallOptions = {}): Promise<NodeStatus> {
    return inspect(this.#context, address, options);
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

  leaderOf(group: GroupId): NodeId {
    return this.#context.core.leaderOf(group);
  }

  status(): AsyncIterableIterator<ConnectionEvent> {
    return statusEvents(this.#context);
  }

  ready(options: CallOptions = {}): Promise<Layout> {
    warnOfUnknownOptions.ready(options);
    return this.#context.ready(options);
  }

  close(): Promise<void> {
    this.#closing ??= this.#context.close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
