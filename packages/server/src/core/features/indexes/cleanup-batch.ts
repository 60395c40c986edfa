/**
 * Commits many independent cleanups in few transactions. A cleanup whose check fails is left out, and the others are
 * tried again.
 *
 * State: the cleanups that have not been committed. Invariant: they fit into one transaction.
 */
import type { TransactionCheck, TransactionOperation } from '@kvorum/common';
import { TRANSACTION_BYTES_MAX, TRANSACTION_OPERATIONS_MAX } from '@kvorum/common';
import { stepBytes } from '@kvorum/common/internal';
import type { Sweeping } from './sweep-steps.ts';
import { transact } from './sweep-steps.ts';

export interface Cleanup {
  readonly check?: TransactionCheck;
  /** The first operation's key lies in the sweeping group. */
  readonly operations: readonly [TransactionOperation, ...TransactionOperation[]];
}

/** Leaves room for what two-phase commit adds to each step. */
const BYTES_MAX = TRANSACTION_BYTES_MAX / 2;

export class CleanupBatch {
  #cleanups: Cleanup[] = [];
  #operations = 0;
  #bytes = 0;

  /** Commits the earlier cleanups first if this one does not fit beside them. */
  *add(cleanup: Cleanup): Sweeping {
    const { check, operations } = cleanup;
    const bytes = operations.reduce((sum, step) => sum + stepBytes(step), check === undefined ? 0 : stepBytes(check));
    if (this.#operations + operations.length > TRANSACTION_OPERATIONS_MAX || this.#bytes + bytes > BYTES_MAX)
      yield* this.commit();
    this.#cleanups.push(cleanup);
    this.#operations += operations.length;
    this.#bytes += bytes;
  }

  *commit(): Sweeping {
    let cleanups = this.#cleanups;
    this.#cleanups = [];
    this.#operations = 0;
    this.#bytes = 0;
    while (cleanups.length > 0) {
      const { key } = (cleanups[0] as Cleanup).operations[0];
      const checks = cleanups.flatMap(({ check }) => check ?? []);
      const outcome = yield* transact({ key, checks, operations: cleanups.flatMap(({ operations }) => operations) });
      if (outcome.type === 'committed') return;
      const failed = new Set(outcome.failed.map(({ index }) => checks[index]));
      cleanups = cleanups.filter(({ check }) => check === undefined || !failed.has(check));
    }
  }
}
