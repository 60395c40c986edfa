/**
 * One run of a transaction's body: its reads and its buffered writes.
 *
 * State: the first read of each key, the writes in order, and whether the body has ended. Invariants: a key is fetched once, so
 * reads are repeatable; every value that the body has received is in `reads`.
 */
import type { TransactionCheck, TransactionOperation } from '@kvorum/common';
import { bytesToMapKey, encodeUtf8, failureText, KvorumError, parseCounter } from '@kvorum/common';
import type { KeyRead } from '../../core/procedures/snapshot-read.ts';
import type { Steps } from '../../core/procedures/steps.ts';
import type { BodyRun } from '../../core/procedures/transaction.ts';
import { keyBytes } from '../arguments.ts';
import { awaiting } from '../bridge.ts';
import { formatOf } from '../buckets/bucket-format.ts';
import type { Bucket } from '../buckets/buckets.ts';
import type { Bytes, ExpiryOptions } from '../key-value.ts';
import { withText } from '../results.ts';
import { refuseUnknownOptions } from '../unknown-options.ts';
import { addStep, putStep } from './steps.ts';
import type { BucketTransaction, CounterOptions, Transaction, TransactionRead } from './transactions.ts';

interface TransactionScope<Result> {
  readonly guard: TransactionCheck | undefined;
  readonly body: (tx: Transaction) => Result | Promise<Result>;
  /** Rejects if `key` cannot be in one transaction with `firstKey`. The commit checks the keys that are only written. */
  read(key: Uint8Array, firstKey: Uint8Array): Promise<KeyRead>;
}

export class Attempt<Result> implements Transaction, BodyRun<Result> {
  readonly attempt: number;
  /** The fetches that completed before the body ended. */
  readonly reads: KeyRead[] = [];
  readonly writes: TransactionOperation[] = [];
  firstKey: Uint8Array | undefined;
  readonly #scope: TransactionScope<Result>;
  readonly #fetches = new Map<string, Promise<KeyRead>>();
  readonly #writesByKey = new Map<string, TransactionOperation[]>();
  readonly #validations: Promise<unknown>[] = [];
  #hasEnded = false;

  constructor(scope: TransactionScope<Result>, attempt: number) {
    this.#scope = scope;
    this.attempt = attempt;
    this.firstKey = scope.guard?.key;
  }

  async get(key: Bytes, options?: unknown): Promise<TransactionRead | undefined> {
    refuseUnknownOptions.getStep(options);
    const bytes = keyBytes(key);
    this.#admit(bytes);
    const writes = this.#writesByKey.get(bytesToMapKey(bytes))?.slice() ?? [];
    const found = writes.every(({ type }) => type === 'add') ? (await this.#fetchOnce(bytes)).found : undefined;
    const value = writes.reduce(valueAfter, found?.value);
    return value && withText({ value: new Uint8Array(value), version: writes.length > 0 ? 0 : (found?.version ?? 0) });
  }

  put(key: Bytes, value: Bytes, options?: ExpiryOptions): void {
    refuseUnknownOptions.putStep(options);
    this.#buffer(putStep(key, value, options));
  }

  add(key: Bytes, delta: number | bigint, options?: CounterOptions): void {
    refuseUnknownOptions.addStep(options);
    this.#buffer(addStep(key, delta, options));
  }

  delete(key: Bytes, options?: unknown): void {
    refuseUnknownOptions.deleteStep(options);
    this.#buffer({ type: 'delete', key: keyBytes(key) });
  }

  in<Output, Input>(bucket: Bucket<Output, Input>): BucketTransaction<Output, Input> {
    const format = formatOf(bucket);
    return {
      get: async (key, options?: unknown) => {
        const found = await this.get(format.fullKey(key), options);
        return found && format.entryOf(key, found);
      },
      put: (key, value, options) => {
        refuseUnknownOptions.putStep(options);
        const { bytes, validation } = format.prepare(key, value);
        this.#buffer(putStep(format.fullKey(key), bytes, options, format.expiry));
        if (validation !== undefined) this.#validations.push(validation);
      },
      delete: (key, options?: unknown) => this.delete(format.fullKey(key), options),
    };
  }

  /** Runs the body, and waits for the schemas of its writes. */
  *run(): Steps<Result> {
    const { body } = this.#scope;
    const result = yield* awaiting(async () => {
      try {
        return await body(this);
      } finally {
        this.#hasEnded = true;
      }
    });
    if (this.#validations.length > 0) yield* awaiting(() => Promise.all(this.#validations));
    return result;
  }

  #admit(key: Uint8Array): void {
    if (this.#hasEnded)
      throw new KvorumError('bad-request', 'the body of this transaction has ended; await its work before it returns');
    this.firstKey ??= key;
  }

  #buffer(write: TransactionOperation): void {
    this.#admit(write.key);
    this.writes.push(write);
    const name = bytesToMapKey(write.key);
    const earlier = this.#writesByKey.get(name);
    if (earlier === undefined) this.#writesByKey.set(name, [write]);
    else earlier.push(write);
  }

  #fetchOnce(key: Uint8Array): Promise<KeyRead> {
    const name = bytesToMapKey(key);
    const fetch =
      this.#fetches.get(name) ??
      this.#scope.read(key, this.firstKey ?? key).then((read) => {
        if (!this.#hasEnded) this.reads.push(read);
        return read;
      });
    this.#fetches.set(name, fetch);
    return fetch;
  }
}

/** The bounds of a counter are enforced by the commit. */
function valueAfter(before: Uint8Array | undefined, write: TransactionOperation): Uint8Array | undefined {
  if (write.type !== 'add') return write.type === 'put' ? write.value : undefined;
  const counter = before === undefined ? 0n : parseCounter(before);
  if (counter === undefined) throw new KvorumError('not-a-number', failureText('not-a-number'));
  return encodeUtf8(String(counter + write.delta));
}
