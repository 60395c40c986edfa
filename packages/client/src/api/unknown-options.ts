/**
 * Finds options that a call does not know. Types catch them in TypeScript only, and `count({ start, end })` would count every key.
 * Transactions, TTLs, buckets, watches, leases and locks refuse them. The other calls warn, because existing programs may pass them;
 * those that write or connect refuse the ones that risky-options.ts recognizes.
 */
import { KvorumError } from '@kvorum/common';
import { describe } from './arguments.ts';
import type { BackupOptions, BackupTokenOptions, TakeBackupOptions } from './backup.ts';
import type { SchemaBucketOptions, UpdateOptions } from './buckets/buckets.ts';
import type { CloseOptions, ConnectOptions } from './client.ts';
import type { ChangeOptions, ClusterOptions } from './cluster/cluster.ts';
import type { HistoryChange, HistoryOptions, RevertOptions } from './history/history.ts';
import type { LeaseOptions, RequestOptions } from './leases/leases.ts';
import type { BreakLockOptions, ListLocksOptions } from './locks/lock-directory.ts';
import type { LockOptions } from './locks/locks.ts';
import type { Risk } from './risky-options.ts';
import { connectRisk, deleteRisk, writeRisk } from './risky-options.ts';
import type { WaitForOptions, WatchOptions } from './watch/watch.ts';
import type {
  CallOptions,
  ExpiryOptions,
  GetManyOptions,
  GetOptions,
  GuardOptions,
  RangeOptions,
  ScanOptions,
  WriteOptions,
} from './key-value.ts';
import type { CounterOptions, TransactionOptions } from './transactions/transactions.ts';
import type { DeletePrefixOptions } from './writes/prefix-deletion.ts';

/** Options of the HTTP API and the command line. Some calls accept them, and no message lists them. */
const internal = { idempotency: true, isFirstAttempt: true } as const;

/** An option that is added to an interface does not compile without its entry. */
type Names<Options> = Readonly<Record<Exclude<keyof Options, keyof typeof internal>, true>>;

const call: Names<CallOptions> = { signal: true, timeoutMs: true, onServed: true };
const get: Names<GetOptions> = { level: true, fallback: true, ...call };
const getMany: Names<GetManyOptions> = { snapshot: true, ...get };
const range: Names<RangeOptions> = { prefix: true, from: true, to: true, snapshot: true, ...get };
const scan: Names<ScanOptions> = { ...range, reverse: true, limit: true, cursor: true };
const guarded: Names<GuardOptions> = { guard: true, idempotencyKey: true, ...call };
const expiry: Names<ExpiryOptions> = { ttlMs: true, keepTtl: true, lease: true };
const write: Names<WriteOptions> = { ...expiry, ...guarded };
const counter: Names<Omit<CounterOptions, 'guard'>> = { min: true, max: true, ...expiry };
const transaction: Names<TransactionOptions> = { attempts: true, guard: true, ...call };
const update: Names<UpdateOptions> = { ...expiry, ...transaction };
const deletePrefix: Names<DeletePrefixOptions> = { all: true, onProgress: true, ...call };
const bucket: Names<SchemaBucketOptions<unknown, unknown>> = {
  codec: true,
  schema: true,
  ttlMs: true,
  onInvalid: true,
};
const verify: Names<BackupOptions> = { signal: true, timeoutMs: true, onProgress: true };
const restore: Names<BackupTokenOptions> = { ...verify, tokens: true, onTokens: true, onKind: true };
const backup: Names<TakeBackupOptions> = { ...restore, snapshot: true };
const cluster: Names<ClusterOptions> = { signal: true, timeoutMs: true };
const change: Names<ChangeOptions> = { ...cluster, onProgress: true };
const watch: Names<WatchOptions> = { key: true, prefix: true, from: true, start: true, signal: true };
const wait: Names<WaitForOptions> = { signal: true, timeoutMs: true };
const request: Names<RequestOptions> = { signal: true, timeoutMs: true };
const lease: Names<LeaseOptions> = { ...request, ttlMs: true, renew: true };
const lock: Names<LockOptions> = { ttlMs: true, label: true };
const listLocks: Names<ListLocksOptions> = { prefix: true, limit: true, cursor: true, ...request };
const breakLock: Names<BreakLockOptions> = { token: true, ...request };
const history: Names<HistoryOptions> = { key: true, prefix: true, since: true, limit: true, cursor: true, ...call };
const revert: Names<RevertOptions> = { expectedVersion: true, idempotencyKey: true, ...call };
const historyChange: Names<HistoryChange> = { enabled: true, ageMs: true, bytes: true, keepPrevious: true };
const close: Names<CloseOptions> = { timeoutMs: true, force: true };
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

