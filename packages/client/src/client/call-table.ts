/**
 * Describes each call of the application once: its options, its kind, and the key that its errors name. calls/call.ts
 * explains the fields. A namespace has the calls of the client. The steps of a transaction are no calls; their options
 * are in records/transactions/steps.ts.
 */
import type { Rows } from '../calls/call.ts';
import { callTable } from '../calls/call.ts';
import type { Bytes } from '../calls/key-value.ts';
import { expiry, internal, wait } from '../calls/options/unknown-options.ts';
import type { Tokens } from '../cluster/access/access.ts';
import type { Leases } from '../coordination/leases/leases.ts';
import type { Locks } from '../coordination/locks/lock-directory.ts';
import type { Election, Lock } from '../coordination/locks/locks.ts';
import type { FormatOptions } from '../records/buckets/bucket-format.ts';
import type { IndexedBucket, UniqueBucketIndex } from '../records/indexes/indexes.ts';
import type { Atomic } from '../records/transactions/transactions.ts';
import type { Client } from './client.ts';

// The options that several calls have, in the order in which a refusal lists them.
const call = { ...wait, onServed: true } as const;
const progress = { ...wait, onProgress: true } as const;
const get = { level: true, fallback: true, ...call } as const;
const getMany = { snapshot: true, ...get } as const;
const range = { prefix: true, from: true, to: true, ...getMany } as const;
const page = { reverse: true, limit: true, cursor: true } as const;
const scan = { ...range, ...page } as const;
const filter = { filter: true } as const;
const recordPage = { ...scan, ...filter, maxExamined: true } as const;
const guarded = { guard: true, idempotencyKey: true, ...call } as const;
const repeatable = { ...guarded, ...internal } as const;
const write = { ...expiry, ...guarded } as const;
const transaction = { attempts: true, guard: true, ...call } as const;
const deletion = { all: true, onProgress: true, ...call } as const;
const history = { key: true, prefix: true, since: true, limit: true, cursor: true, ...call } as const;
const revert = { expectedVersion: true, restoreTtl: true, idempotencyKey: true, ...call, ...internal } as const;
const budget = { currentBytesMax: true } as const;
const watch = { key: true, prefix: true, from: true, start: true, signal: true } as const;
const lock = { ttlMs: true, label: true } as const;
const claim = { ...wait, ...internal } as const;
const backup = { ...progress, tokens: true, settings: true, onTokens: true, onKind: true } as const;

type Selection = Readonly<Partial<Record<'key' | 'prefix' | 'from', Bytes | undefined>>> | null | undefined;

const first = (key: unknown): unknown => key;
const rangeStart = (options: Selection): unknown => options?.prefix ?? options?.from;
const keyOrPrefix = (options: Selection): unknown => options?.key ?? options?.prefix;
/** The empty key of a bucket is the prefix of all its keys. */
const wholeBucket = (): string => '';

/** `bucket` has the options of all its overloads. */
type ClientCalls = Omit<Client, 'leaderOf' | 'outsideTransaction' | 'bucket'> & {
  bucket(name: string, options: FormatOptions<unknown>): IndexedBucket;
};
export const CLIENT_CALLS = callTable<ClientCalls>('', {
  get: { at: 1, options: get, key: first },
  getMany: { at: 1, options: getMany },
  scan: { at: 0, options: scan, kind: 'iterator', key: rangeStart },
  keys: { at: 0, options: scan, kind: 'iterator', key: rangeStart },
  count: { at: 0, options: range, key: rangeStart },
  du: { at: 0, options: { ...call, prefix: true, separator: true, limit: true }, key: rangeStart },
  ttl: { at: 1, options: call, key: first },

  put: { at: 2, options: { ...write, ...internal }, key: first, writes: 'keys' },
  cas: { at: 3, options: { ...write, ...internal }, key: first, writes: 'keys' },
  add: { at: 2, options: { ...write, ...internal }, key: first, writes: 'keys' },
  delete: { at: 1, options: repeatable, key: first, writes: 'keys' },
  deletePrefix: { at: 1, options: deletion, key: first, writes: 'keys' },
  touch: { at: 2, options: repeatable, key: first, writes: 'keys' },
  persist: { at: 1, options: repeatable, key: first, writes: 'keys' },
  atomic: { at: 0, options: {}, kind: 'local' },
  transaction: { at: 1, options: transaction, writes: 'other' },

  history: { at: 0, options: history, kind: 'iterator', key: keyOrPrefix },
  revert: { at: 2, options: revert, key: first, writes: 'keys' },
  revertPrefix: {
    at: 1,
    options: {
      to: true,
      plan: true,
      dryRun: true,
      restoreTtl: true,
      all: true,
      partial: true,
      onKey: true,
      onProgress: true,
      ...call,
      ...budget,
    },
    key: first,
    writes: 'other',
  },

  watch: { at: 0, options: watch, kind: 'local' },
  mirror: { at: 1, options: wait, kind: 'waiting', key: first },
  waitFor: { at: 2, options: wait, kind: 'waiting', key: first },
  lease: { at: 0, options: { ...claim, ttlMs: true, renew: true }, writes: 'other' },
  mutex: { at: 1, options: lock, kind: 'local', writes: 'other' },
  semaphore: { at: 2, options: lock, kind: 'local', writes: 'other' },
  election: { at: 1, options: lock, kind: 'local', writes: 'other' },

  backup: { at: 0, options: { ...backup, snapshot: true, onWait: true }, kind: 'iterator' },
  restore: { at: 1, options: { ...backup, restartTtls: true, ttlsFromBackup: true, quotas: true }, writes: 'keys' },
  verify: { at: 0, options: progress },
  inspect: { at: 1, options: call },

  namespace: { at: 1, options: { allowOverlap: true }, kind: 'local' },
  bucket: {
    at: 1,
    options: { codec: true, schema: true, ttlMs: true, onInvalid: true, indexes: true },
    kind: 'local',
    writes: 'other',
  },
  status: { at: 0, options: {}, kind: 'local' },
  ready: { at: 0, options: call, kind: 'waiting' },
  close: { at: 0, options: { timeoutMs: true, force: true } },
});

