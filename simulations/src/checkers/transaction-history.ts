/**
 * What the clients of a run were told. Plain gets and puts, and snapshots, are transactions too. Written values are
 * unique.
 */

/** An absent key has version 0 and no value. */
export interface TransactionRead {
  readonly key: string;
  readonly value: string | undefined;
  readonly version: number;
}

export interface TransactionWrite {
  readonly key: string;
  readonly value: string;
  /** Undefined unless the client was told. */
  readonly version?: number | undefined;
}

export interface Transaction {
  readonly name: string;
  /** True time. `returnedMs` is Infinity if the outcome is unknown. */
  readonly invokedMs: number;
  readonly returnedMs: number;
  /** What the transaction read before its own writes, including the versions that its checks required. */
  readonly reads: readonly TransactionRead[];
  /** Its puts, at most one for each key. */
  readonly writes: readonly TransactionWrite[];
  /** With `not-applied` only the reads took place. */
  readonly outcome: 'committed' | 'not-applied' | 'unknown';
}
