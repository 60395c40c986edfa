/**
 * Finds the transaction that wrote a version. A version is a key and a value, as JSON; a workload writes each one once.
 */
import type { Operation } from '../history.ts';
import type { Transaction, TxnOperation } from './transaction-types.ts';

export interface Writer {
  readonly place: number;
  /** The key, as JSON. */
  readonly key: string;
  /** Whether this is the transaction's last write of the key. */
  readonly isLast: boolean;
}

export function indexWrites(writeType: string, transactions: readonly Transaction[], failed: readonly Operation[]) {
  const writers = new Map<string, Writer>();
  for (const [place, { operations }] of transactions.entries()) {
    const writes = operations.filter(([type]) => type === writeType);
    const last = new Map(writes.map(([, key, value]) => [key, value]));
    for (const [, key, value] of writes)
      writers.set(JSON.stringify([key, value]), { place, key: JSON.stringify(key), isLast: last.get(key) === value });
  }
  const refused = new Map<string, Operation>();
  for (const operation of failed)
    for (const [type, key, value] of operation.value as readonly TxnOperation[])
      if (type === writeType) refused.set(JSON.stringify([key, value]), operation);
  return { writers, refused };
}