type BucketCalls = Omit<IndexedBucket, 'index'>;
const bucketRows: Rows<BucketCalls> = {
  get: { at: 1, options: get, key: first },
  getMany: { at: 1, options: getMany },
  scan: { at: 0, options: { ...scan, ...filter }, kind: 'iterator', key: wholeBucket },
  page: { at: 0, options: recordPage, key: wholeBucket },
  keys: { at: 0, options: scan, kind: 'iterator', key: wholeBucket },
  count: { at: 0, options: { ...range, ...filter }, key: wholeBucket },
  ttl: { at: 1, options: call, key: first },

  put: { at: 2, options: write, key: first, writes: 'keys' },
  create: { at: 2, options: write, key: first, writes: 'keys' },
  cas: { at: 3, options: write, key: first, writes: 'keys' },
  update: { at: 2, options: { ...expiry, ...transaction }, key: first, writes: 'keys' },
  delete: { at: 1, options: guarded, key: first, writes: 'keys' },
  touch: { at: 2, options: repeatable, key: first, writes: 'keys' },
  persist: { at: 1, options: repeatable, key: first, writes: 'keys' },
  clear: { at: 0, options: deletion, key: wholeBucket, writes: 'keys' },
  migrate: { at: 1, options: { onProgress: true, ...call }, writes: 'keys' },
  reindex: { at: 0, options: { drop: true, onProgress: true, ...call }, key: wholeBucket, writes: 'keys' },

  history: { at: 0, options: history, kind: 'iterator', key: wholeBucket },
  revert: { at: 2, options: revert, key: first, writes: 'keys' },
  watch: { at: 0, options: watch, kind: 'local' },
  mirror: { at: 0, options: wait, kind: 'waiting', key: wholeBucket },
};
export const BUCKET_CALLS = callTable<BucketCalls>('bucket.', bucketRows, "a bucket's ");

const indexRows: Rows<UniqueBucketIndex<unknown>> = {
  get: { at: 1, options: getMany },
  getAll: { at: 1, options: { ...page, ...getMany } },
  scan: { at: 0, options: { value: true, ...scan, ...filter }, kind: 'iterator' },
  page: { at: 0, options: { value: true, ...recordPage } },
  count: { at: 0, options: { value: true, ...range, ...filter } },
};
export const INDEX_CALLS = callTable<UniqueBucketIndex<unknown>>('index.', indexRows, "an index's ");

export const ATOMIC_CALLS = callTable<Pick<Atomic, 'commit'>>('atomic.', {
  commit: { at: 0, options: repeatable, writes: 'other' },
});

const lockRows: Rows<Lock> = {
  acquire: { at: 0, options: claim, kind: 'waiting', writes: 'other' },
  tryAcquire: { at: 0, options: claim, kind: 'waiting', writes: 'other' },
  run: { at: 1, options: claim, kind: 'waiting', writes: 'other' },
  state: { at: 0, options: wait },
};
export const MUTEX_CALLS = callTable<Lock>('mutex.', lockRows);
export const SEMAPHORE_CALLS = callTable<Lock>('semaphore.', lockRows);

export const ELECTION_CALLS = callTable<Election>('election.', {
  campaign: { at: 1, options: claim, kind: 'waiting', writes: 'other' },
  leader: { at: 0, options: wait },
  observe: { at: 0, options: { signal: true }, kind: 'stream' },
});

export const LEASES_CALLS = callTable<Leases>('leases.', {
  get: { at: 1, options: wait },
  list: { at: 0, options: wait },
  renew: { at: 1, options: wait, writes: 'other' },
  keep: { at: 1, options: wait, writes: 'other' },
  revoke: { at: 1, options: wait, writes: 'other' },
});

export const LOCKS_CALLS = callTable<Locks>('locks.', {
  list: { at: 0, options: { prefix: true, limit: true, cursor: true, ...wait } },
  get: { at: 1, options: wait, key: first },
  break: { at: 1, options: { token: true, ...wait }, key: first, writes: 'other' },
});

export const TOKENS_CALLS = callTable<Tokens>('tokens.', {
  create: { at: 1, options: wait, writes: 'other' },
  list: { at: 0, options: wait },
  revoke: { at: 1, options: wait, writes: 'other' },
});

export const CLUSTER_CALLS = callTable<Client['cluster']>('cluster.', {
  plan: { at: 1, options: wait },
  change: { at: 1, options: progress, kind: 'waiting', writes: 'other' },
  progress: { at: 0, options: wait },
  canStop: { at: 1, options: wait },
  planRecovery: { at: 0, options: wait },
  recover: { at: 1, options: progress, kind: 'waiting', writes: 'other' },
  setHistory: { at: 1, options: wait, writes: 'other' },
  purgeHistory: { at: 0, options: { key: true, prefix: true, wait: true, ...progress }, writes: 'other' },
  quotas: { at: 0, options: wait },
  setQuota: { at: 2, options: wait, writes: 'other' },
  abandonRestore: { at: 0, options: call, writes: 'other' },
  enforceSecurity: { at: 0, options: wait, writes: 'other' },
  finalize: { at: 0, options: call, writes: 'other' },
});