const GUARD_ELSEWHERE =
  '; a guard applies to one write or a whole transaction: use commit({ guard }) or transaction(body, { guard })';

const NOT_REPEATABLE = '; put, cas, add, delete, touch, persist, revert and atomic().commit() take an idempotency key';

/** `extra` is the argument after the options. */
export type OptionCheck = (options: unknown, extra?: unknown) => void;

function listOf(names: object): string {
  return Object.keys(names)
    .filter((name) => !(name in internal))
    .join(', ');
}

/** Warns once per process for each unknown name. With `riskOf`, it throws `bad-request` for anything that is unsafe to ignore. */
function checkOf(method: string, names: object, riskOf?: Risk): OptionCheck {
  const known = new Set(Object.keys(names));
  const list = `its options are ${listOf(names)}`;
  const warned = new Set<string>();
  return (options, extra) => {
    if (riskOf !== undefined) checkShape(method, list, options, extra);
    if (typeof options !== 'object') return;
    const given = options as Record<string, unknown>;
    for (const name in given) {
      if (known.has(name) || given[name] === undefined || hasOwnRefusal(known, name)) continue;
      const remedy = riskOf?.(name, given);
      if (remedy !== undefined)
        throw new KvorumError('bad-request', `${method}() has no option "${name}"; ${list}; ${remedy}`);
      if (warned.has(name) || warned.size === WARNINGS_MAX) continue;
      warned.add(name);
      process.emitWarning(`${method}() ignores the unknown option "${name}"; ${list}`, {
        type: 'KvorumWarning',
        code: 'KVORUM_UNKNOWN_OPTION',
      });
    }
  };
}

/** Throws `bad-request` for an unknown name, and for options that are not an object. */
function refusalOf(method: string, names: object): OptionCheck {
  const known = new Set(Object.keys(names));
  const list = known.size === 0 ? 'it takes no options' : `its options are ${listOf(names)}`;
  return (options, extra) => {
    checkShape(method, list, options, extra);
    for (const name in options as object | undefined) {
      if (known.has(name) || (name === 'ttl' && hasOwnRefusal(known, name))) continue;
      const isGuard = name === 'guard' || name === 'lock';
      if (!isGuard && (options as Record<string, unknown>)[name] === undefined) continue;
      const guardRemedy = known.has('guard') ? '; pass a held lock as guard' : GUARD_ELSEWHERE;
      const remedy = isGuard ? guardRemedy : name === 'idempotencyKey' ? NOT_REPEATABLE : '';
      throw new KvorumError('bad-request', `${method}() has no option "${name}"; ${list}${remedy}`);
    }
  };
}

/** The checks of the TTL and the guard refuse `ttl` and `lock` with better messages. */
function hasOwnRefusal(known: ReadonlySet<string>, name: string): boolean {
  return (name === 'ttl' && known.has('ttlMs')) || (name === 'lock' && known.has('guard'));
}

function checkShape(method: string, list: string, options: unknown, extra: unknown): void {
  if (options !== undefined && !isRecord(options))
    throw new KvorumError('bad-request', `${method}() got ${describe(options)} as its options; ${list}`);
  refuseExtra(method, extra);
}

/** Throws `bad-request` for an argument beyond the last one that the method takes. */
export function refuseExtra(method: string, extra: unknown): void {
  if (extra !== undefined)
    throw new KvorumError('bad-request', `${method}() got too many arguments; it would ignore ${describe(extra)}`);
}

/** False for an array, a date, a map, a promise, a signal, a lease and the like, whose meaning is not in their fields. */
export function isRecord(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  if (Object.getPrototypeOf(value) === Object.prototype) return true;
  const hasFields = /^\[object (?:Object|Module|AbortController)\]$/.test(Object.prototype.toString.call(value));
  return hasFields && !(Symbol.asyncDispose in value);
}

