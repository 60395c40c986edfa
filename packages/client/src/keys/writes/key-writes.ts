/**
 * Writes of a single key, and the read of its TTL. A write with an expiry or a guard is sent as a transaction of one
 * operation. Any other write is a basic command, which every server and every protocol understands.
 */
import type { BasicCommand, StepResult, TransactionOperation } from '@kvorum/common';
import { formatLeaseId, KEEP_EXPIRY, NO_EXPIRY, withIdempotency } from '@kvorum/common';
import type { OperationResult } from '../../core/index.ts';
import { checksOf } from '../../core/data-path/stand-in.ts';
import { badRequest, checkVersion, counterDelta, valueBytes } from '../../calls/options/arguments.ts';
import type { Bytes, CallOptions, Expectation, GuardOptions, ServedBy, WriteOptions } from '../../calls/key-value.ts';
import type { Convert } from '../../calls/boundary/results.ts';
import { unexpected } from '../../calls/boundary/results.ts';
import { refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import type { Verdict, WriteScope } from './commit.ts';
import { atomicCommand, commitIn } from './commit.ts';
import { idempotencyOf } from './idempotency-key.ts';
import type { TouchResult, TtlResult } from './key-expiry.ts';
import { checkCounterExpiry, checkExpiry, guardOf, hasExpiryOrGuard, ttlExpiry } from './write-options.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

export function putCommand(keyScope: KeyScope, key: Bytes, value: Bytes): BasicCommand {
  return { type: 'put', key: keyScope.key(key), value: valueBytes(value) };
}

export function deleteCommand(keyScope: KeyScope, key: Bytes): BasicCommand {
  return { type: 'delete', key: keyScope.key(key) };
}

export function addCommand(keyScope: KeyScope, key: Bytes, delta: number | bigint): BasicCommand {
  return { type: 'add', key: keyScope.key(key), delta: counterDelta(delta) };
}

export function casCommand(keyScope: KeyScope, key: Bytes, expectation: Expectation, next: Bytes): BasicCommand {
  const given: unknown = expectation;
  const named = typeof given === 'object' && given !== null ? given : {};
  const byVersion = 'expectedVersion' in named;
  if ('expected' in named === byVersion) {
    throw badRequest('cas takes either { expected } or { expectedVersion }');
  }
  refuseUnknownOptions('the expectation of cas', named, { expected: true, expectedVersion: true });
  const storedKey = keyScope.key(key);
  const nextBytes = valueBytes(next, 'the next value');
  if (byVersion)
    return {
      type: 'cas-version',
      key: storedKey,
      next: nextBytes,
      expectedVersion: checkVersion(named.expectedVersion),
    };
  const { expected } = named as { expected: Bytes | undefined | null };
  const absent = expected === undefined || expected === null;
  return {
    type: 'cas',
    key: storedKey,
    next: nextBytes,
    expected: absent ? undefined : valueBytes(expected, 'the expected value'),
  };
}

/** Whether the write has no expiry, guard or idempotency key, and so can be sent as a basic command. */
export function isPlainWrite(options: WriteOptions): boolean {
  return !hasExpiryOrGuard(options) && options?.idempotency === undefined && options?.idempotencyKey === undefined;
}

/** `convert` gets the result that the basic command would have had, whichever way it is sent. */
export async function writeWithOptions<Result>(
  scope: WriteScope,
  create: () => BasicCommand,
  options: WriteOptions,
  convert: Convert<Result>,
): Promise<Result> {
  const { context, keyScope } = scope;
  const basic = create();
  const usual = basic.type === 'add' ? KEEP_EXPIRY : NO_EXPIRY;
  const expiry =
    basic.type === 'delete' ? usual : basic.type === 'add' ? checkCounterExpiry(options) : checkExpiry(options, usual);
  if (expiry === usual && guardOf(options, keyScope) === undefined && scope.commit === undefined)
    return context.call(() => withIdempotency(basic, idempotencyOf(options, basic, keyScope)), options, convert);
  const operation: TransactionOperation =
    'next' in basic
      ? { type: 'put', key: basic.key, value: basic.next, expiry }
      : basic.type === 'delete'
        ? basic
        : { ...basic, expiry };
  const command = atomicCommand(checksOf(basic), [operation], options, keyScope);
  return commitIn(scope, command, options, (verdict, served) => convert(basicReply(verdict, served), served));
}

function basicReply(verdict: Verdict, served: ServedBy): OperationResult {
  const failed = verdict.type === 'rejected' ? verdict.failed[0] : undefined;
  if (failed !== undefined)
    return { type: 'result', result: { type: 'mismatch', version: failed.version, value: failed.value }, served };
  const result = onlyResult(verdict);
  if (result.type === 'value' || result.type === 'touched') throw unexpected(result);
  return { type: 'result', result, served };
}

function onlyResult(verdict: Verdict): StepResult {
  const result = verdict.type === 'committed' ? verdict.results[0] : undefined;
  if (result === undefined) throw unexpected(verdict);
  return result;
}

export async function touch(scope: WriteScope, key: Bytes, ttlMs: number, options: GuardOptions): Promise<TouchResult> {
  return changeExpiry(scope, { type: 'touch', key: scope.keyScope.key(key), expiry: ttlExpiry(ttlMs) }, options);
}

export async function persist(scope: WriteScope, key: Bytes, options: GuardOptions): Promise<TouchResult> {
  return changeExpiry(scope, { type: 'touch', key: scope.keyScope.key(key), expiry: NO_EXPIRY }, options);
}

function changeExpiry(scope: WriteScope, operation: TransactionOperation, options: GuardOptions): Promise<TouchResult> {
  const command = atomicCommand([], [operation], options, scope.keyScope);
  return commitIn(scope, command, options, touchResult);
}

function touchResult(verdict: Verdict, served: ServedBy): TouchResult {
  const result = onlyResult(verdict);
  if (result.type !== 'touched') throw unexpected(result);
  return { existed: result.existed, served };
}

export function readTtl(
  { context, keyScope }: ClientScope,
  key: Bytes,
  options: CallOptions,
): Promise<TtlResult | undefined> {
  return context.call(() => ({ type: 'ttl', key: keyScope.key(key) }), options, ttlResult);
}

function ttlResult(reply: OperationResult, served: ServedBy): TtlResult | undefined {
  if (reply.type !== 'ttl') throw unexpected(reply);
  if (reply.found === undefined) return undefined;
  const { version, expiresInMs, lease } = reply.found;
  return { version, expiresInMs, lease: lease === undefined ? undefined : formatLeaseId(lease), served };
}
