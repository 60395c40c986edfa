/**
 * The records that a transaction writes through buckets with indexes.
 *
 * State: the keys of those records, by bucket.
 */
import type { AtomicCommand } from '@kvorum/common';
import { stepBytes } from '@kvorum/common/internal';
import { extensionCheck, formOf } from '../../core/procedures/transaction-form.ts';
import type { ClientContext } from '../../calls/context.ts';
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

/**
 * Gives a command the limits of the extended form if it exceeds the ordinary ones. Entries multiply its steps, and a
 * transaction that fits a plain bucket should fit one with indexes too.
 */
export function withRoomForEntries({ core, random }: ClientContext, command: AtomicCommand): AtomicCommand {
  const { checks, operations, key } = command;
  // The routing key counts against the limits too.
  const form = formOf([{ type: 'exists', key }, ...checks], operations, stepBytes);
  if (core.layout === undefined || form === 'ordinary') return command;
  return { ...command, checks: [...checks, extensionCheck(key, core.layout, random)] };
}
