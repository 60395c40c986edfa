/**
 * The builder behind `client.atomic()`.
 *
 * State: the steps so far, the schema validations that are still running, the records with indexes or a check, and
 * whether it was committed. Invariant: the steps are sent at most once, and none is added after `commit`.
 */
import type { AtomicCommand, StepResult, TransactionCheck, TransactionOperation, Version } from '@kvorum/common';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { badRequest, keyBytes } from '../../calls/options/arguments.ts';
import { formatOf } from '../buckets/bucket-format.ts';
import type { Bucket } from '../buckets/buckets.ts';
import { CheckedPut, Condition, GivenValue } from '../buckets/conditions.ts';
import { indexesOf } from '../indexes/bucket-indexes.ts';
import type { Bytes, ExpiryOptions, Guard, GuardOptions, ServedBy } from '../../calls/key-value.ts';
import { unexpected, withCounterJson, withKeyText, withText } from '../../calls/boundary/results.ts';
import { refuseExtra } from '../../calls/options/unknown-options.ts';
import { checkExpiry, guardCheck } from '../../keys/writes/write-options.ts';
import type { Verdict, WriteScope } from '../../keys/writes/commit.ts';
import { atomicCommand, commitIn } from '../../keys/writes/commit.ts';
import { CheckedRecords } from './checked-records.ts';
import { commitIndexed } from './commit-indexed.ts';
import { refuseInAttempt } from '../../calls/boundary/enclosing-attempts.ts';
import { IndexedRecords } from './indexed-records.ts';
import { addStep, checkStep, checkStepOptions, preparedPutStep, putStep } from './steps.ts';
import type {
  Atomic,
  AtomicOperationResult,
  AtomicResult,
  BucketAtomic,
  Check,
  CounterOptions,
  KeyState,
} from './transactions.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';

export class AtomicBuilder implements Atomic {
  readonly #scope: WriteScope;
  readonly #keys: KeyScope;
  readonly #checks: TransactionCheck[] = [];
  readonly #operations: TransactionOperation[] = [];
  #validations: Promise<unknown>[] | undefined;
  #indexed: IndexedRecords | undefined;
  #records: CheckedRecords | undefined;
  #isCommitted = false;

  constructor(scope: WriteScope) {
    this.#scope = scope;
    this.#keys = scope.keyScope;
  }

  check(key: Bytes, check: Check, options?: unknown, extra?: unknown): this {
    checkStepOptions('check', options, extra);
    return this.#check(checkStep(this.#keys.key(key), check, (value) => value));
  }

  guard(guard: Guard, extra?: unknown): this {
    refuseExtra('guard', extra);
    return this.#append(this.#checks, guardCheck(guard, this.#keys));
  }

  put(key: Bytes, value: Bytes, options?: ExpiryOptions, extra?: unknown): this {
    checkStepOptions('put', options, extra);
    return this.#append(this.#operations, putStep(this.#keys.key(key), value, options));
  }

  add(key: Bytes, delta: number | bigint, options?: CounterOptions, extra?: unknown): this {
    checkStepOptions('add', options, extra);
    return this.#append(this.#operations, addStep(this.#keys.key(key), delta, options));
  }

  delete(key: Bytes, options?: unknown, extra?: unknown): this {
    checkStepOptions('delete', options, extra);
    const stored = this.#keys.key(key);
    this.#records?.noteDelete(stored);
    return this.#append(this.#operations, { type: 'delete', key: stored });
  }

  get(key: Bytes, options?: unknown): this {
    checkStepOptions('get', options);
    return this.#append(this.#operations, { type: 'get', key: this.#keys.key(key) });
  }

