/**
 * The records that a transaction writes through buckets with indexes, and what its operations do to them.
 *
 * State: the keys of those records, by bucket.
 */
import type { AtomicCommand, Expiry, TransactionOperation, Versioned } from '@kvorum/common';
import { KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import { extensionCheck, formOf } from '../../core/procedures/transaction-form.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import type { RecordChange } from '../indexes/entry-writes.ts';
import { valueAfter } from './steps.ts';

export class IndexedRecords {
  readonly #keys = new Map<BucketIndexes, Set<string>>();

  add(indexes: BucketIndexes, key: string): this {
    this.#keys.set(indexes, (this.#keys.get(indexes) ?? new Set<string>()).add(key));
    return this;
  }

  *[Symbol.iterator](): Generator<{ readonly indexes: BucketIndexes; readonly key: string }, void, undefined> {
    for (const [indexes, keys] of this.#keys) for (const key of keys) yield { indexes, key };
  }
}

/**
 * Gives a command the limits of the extended form if it exceeds the ordinary ones. Entries multiply its steps, and a
 * transaction that fits a plain bucket should fit one with indexes too.
 */
export function withRoomForEntries({ core, random }: ClientContext, command: AtomicCommand): AtomicCommand {
  const { checks, operations, key } = command;
  if (core.layout === undefined || formOf([{ key }, ...checks], operations) === 'ordinary') return command;
  return { ...command, checks: [...checks, extensionCheck(key, core.layout, random)] };
}

/** Combines the writes of one record, in their order. */
export function effectOf(
  before: Versioned | undefined,
  writes: readonly TransactionOperation[],
): Pick<RecordChange, 'after' | 'expiry' | 'isTouch'> {
  let after = before?.value;
  let expiry = before === undefined ? NO_EXPIRY : KEEP_EXPIRY;
  for (const write of writes) {
    expiry = expiryAfter(expiry, after !== undefined, write);
    after = valueAfter(after, write);
  }
  return { after, expiry, isTouch: writes.every(({ type }) => type === 'touch') };
}

function expiryAfter(before: Expiry, exists: boolean, write: TransactionOperation): Expiry {
  if (!('expiry' in write)) return write.type === 'delete' ? NO_EXPIRY : before;
  const keeps = write.expiry.type === 'keep' || (write.expiry.type === 'initial-ttl' && exists);
  return keeps ? before : write.expiry;
}
