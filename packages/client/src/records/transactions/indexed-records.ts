/**
 * The records that a transaction writes through buckets with indexes.
 *
 * State: the keys of those records, by bucket.
 */
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';

export interface IndexedRecord {
  readonly indexes: BucketIndexes;
  /** The key within the bucket. */
  readonly key: string;
}

export class IndexedRecords {
  readonly #keys = new Map<BucketIndexes, Set<string>>();

  add(indexes: BucketIndexes, key: string): this {
    this.#keys.set(indexes, (this.#keys.get(indexes) ?? new Set<string>()).add(key));
    return this;
  }

  *[Symbol.iterator](): Generator<IndexedRecord, void, undefined> {
    for (const [indexes, keys] of this.#keys) for (const key of keys) yield { indexes, key };
  }
}