  in<Output, Input>(bucket: Bucket<Output, Input>): BucketAtomic<Input | Output> {
    const format = formatOf(bucket);
    const indexes = indexesOf(bucket);
    const records = (this.#records ??= new CheckedRecords(this.#checks, this.#operations));
    const write = (key: string, operation: TransactionOperation): void => {
      this.#append(this.#operations, operation);
      if (indexes !== undefined) (this.#indexed ??= new IndexedRecords()).add(indexes, key);
    };
    const scope: BucketAtomic<Input | Output> = {
      check: (key, check, options?: unknown, extra?: unknown) => {
        checkStepOptions('check', options, extra);
        const fullKey = format.fullKey(key);
        const { value } = Object(check) as { readonly value?: unknown };
        const given = value === undefined ? undefined : new GivenValue(format, key, value);
        const step = checkStep(fullKey, check, () => (given as GivenValue).bytes);
        const expected = step.type === 'version' ? step.version : (given ?? 0);
        this.#check(step, format.readsOutput && expected !== 0 ? new Condition(format, key, expected) : undefined);
        return scope;
      },
      put: (key, value, options, extra?: unknown) => {
        checkStepOptions('put', options, extra);
        const fullKey = format.fullKey(key);
        const checked = records.has(keyBytes(fullKey)) ? new CheckedPut(format, key, value) : undefined;
        const { given, stored } = checked
          ? { given: checked.given, stored: checked.given }
          : format.prepare(key, value);
        const { operation, validation } = preparedPutStep(fullKey, { given, stored }, options, format.expiry);
        write(key, operation);
        const expiry = checkExpiry(options ?? {}, format.expiryAfterRead);
        const asChecked = () => ({
          put: checked ?? new CheckedPut(format, key, format.formsOf(key).decode(given)),
          expiry,
        });
        records.notePut(operation.key, { at: this.#operations.length - 1, given, asChecked });
        if (validation !== undefined) (this.#validations ??= []).push(validation);
        return scope;
      },
      delete: (key, options?: unknown, extra?: unknown) => {
        checkStepOptions('delete', options, extra);
        const stored = keyBytes(format.fullKey(key));
        write(key, { type: 'delete', key: stored });
        records.noteDelete(stored);
        return scope;
      },
      in: (other) => this.in(other),
      commit: (...args) => this.commit(...args),
    };
    return scope;
  }

  /** Not `async`: a small transaction should cost one promise, as a put does. */
  commit(options: GuardOptions = {}): Promise<AtomicResult> {
    try {
      this.#requireOpen();
      if (this.#operations.some(({ type }) => type !== 'get')) refuseInAttempt(this.#scope.context);
      this.#isCommitted = true;
      const command = atomicCommand(this.#checks, this.#operations, options, this.#keys);
      if (this.#validations === undefined) return this.#complete(command, options);
      return Promise.all(this.#validations).then(() => this.#complete(command, options));
    } catch (error) {
      return Promise.resolve().then(() => throwAsNotApplied(error));
    }
  }

  #complete(command: AtomicCommand, options: GuardOptions): Promise<AtomicResult> {
    if (this.#records === undefined) return this.#send(command, options);
    return this.#records.send(this.#scope.context, command, options, (...args) => this.#send(...args));
  }

  #send(command: AtomicCommand, options: GuardOptions): Promise<AtomicResult> {
    const convert = (verdict: Verdict, served: ServedBy): AtomicResult => this.#resultOf(verdict, served);
    if (this.#indexed === undefined) return commitIn(this.#scope, command, options, convert);
    return commitIndexed(this.#scope, this.#indexed)(command, options, convert);
  }

  #check(step: TransactionCheck, condition?: Condition): this {
    this.#append(this.#checks, step);
    this.#records?.noteCheck(step, this.#checks.length - 1, condition);
    return this;
  }

  #append<Step>(steps: Step[], step: Step): this {
    this.#requireOpen();
    steps.push(step);
    return this;
  }

  #requireOpen(): void {
    if (this.#isCommitted)
      throw badRequest('commit() was already called on this transaction; start a new one with atomic()');
  }

  #resultOf(verdict: Verdict, served: ServedBy): AtomicResult {
    if (verdict.type === 'rejected') {
      const failed = verdict.failed.map(({ index, version, value }) =>
        keyState(this.#keys, {}, this.#checks[index], version, value),
      );
      return { applied: false, failed, served };
    }
    const results = verdict.results.map((result, index) =>
      operationResult(this.#keys, result, this.#operations[index]),
    );
    return { applied: true, version: verdict.version, results, served };
  }
}

function operationResult(
  keyScope: KeyScope,
  result: StepResult,
  operation: TransactionOperation | undefined,
): AtomicOperationResult {
  switch (result.type) {
    case 'written':
      return { type: 'put', version: result.version };
    case 'deleted':
      return { type: 'delete', existed: result.existed };
    case 'added':
      return withCounterJson({ type: 'add', value: result.value, version: result.version } as const);
    case 'value':
      return keyState(keyScope, { type: 'get' } as const, operation, result.found?.version ?? 0, result.found?.value);
    case 'touched':
      throw unexpected(result);
  }
}

function keyState<Head extends object>(
  keyScope: KeyScope,
  head: Head,
  step: { readonly key: Uint8Array } | undefined,
  version: Version,
  value: Uint8Array | undefined,
): Head & KeyState {
  if (step === undefined) throw unexpected({ type: 'result of a step that was not sent' });
  return withKeyText(
    withText({ ...head, key: keyScope.localKey(step.key), version, value: value && new Uint8Array(value) }),
  );
}