export const warnOfUnknownOptions = {
  connect: checkOf('connect', connect, connectRisk),
  createClient: checkOf('createClient', connect, connectRisk),
  close: checkOf('close', close),
  get: checkOf('get', get),
  getMany: checkOf('getMany', getMany),
  scan: checkOf('scan', scan),
  keys: checkOf('keys', scan),
  count: checkOf('count', range),
  put: checkOf('put', { ...write, ...internal }, writeRisk),
  cas: checkOf('cas', { ...write, ...internal }, writeRisk),
  add: checkOf('add', { ...write, ...internal }, writeRisk),
  expectation: checkOf('the expectation of cas', { expected: true, expectedVersion: true }, writeRisk),
  delete: checkOf('delete', { ...guarded, ...internal }, deleteRisk),
  backup: checkOf('backup', backup),
  restore: checkOf('restore', restore, writeRisk),
  verify: checkOf('verify', verify),
  ready: checkOf('ready', call),
  inspect: checkOf('inspect', call),
  finalize: checkOf('cluster.finalize', call, writeRisk),
  enforceSecurity: checkOf('cluster.enforceSecurity', cluster, writeRisk),
  createToken: checkOf('tokens.create', cluster, writeRisk),
  listTokens: checkOf('tokens.list', cluster),
  revokeToken: checkOf('tokens.revoke', cluster, writeRisk),
  plan: checkOf('cluster.plan', cluster),
  change: checkOf('cluster.change', change, writeRisk),
  changeRequest: checkOf(
    'the request of cluster.change',
    { type: true, addresses: true, nodes: true, factor: true },
    writeRisk,
  ),
  progress: checkOf('cluster.progress', cluster),
  canStop: checkOf('cluster.canStop', cluster),
  planRecovery: checkOf('cluster.planRecovery', cluster),
  recover: checkOf('cluster.recover', change, writeRisk),
};

export const refuseUnknownOptions = {
  touch: refusalOf('touch', { ...guarded, ...internal }),
  persist: refusalOf('persist', { ...guarded, ...internal }),
  ttl: refusalOf('ttl', call),
  deletePrefix: refusalOf('deletePrefix', deletePrefix),
  putStep: refusalOf("a transaction's put", expiry),
  addStep: refusalOf("a transaction's add", counter),
  commit: refusalOf('commit', { ...guarded, ...internal }),
  transaction: refusalOf('transaction', transaction),
  bucket: refusalOf('bucket', bucket),
  update: refusalOf('update', update),
  lease: refusalOf('lease', { ...lease, ...internal }),
  getLease: refusalOf('leases.get', request),
  listLeases: refusalOf('leases.list', request),
  renewLease: refusalOf('leases.renew', request),
  keepLease: refusalOf('leases.keep', request),
  revokeLease: refusalOf('revoke', request),
  mutex: refusalOf('mutex', lock),
  semaphore: refusalOf('semaphore', lock),
  election: refusalOf('election', lock),
  acquire: refusalOf('acquire', { ...request, ...internal }),
  tryAcquire: refusalOf('tryAcquire', { ...request, ...internal }),
  release: refusalOf('release', request),
  lockState: refusalOf('state', request),
  listLocks: refusalOf('locks.list', listLocks),
  getLock: refusalOf('locks.get', request),
  breakLock: refusalOf('locks.break', breakLock),
  history: refusalOf('history', history),
  revert: refusalOf('revert', { ...revert, ...internal }),
  historyChange: refusalOf('cluster.setHistory', historyChange),
  setHistory: refusalOf('cluster.setHistory', cluster),
  purgeHistory: refusalOf('cluster.purgeHistory', cluster),
  observe: refusalOf('observe', { signal: true }),
  watch: refusalOf('watch', watch),
  mirror: refusalOf('mirror', wait),
  waitFor: refusalOf('waitFor', wait),
  atomic: refusalOf('atomic', {}),
  checkStep: refusalOf("a transaction's check", {}),
  condition: refusalOf("a transaction's check", { version: true, exists: true, absent: true, value: true }),
  getStep: refusalOf("a transaction's get", {}),
  deleteStep: refusalOf("a transaction's delete", {}),
  bucketGetMany: refusalOf("a bucket's getMany", getMany),
  bucketGet: refusalOf("a bucket's get", get),
  bucketScan: refusalOf("a bucket's scan", scan),
  bucketKeys: refusalOf("a bucket's keys", scan),
  bucketPut: refusalOf("a bucket's put", write),
  bucketCas: refusalOf("a bucket's cas", write),
  bucketDelete: refusalOf("a bucket's delete", guarded),
};
