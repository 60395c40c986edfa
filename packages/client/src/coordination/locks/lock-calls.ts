/**
 * Implements `client.mutex`, `client.semaphore` and `client.election`. A lock object has no state: each acquisition is
 * a claim.
 */
import { defaultLimits, KvorumError, LOCK_PERMITS_MAX, LOCK_VALUE_BYTES_MAX } from '@kvorum/common';
import {
  badArgument,
  badRequest,
  checkInteger,
  checkSignal,
  checkSize,
  valueBytes,
} from '../../calls/options/arguments.ts';
import type { Bytes } from '../../calls/key-value.ts';
import { checkLeaseTtl } from '../leases/lease-arguments.ts';
import type { LeaseContext } from '../leases/lease-context.ts';
import type { RequestOptions } from '../leases/leases.ts';
import { keepingErrors } from '../../calls/boundary/call-error.ts';
import { runBody, warnIfNested } from '../../calls/boundary/nested-runs.ts';
import { holderOf, observeLeader } from './leader-observer.ts';
import { LockHandle } from './lock-handle.ts';
import { checkLabel } from './lock-label.ts';
import type { AcquireOptions, Election, Lock, LockOptions, LockState } from './locks.ts';

const DEFAULT_TTL_MS = 10_000;
const NO_VALUE = new Uint8Array();

/** The validated arguments of a lock. */
interface Definition {
  readonly context: LeaseContext;
  /** The name as the caller gave it. */
  readonly given: Bytes;
  /** The stored name. */
  readonly name: Uint8Array;
  readonly ttlMs: number;
  readonly permits: number;
  readonly label: string;
}

export function createLock(context: LeaseContext, name: Bytes, permits: number, options: LockOptions): Lock {
  const lock = define(context, name, permits, options);
  return {
    acquire: (options = {}) => acquire(lock, NO_VALUE, options),
    tryAcquire: (options = {}) => claim(lock, NO_VALUE, false, options),
    async run(body, options = {}) {
      if (typeof body !== 'function') throw badArgument('run takes a function', body);
      return LockHandle.run(await acquire(lock, NO_VALUE, options), (held) => runBody(lock, held, keepingErrors(body)));
    },
    state: (options = {}) => stateOf(lock, options),
  };
}

export function createElection(context: LeaseContext, name: Bytes, options: LockOptions): Election {
  const lock = define(context, name, 1, options);
  return {
    campaign: async (value, options = {}) =>
      acquire(lock, boundedBytes(value, "the candidate's value", LOCK_VALUE_BYTES_MAX), options),
    leader: async (options = {}) => (await stateOf(lock, options)).holders[0],
    observe: (options = {}) => observeLeader(context, lock.name, checkSignal(options)),
  };
}

function define(context: LeaseContext, given: Bytes, permits: number, options: LockOptions): Definition {
  const name = boundedBytes(given, "the lock's name", defaultLimits.keyBytesMax);
  if (name.length === 0) throw badRequest("the lock's name is empty; it has at least one byte");
  const ttlMs = checkLeaseTtl(options, DEFAULT_TTL_MS);
  checkInteger('permits', permits, 1, LOCK_PERMITS_MAX);
  return {
    context,
    given: typeof given === 'string' ? given : name.slice(),
    name: context.scope.keyScope.lockName(name).slice(),
    ttlMs,
    permits,
    label: checkLabel(options.label),
  };
}

/** Validates a value and copies it out of the arena, because it may live long. */
function boundedBytes(value: Bytes, what: string, limit: number): Uint8Array {
  return checkSize('value-size', valueBytes(value, what), what, limit).slice();
}

async function acquire(lock: Definition, value: Uint8Array, options: AcquireOptions): Promise<LockHandle> {
  const signal = checkSignal(options);
  const timeoutMs = options.timeoutMs ?? Infinity;
  warnIfNested(lock);
  try {
    return (await claim(lock, value, true, { ...options, signal, timeoutMs })) as LockHandle;
  } catch (cause) {
    const isLate = cause instanceof KvorumError && (cause.code === 'timeout' || cause.code === 'unavailable');
    if (!isLate || timeoutMs === Infinity) throw cause;
    const message = `the lock was not acquired within ${timeoutMs} ms: ${cause.message}`;
    // A claim with an idempotency key cannot always be withdrawn.
    const outcome = options.idempotency === undefined ? 'not-applied' : cause.outcome;
    throw new KvorumError('timeout', message, { cause, outcome });
  }
}

async function claim(
  { context, given, name, ttlMs, permits, label }: Definition,
  value: Uint8Array,
  waits: boolean,
  options: AcquireOptions,
): Promise<LockHandle | undefined> {
  const spec = { name, ttlMs, permits, value, waits, label, idempotency: options.idempotency };
  const held = await context.waitFor(options, context.engine.claim(spec));
  if (held === undefined) return undefined;
  context.endOnClose(held.lease, 'owned');
  return new LockHandle(context, given, name, held);
}

async function stateOf({ context, name }: Definition, options: RequestOptions): Promise<LockState> {
  const { holders, waiting } = await context.request(options, context.engine.lockState(name));
  return { holders: holders.map(holderOf), waiting };
}
