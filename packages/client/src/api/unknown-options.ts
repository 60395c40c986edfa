/**
 * Warns about options that a call ignores. Types catch them in TypeScript only, and `count({ start, end })` would count every key.
 */
import type { BackupOptions } from './backup.ts';
import type { SchemaBucketOptions, UpdateOptions } from './buckets/buckets.ts';
import type { ConnectOptions } from './client.ts';
import type { ChangeOptions, ClusterOptions } from './cluster/cluster.ts';
import type { LeaseOptions, RequestOptions } from './leases/leases.ts';
import type { LockOptions } from './locks/locks.ts';
import type { WaitForOptions, WatchOptions } from './watch/watch.ts';
import type {
  CallOptions,
  ExpiryOptions,
  GetOptions,
  GuardOptions,
  RangeOptions,
  ScanOptions,
  WriteOptions,
} from './key-value.ts';
import type { CounterOptions, TransactionOptions } from './transactions/transactions.ts';
import type { DeletePrefixOptions } from './writes/prefix-deletion.ts';

/** An option that is added to an interface does not compile without its entry. */
type Names<Options> = Readonly<Record<keyof Options, true>>;

const call: Names<CallOptions> = { signal: true, timeoutMs: true, onServed: true };
const get: Names<GetOptions> = { level: true, fallback: true, ...call };
const range: Names<RangeOptions> = { prefix: true, from: true, to: true, ...get };
const scan: Names<ScanOptions> = { ...range, reverse: true, limit: true, cursor: true };
const guarded: Names<GuardOptions> = { guard: true, ...call };
const expiry: Names<ExpiryOptions> = { ttlMs: true, keepTtl: true, lease: true };
const write: Names<WriteOptions> = { ...expiry, ...guarded };
const counter: Names<CounterOptions> = { min: true, max: true, ...expiry };
const transaction: Names<TransactionOptions> = { attempts: true, ...guarded };
const update: Names<UpdateOptions> = { attempts: true, ...write };
const deletePrefix: Names<DeletePrefixOptions> = { all: true, onProgress: true, ...call };
const bucket: Names<SchemaBucketOptions<unknown, unknown>> = {
  codec: true,
  schema: true,
  ttlMs: true,
  onInvalid: true,
};
const backup: Names<BackupOptions> = { signal: true, timeoutMs: true, onProgress: true };
const cluster: Names<ClusterOptions> = { signal: true, timeoutMs: true };
const change: Names<ChangeOptions> = { ...cluster, onProgress: true };
const watch: Names<WatchOptions> = { key: true, prefix: true, from: true, start: true, signal: true };
const wait: Names<WaitForOptions> = { signal: true, timeoutMs: true };
const request: Names<RequestOptions> = { signal: true, timeoutMs: true };
const lease: Names<LeaseOptions> = { ...request, ttlMs: true, renew: true };
const lock: Names<LockOptions> = { ttlMs: true };
const connect: Names<ConnectOptions> = {
  servers: true,
  timeoutMs: true,
  localPort: true,
  giveUpRefusedMs: true,
  signal: true,
  after: true,
  tls: true,
  token: true,
  tokenFile: true,
};

/** Bounds the warnings of one method, for a program that passes data as options. */
const WARNINGS_MAX = 20;

export type OptionCheck = (options: unknown) => void;

/** Warns once per process for each unknown name. */
function checkOf(method: string, names: object): OptionCheck {
  const known = Object.keys(names);
  const silent = new Set(known);
  // A call that takes `ttlMs` refuses `ttl` instead of ignoring it.
  if (silent.has('ttlMs')) silent.add('ttl');
  return (options) => {
    if (typeof options !== 'object') return;
    for (const name in options) {
      if (silent.has(name) || silent.size >= known.length + WARNINGS_MAX) continue;
      if ((options as Record<string, unknown>)[name] === undefined) continue;
      silent.add(name);
      process.emitWarning(`${method}() ignores the unknown option "${name}"; its options are ${known.join(', ')}`, {
        type: 'KvorumWarning',
        code: 'KVORUM_UNKNOWN_OPTION',
      });
    }
  };
}

export const warnOfUnknownOptions = {
  connect: checkOf('connect', connect),
  createClient: checkOf('createClient', connect),
  get: checkOf('get', get),
  getMany: checkOf('getMany', get),
  scan: checkOf('scan', scan),
  keys: checkOf('keys', scan),
  count: checkOf('count', range),
  put: checkOf('put', write),
  cas: checkOf('cas', write),
  add: checkOf('add', write),
  delete: checkOf('delete', guarded),
  touch: checkOf('touch', guarded),
  persist: checkOf('persist', guarded),
  ttl: checkOf('ttl', call),
  deletePrefix: checkOf('deletePrefix', deletePrefix),
  putStep: checkOf("a transaction's put", expiry),
  addStep: checkOf("a transaction's add", counter),
  commit: checkOf('commit', guarded),
  transaction: checkOf('transaction', transaction),
  bucket: checkOf('bucket', bucket),
  update: checkOf('update', update),
  lease: checkOf('lease', lease),
  getLease: checkOf('leases.get', request),
  listLeases: checkOf('leases.list', request),
  renewLease: checkOf('leases.renew', request),
  keepLease: checkOf('leases.keep', request),
  revokeLease: checkOf('revoke', request),
  mutex: checkOf('mutex', lock),
  semaphore: checkOf('semaphore', lock),
  election: checkOf('election', lock),
  acquire: checkOf('acquire', request),
  tryAcquire: checkOf('tryAcquire', request),
  release: checkOf('release', request),
  lockState: checkOf('state', request),
  observe: checkOf('observe', { signal: true }),
  backup: checkOf('backup', backup),
  restore: checkOf('restore', backup),
  verify: checkOf('verify', backup),
  ready: checkOf('ready', call),
  watch: checkOf('watch', watch),
  mirror: checkOf('mirror', wait),
  waitFor: checkOf('waitFor', wait),
  inspect: checkOf('inspect', call),
  finalize: checkOf('cluster.finalize', call),
  enforceSecurity: checkOf('cluster.enforceSecurity', cluster),
  createToken: checkOf('tokens.create', cluster),
  listTokens: checkOf('tokens.list', cluster),
  revokeToken: checkOf('tokens.revoke', cluster),
  plan: checkOf('cluster.plan', cluster),
  change: checkOf('cluster.change', change),
  progress: checkOf('cluster.progress', cluster),
  planRecovery: checkOf('cluster.planRecovery', cluster),
  recover: checkOf('cluster.recover', change),
};
