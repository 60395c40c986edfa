/**
 * Builds the checks and operations of a transaction from a caller's arguments. Every function validates them and copies
 * their bytes. The keys are stored ones.
 */
import type { Expiry, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, failureText, KvorumError, NO_EXPIRY, parseCounter } from '@kvorum/common';
import { badRequest, checkVersion, counterDelta, keyBytes, valueBytes } from '../../calls/options/arguments.ts';
import type { Bytes, ExpiryOptions } from '../../calls/key-value.ts';
import type { OptionNames } from '../../calls/options/unknown-options.ts';
import { expiry as expiryOptions, refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import { checkCounterExpiry, checkExpiry } from '../../keys/writes/write-options.ts';
import type { Prepared } from '../buckets/bucket-format.ts';
import type { Check, CounterOptions } from './transactions.ts';

const conditions = ['version', 'exists', 'absent', 'value'] as const;

/** The options of each step of a transaction. */
const STEP_OPTIONS = {
  check: {},
  get: {},
  put: expiryOptions satisfies OptionNames<ExpiryOptions>,
  add: { min: true, max: true, ...expiryOptions } satisfies OptionNames<CounterOptions>,
  delete: {},
};

/** `extra` is the argument after the options. */
export function checkStepOptions(step: keyof typeof STEP_OPTIONS, options: unknown, extra?: unknown): void {
  if (options !== undefined || extra !== undefined)
    refuseUnknownOptions(`a transaction's ${step}`, options, STEP_OPTIONS[step], extra);
}

/** `encode` converts the expected value, if the condition has one. */
export function checkStep<Value>(key: Bytes, check: Check<Value>, encode: (value: Value) => Bytes): TransactionCheck {
  const bytes = keyBytes(key);
  const given: Partial<Record<(typeof conditions)[number], unknown>> = typeof check === 'object' ? (check ?? {}) : {};
  refuseUnknownOptions("a transaction's check", given, { version: true, exists: true, absent: true, value: true });
  const named = conditions.filter((name) => given[name] !== undefined);
  const condition = named.length === 1 ? named[0] : undefined;
  if (condition === 'version') return { type: 'version', key: bytes, version: checkVersion(given.version) };
  if (condition === 'exists' && given.exists === true) return { type: 'exists', key: bytes };
  if (condition === 'absent' && given.absent === true) return { type: 'version', key: bytes, version: 0 };
  if (condition === 'value')
    return { type: 'value', key: bytes, value: valueBytes(encode(given.value as Value), 'the expected value') };
  throw badRequest('a check is exactly one of { version }, { exists: true }, { absent: true } and { value }');
}

export function putStep(
  key: Bytes,
  value: Bytes,
  options?: ExpiryOptions,
  usual: Expiry = NO_EXPIRY,
): TransactionOperation {
  const expiry = options === undefined ? usual : checkExpiry(options, usual);
  return { type: 'put', key: keyBytes(key), value: valueBytes(value), expiry };
}

/** With an asynchronous schema, the operation gets its final value when `validation` resolves. */
export function preparedPutStep(
  key: Bytes,
  { given, stored }: Prepared,
  options: ExpiryOptions | undefined,
  usual: Expiry,
): { operation: TransactionOperation; validation?: Promise<unknown> } {
  if (!(stored instanceof Promise)) return { operation: putStep(key, stored, options, usual) };
  const operation = putStep(key, given, options, usual);
  const validation = stored.then((value) => Object.assign(operation, { value }));
  validation.catch(() => undefined);
  return { operation, validation };
}

export function addStep(key: Bytes, delta: number | bigint, options: CounterOptions = {}): TransactionOperation {
  const expiry = checkCounterExpiry(options);
  const min = options.min === undefined ? undefined : counterDelta(options.min, 'min');
  const max = options.max === undefined ? undefined : counterDelta(options.max, 'max');
  if (min !== undefined && max !== undefined && min > max) throw badRequest(`min ${min} is above max ${max}`);
  return { type: 'add', key: keyBytes(key), delta: counterDelta(delta), min, max, expiry };
}

/** The value of a key after an operation. The bounds of a counter are enforced by the commit. */
export function valueAfter(before: Uint8Array | undefined, operation: TransactionOperation): Uint8Array | undefined {
  if (operation.type === 'put') return operation.value;
  if (operation.type === 'delete') return undefined;
  if (operation.type !== 'add') return before;
  const counter = before === undefined ? 0n : parseCounter(before);
  if (counter === undefined) throw new KvorumError('not-a-number', failureText('not-a-number'));
  return encodeUtf8(String(counter + operation.delta));
}
