/**
 * The writes of single records in a bucket with indexes. They take the arguments of the client's methods, with stored
 * keys, and return the same results. A client runs its writes of one record in call order, as it does without indexes.
 */
import type { BasicCommand } from '@kvorum/common';
import type { Convert } from '../../calls/boundary/results.ts';
import { casResult, deleteResult, putResult } from '../../calls/boundary/results.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type {
  CasResult,
  DeleteResult,
  Expectation,
  GuardOptions,
  PutResult,
  WriteOptions,
} from '../../calls/key-value.ts';
import { known, refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import type { Commit, WriteScope } from '../../keys/writes/commit.ts';
import type { TouchResult } from '../../keys/writes/key-expiry.ts';
import { casCommand, persist, putCommand, touch, writeWithOptions } from '../../keys/writes/key-writes.ts';
import { commitIndexed } from './commit-indexed.ts';
import { DirectPuts } from './direct-puts.ts';
import { IndexedRecords } from './indexed-records.ts';
import type { UpdateQueue } from './update-queue.ts';

export class IndexedWrites {
  readonly #scope: ClientScope;
  readonly #updates: UpdateQueue;
  readonly #indexes: BucketIndexes;
  readonly #direct: DirectPuts;

  constructor(scope: ClientScope, updates: UpdateQueue, indexes: BucketIndexes) {
    this.#scope = scope;
    this.#updates = updates;
    this.#indexes = indexes;
    this.#direct = new DirectPuts(scope.context, indexes);
  }

  put(key: string, value: Uint8Array, options: WriteOptions): Promise<PutResult> {
    return this.#write(key, putCommand(this.#scope.keyScope, key, value), options, putResult);
  }

  cas(key: string, expectation: Expectation, next: Uint8Array, options: WriteOptions): Promise<CasResult> {
    return this.#write(key, casCommand(this.#scope.keyScope, key, expectation, next), options, casResult);
  }

  delete(key: string, options: GuardOptions = {}): Promise<DeleteResult> {
    return this.#write(key, { type: 'delete', key: this.#scope.keyScope.key(key) }, options, deleteResult);
  }

  touch(key: string, ttlMs: number, options: GuardOptions = {}): Promise<TouchResult> {
    refuseUnknownOptions('touch', options, known.repeatable);
    return touch(this.#viewOf(key), key, ttlMs, options);
  }

  persist(key: string, options: GuardOptions = {}): Promise<TouchResult> {
    refuseUnknownOptions('persist', options, known.repeatable);
    return persist(this.#viewOf(key), key, options);
  }

  /** Returns the way to commit a command that writes this record. */
  commitOf(key: string): Commit {
    const records = new IndexedRecords().add(this.#indexes, this.#indexes.format.shortKey(key));
    const commit = commitIndexed(this.#scope, records, this.#direct);
    return (command, options, convert) =>
      this.#updates.run(key, options, (callOptions) => commit(command, { ...options, ...callOptions }, convert));
  }

  #write<Result>(key: string, command: BasicCommand, options: WriteOptions, convert: Convert<Result>): Promise<Result> {
    return writeWithOptions(this.#viewOf(key), () => command, options, convert);
  }

  #viewOf(key: string): WriteScope {
    return { ...this.#scope, commit: this.commitOf(key) };
  }
}
