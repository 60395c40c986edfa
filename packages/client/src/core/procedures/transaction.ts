/**
 * The commit and retry logic of `client.transaction()`: optimistic concurrency control, with the policy of
 * contention.ts. Stateless.
 *
 * Invariants:
 * 1. The body runs again only after an attempt that certainly wrote nothing, so at most one attempt commits.
 * 2. Writes commit only if every key that the body has read is unchanged.
 * 3. The result of a body that only reads, and the exception of any body, rest on values that existed at one moment.
 * 4. A body that only reads needs no right to write. After a few conflicts it reads from a cluster snapshot, so it
 *    finishes.
 * 5. A body that writes reserves its keys after a conflict, so it finishes too.
 */
import type { AtomicCommand, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { NextAction } from './contention.ts';
import { nextAction } from './contention.ts';
import { throwAsNotApplied } from '../steps/errors.ts';
import type { Reservation } from './reservation.ts';
import type { RetryHost, RetryPolicy } from '../steps/retry.ts';
import { backoffMs } from '../steps/retry.ts';
import type { KeyRead, KeyReader, PinnedReader, ReadHost } from './snapshot-read.ts';
import { isLostSnapshot, isSnapshot, steadyBetween } from './snapshot-read.ts';
import type { Steps } from '../steps/steps.ts';

/** One run of the body, which fills in the other fields. */
export interface BodyRun<Result> {
  readonly reads: readonly KeyRead[];
  readonly writes: readonly TransactionOperation[];
  /** The key that a `conflict` error names. */
  readonly firstKey: Uint8Array | undefined;
  run(): Steps<Result>;
}

export interface TransactionHost extends RetryHost, ReadHost {
  readonly guard: TransactionCheck | undefined;
  readonly attemptsMax: number;
  readonly reservation: Reservation;
  /** Whether a conflict on these keys probably came from the client's own transactions. */
  hasOwnRival(keys: readonly Uint8Array[]): boolean;
  /** Waits for the client's earlier transactions on these keys. The place in the queue lasts until the next `pause`. */
  queue(keys: readonly Uint8Array[]): Steps<void>;
  /** Runs `reservation.acquire`. */
  reserve(): Steps<void>;
  /** The time until the transaction's deadline. */
  leftMs(): number;
  /** Returns false if a check failed. */
  commit(command: AtomicCommand): Steps<boolean>;
}

const BACKOFF: RetryPolicy = { pauseMsMin: 2, pauseMsMax: 1000 };

/** The body that `begin` returns must read through `reader`. */
export function* transact<Result>(
  host: TransactionHost,
  begin: (attempt: number, reader: KeyReader) => BodyRun<Result>,
): Steps<Result> {
  const { reservation, attemptsMax } = host;
  let readOnlyStreak = 0;
  let action: NextAction | undefined;
  for (let attempt = 1; ; attempt += 1) {
    let body: BodyRun<Result>;
    let pinned: PinnedReader | undefined;
    try {
      if (action !== 'queue' && reservation.isWanted) yield* host.reserve();
      // A reader may lack the right to reserve, so it takes a cluster snapshot instead.
      if (action === 'reserve' && readOnlyStreak > 0) pinned = yield* host.pin();
      body = begin(attempt, pinned ?? host);
      const committed = yield* runAndCommit(host, body, pinned, attempt === 1 && attemptsMax > 2);
      if (committed !== undefined) return committed.result;
    } finally {
      pinned?.release();
      reservation.release();
    }
    const [reads, writes] = [body.reads.map(keyOf), body.writes.map(keyOf)];
    readOnlyStreak = writes.length === 0 ? readOnlyStreak + 1 : 0;
    const pauseMs = backoffMs(host.random, BACKOFF, attempt);
    const mayRepeat = attempt < attemptsMax && pauseMs < host.leftMs();
    if (mayRepeat) yield* host.pause(pauseMs);
    const keys = writes.length === 0 ? [] : [...reads, ...writes];
    // The last attempt must not depend on the queue alone.
    const canQueue = attempt === 1 && attemptsMax > 2 && host.hasOwnRival(keys);
    action = nextAction({ readOnlyStreak, mayRepeat, canQueue });
    if (action === 'fail') throw Object.assign(conflictAfter(attempt), { key: body.firstKey });
    if (writes.length > 0) reservation.want(reads, writes);
    // A transaction that reserves queues too, so that its client has one place at the leader.
    yield* host.queue(keys);
  }
}

/** Returns undefined after a conflict. */
function* runAndCommit<Result>(
  host: TransactionHost,
  body: BodyRun<Result>,
  pinned: PinnedReader | undefined,
  mayYield: boolean,
): Steps<{ result: Result } | undefined> {
  let result: Result;
  try {
    result = yield* body.run();
  } catch (error) {
    const mayRepeat =
      pinned === undefined ? yield* mayStemFromConflict(host, body.reads, error) : isLostSnapshot(error);
    if (mayRepeat) return undefined;
    throw error;
  }
  const { writes } = body;
  const toValidate = pinned !== undefined && writes.length === 0 ? [] : body.reads;
  const needsCommit = writes.length > 0 || host.guard !== undefined;
  const yields = mayYield && writes.length > 0 && toValidate.length > 0;
  const isValid = yield* needsCommit ? commit(host, toValidate, writes, yields) : areConsistent(host, toValidate);
  return isValid ? { result } : undefined;
}

/**
 * Whether a conflict may have caused the body's exception. An outage cannot be such a result, but any other error may
 * stem from inconsistent reads.
 */
function* mayStemFromConflict(host: TransactionHost, reads: readonly KeyRead[], error: unknown): Steps<boolean> {
  if (error instanceof KvorumError && (error.retryable || error.outcome === 'unknown')) return false;
  try {
    return !(yield* areConsistent(host, reads));
  } catch {
    return false;
  }
}

/**
 * Whether the values that were read all existed at one moment. Deciding that needs neither the log nor the
 * right to write.
 */
function* areConsistent(host: TransactionHost, reads: readonly KeyRead[]): Steps<boolean> {
  if (isSnapshot(reads)) return true;
  const again = yield* host.read(reads.map(keyOf));
  if (again.some(({ found }, index) => found?.version !== reads[index]?.found?.version)) return false;
  return isSnapshot(again) || (yield* steadyBetween(host, reads, again)).every(Boolean);
}

/**
 * Commits an attempt. Returns false, and writes nothing, if a key that was read has changed, or the commit has yielded
 * to a reservation.
 */
function* commit(
  host: TransactionHost,
  reads: readonly KeyRead[],
  operations: BodyRun<unknown>['writes'],
  yields = false,
) {
  const checks = reads.map(({ key, found }): TransactionCheck => ({
    type: 'version',
    key,
    version: found?.version ?? 0,
  }));
  if (host.guard !== undefined) checks.push(host.guard);
  const { key } = (checks[0] ?? operations[0]) as TransactionCheck | TransactionOperation;
  try {
    const command = host.reservation.within<AtomicCommand>({ type: 'atomic', key, checks, operations });
    const isCommitted = yield* host.commit(yields ? host.reservation.yielding(command) : command);
    host.reservation.onCommit(command);
    return isCommitted;
  } catch (error) {
    if (operations.length === 0) throwAsNotApplied(error);
    throw error;
  }
}

function keyOf({ key }: KeyRead | TransactionOperation): Uint8Array {
  return key;
}

function conflictAfter(attempts: number): KvorumError {
  const cause = `other writes changed the keys that the transaction read (${attempts} ${attempts === 1 ? 'attempt' : 'attempts'})`;
  const remedy = 'allow more attempts or time, or use add or a lock';
  return new KvorumError('conflict', `${cause}; nothing was written; ${remedy}`);
}
