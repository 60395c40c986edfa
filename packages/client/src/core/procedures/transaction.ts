/**
 * The commit and retry logic of `client.transaction()`: optimistic concurrency control. Stateless.
 *
 * Invariants:
 * 1. The body runs again only after an attempt that certainly wrote nothing, so at most one attempt commits.
 * 2. Writes commit only if every key that the body has read is unchanged.
 * 3. The result of a body that only reads, and the exception of any body, rest on values that existed at one moment.
 */
import type { AtomicCommand, TransactionCheck, TransactionOperation, Versioned } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { throwAsNotApplied } from './errors.ts';
import type { RetryHost, RetryPolicy } from './retry.ts';
import { retry } from './retry.ts';
import type { Steps } from './steps.ts';

export interface KeyRead {
  readonly key: Uint8Array;
  readonly found: Versioned | undefined;
  /** The revision at which the read was served. */
  readonly revision: number;
}

/** One run of the body, which fills in the other fields. */
export interface BodyRun<Result> {
  readonly reads: readonly KeyRead[];
  readonly writes: readonly TransactionOperation[];
  /** The key that a `conflict` error names. */
  readonly firstKey: Uint8Array | undefined;
  run(): Steps<Result>;
}

export interface TransactionHost extends RetryHost {
  readonly guard: TransactionCheck | undefined;
  readonly attemptsMax: number;
  /** The time until the transaction's deadline. */
  leftMs(): number;
  /** Reads the keys in one batch. */
  read(keys: readonly Uint8Array[]): Steps<KeyRead[]>;
  /** Returns false if a check failed. */
  commit(command: AtomicCommand): Steps<boolean>;
}

export function transact<Result>(host: TransactionHost, begin: (attempt: number) => BodyRun<Result>): Steps<Result> {
  // The body may throw the `conflict` of another transaction, so the code alone does not justify a retry.
  let conflict: KvorumError | undefined;
  const policy: RetryPolicy = {
    pauseMsMin: 2,
    pauseMsMax: 1000,
    mayRetry: (error, attempt, pauseMs) => error === conflict && attempt < host.attemptsMax && pauseMs < host.leftMs(),
  };
  return retry(host, policy, function* (attempt) {
    const body = begin(attempt);
    const committed = yield* runAndCommit(host, body);
    if (committed !== undefined) return committed.result;
    conflict = Object.assign(conflictAfter(attempt), { key: body.firstKey });
    throw conflict;
  });
}

/** Returns undefined after a conflict. */
function* runAndCommit<Result>(host: TransactionHost, body: BodyRun<Result>): Steps<{ result: Result } | undefined> {
  let result: Result;
  try {
    result = yield* body.run();
  } catch (error) {
    if (yield* mayStemFromConflict(host, body.reads, error)) return undefined;
    throw error;
  }
  const { reads, writes } = body;
  const needsCommit = writes.length > 0 || host.guard !== undefined;
  return (yield* needsCommit ? commit(host, reads, writes) : areConsistent(host, reads)) ? { result } : undefined;
}

/** An outage is no consequence of what was read. Any other exception may stem from values that never existed together. */
function* mayStemFromConflict(host: TransactionHost, reads: readonly KeyRead[], error: unknown): Steps<boolean> {
  if (error instanceof KvorumError && (error.retryable || error.outcome === 'unknown')) return false;
  try {
    return !(yield* areConsistent(host, reads));
  } catch {
    return false;
  }
}

/**
 * Whether the values that were read all existed at one moment. Reading them again usually decides that, because a batch of gets is
 * served at one revision; this needs neither the log nor the right to write.
 */
function* areConsistent(host: TransactionHost, reads: readonly KeyRead[]): Steps<boolean> {
  if (isSnapshot(reads)) return true;
  const again = yield* host.read(reads.map(({ key }) => key));
  if (again.some(({ found }, index) => found?.version !== reads[index]?.found?.version)) return false;
  // A key that was absent twice may have existed in between; any other key has not changed.
  if (isSnapshot(again) || again.every(({ found }) => found !== undefined)) return true;
  return yield* commit(host, reads, []);
}

/** Returns false, and writes nothing, if a key that was read has changed. */
function* commit(host: TransactionHost, reads: readonly KeyRead[], operations: BodyRun<unknown>['writes']) {
  const checks = reads.map(({ key, found }): TransactionCheck => ({
    type: 'version',
    key,
    version: found?.version ?? 0,
  }));
  if (host.guard !== undefined) checks.push(host.guard);
  const { key } = (checks[0] ?? operations[0]) as TransactionCheck | TransactionOperation;
  try {
    return yield* host.commit({ type: 'atomic', key, checks, operations });
  } catch (error) {
    if (operations.length === 0) throwAsNotApplied(error);
    throw error;
  }
}

function isSnapshot(reads: readonly KeyRead[]): boolean {
  return reads.every(({ revision }) => revision === reads[0]?.revision);
}

function conflictAfter(attempts: number): KvorumError {
  const cause = `other writes changed the keys that the transaction read (${attempts} ${attempts === 1 ? 'attempt' : 'attempts'})`;
  const remedy = 'allow more attempts or time, or use add or a lock';
  return new KvorumError('conflict', `${cause}; nothing was written; ${remedy}`);
}
