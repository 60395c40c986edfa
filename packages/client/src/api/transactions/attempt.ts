/**
 * One run of a transaction's body: its reads, its buffered writes, and the commit that validates the reads.
 *
 * State: the first read of each key, the writes in order, and whether the body has ended. Invariants: a key is fetched once, so
 * reads are repeatable; every value that the body has received is checked at commit; all keys share a partition.
 */
import type { Layout, TransactionCheck, TransactionOperation } from '@kvorum/common';
import {
  bytesToMapKey,
  crossPartition,
  encodeUtf8,
  failureText,
  KvorumError,
  parseCounter,
  sharePartition,
} from '@kvorum/common';
import { keyBytes } from '../arguments.ts';
import { formatOf } from '../buckets/bucket-format.ts';
import type { Bucket } from '../buckets/buckets.ts';
import type { ClientContext } from '../context.ts';
import type { Bytes, CallOptions, ExpiryOptions, GetResult, ServedBy } from '../key-value.ts';
import { getResult, withText } from '../results.ts';
import { refuseUnknownOptions } from '../unknown-options.ts';
import { atomicCommand, commit, throwAsNotApplied } from './commit.ts';
import { addStep, putStep } from './steps.ts';
import type { BucketTransaction, CounterOptions, Transaction, TransactionRead } from './transactions.ts';

/** What the attempts of one transaction share. */
export interface TransactionScope {
  readonly context: ClientContext;
  readonly layout: Layout;
  readonly guard: TransactionCheck | undefined;
  /** The options of the next request. Throws once the transaction's time is up. */
  callOptions(): CallOptions;
}

interface Read {
  readonly key: Uint8Array;
  readonly found: GetResult | undefined;
  readonly served: ServedBy;
}

export class Attempt implements Transaction {
  readonly attempt: number;
  readonly #scope: TransactionScope;
  readonly #fetches = new Map<string, Promise<Read>>();
  /** The fetches that completed before the body ended. */
  readonly #reads: Read[] = [];
  readonly #writes: TransactionOperation[] = [];
  readonly #writesByKey = new Map<string, TransactionOperation[]>();
  readonly #validations: Promise<unknown>[] = [];
  #firstKey: Uint8Array | undefined;
  #hasEnded = false;

  constructor(scope: TransactionScope, attempt: number) {
    this.#scope = scope;
    this.attempt = attempt;
    this.#firstKey = scope.guard?.key;
  }

  get firstKey(): Uint8Array | undefined {
    return this.#firstKey;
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
  async run<Result>(body: (tx: Transaction) => Result | Promise<Result>): Promise<Result> {
    let result: Result;
    try {
      result = await body(this);
    } finally {
      this.#hasEnded = true;
    }
    await Promise.all(this.#validations);
    return result;
  }

  /** Returns false, and writes nothing, if a key that was read has changed. */
  commit(): Promise<boolean> {
    if (this.#writes.length > 0) return this.#send(this.#writes);
    return this.#scope.guard === undefined ? this.areReadsConsistent() : this.#send([]).catch(throwAsNotApplied);
  }

  /**
   * Whether the values that were read all existed at one moment. Reading them again usually decides that, because a batch of gets is
   * served at one revision; this needs neither the log nor the right to write.
   */
  async areReadsConsistent(): Promise<boolean> {
    if (isSnapshot(this.#reads)) return true;
    const again = await Promise.all(this.#reads.map(({ key }) => this.#fetch(key)));
    if (again.some(({ found }, index) => found?.version !== this.#reads[index]?.found?.version)) return false;
    // A key that was absent twice may have existed in between; any other key has not changed.
    if (isSnapshot(again) || again.every(({ found }) => found !== undefined)) return true;
    return this.#send([]).catch(throwAsNotApplied);
  }

  async #send(operations: readonly TransactionOperation[]): Promise<boolean> {
    const { context, guard } = this.#scope;
    const checks = this.#reads.map(({ key, found }): TransactionCheck => ({
      type: 'version',
      key,
      version: found?.version ?? 0,
    }));
    if (guard !== undefined) checks.push(guard);
    const command = atomicCommand(checks, operations, {});
    return commit(context, command, this.#scope.callOptions(), ({ type }) => type === 'committed');
  }

  #admit(key: Uint8Array): void {
    if (this.#hasEnded)
      throw new KvorumError('bad-request', 'the body of this transaction has ended; await its work before it returns');
    const { layout } = this.#scope;
    this.#firstKey ??= key;
    if (sharePartition(layout, this.#firstKey, key)) return;
    const { code, message } = crossPartition(layout, this.#firstKey, key);
    throw new KvorumError(code, message);
  }

  #buffer(write: TransactionOperation): void {
    this.#admit(write.key);
    this.#writes.push(write);
    const name = bytesToMapKey(write.key);
    const earlier = this.#writesByKey.get(name);
    if (earlier === undefined) this.#writesByKey.set(name, [write]);
    else earlier.push(write);
  }

  #fetchOnce(key: Uint8Array): Promise<Read> {
    const name = bytesToMapKey(key);
    const fetch =
      this.#fetches.get(name) ??
      this.#fetch(key).then((read) => {
        if (!this.#hasEnded) this.#reads.push(read);
        return read;
      });
    this.#fetches.set(name, fetch);
    return fetch;
  }

  async #fetch(key: Uint8Array): Promise<Read> {
    return this.#scope.context.call(
      () => ({ type: 'get', key }),
      this.#scope.callOptions(),
      (reply, served) => ({ key, found: getResult(reply, served), served }),
    );
  }
}

function isSnapshot(reads: readonly Read[]): boolean {
  return reads.every(({ served }) => served.revision === reads[0]?.served.revision);
}

/** The bounds of a counter are enforced by the commit. */
function valueAfter(before: Uint8Array | undefined, write: TransactionOperation): Uint8Array | undefined {
  if (write.type !== 'add') return write.type === 'put' ? write.value : undefined;
  const counter = before === undefined ? 0n : parseCounter(before);
  if (counter === undefined) throw new KvorumError('not-a-number', failureText('not-a-number'));
  return encodeUtf8(String(counter + write.delta));
}
