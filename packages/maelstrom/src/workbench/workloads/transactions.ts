/**
 * The transaction workloads. A transaction has a few reads and writes, and some keys are much more popular than others.
 * A key is replaced by a new one after a number of writes.
 */
import type { TxnOperation } from '../checkers/transaction-types.ts';
import { checkTransactions } from '../checkers/transactions.ts';
import { KeyPool } from '../key-pool.ts';
import type { Load, LoadOptions, Workload } from '../workload.ts';
import { listField, MalformedReply } from '../workload.ts';

function transactions(program: string, write: 'append' | 'w'): Workload {
  return { program, keepsClients: true, start: (options) => startTransactions(write, options) };
}

export const txnListAppend = transactions('txn-list-append', 'append');
export const txnRwRegister = transactions('txn-rw-register-strict', 'w');

function startTransactions(write: 'append' | 'w', options: LoadOptions): Load {
  const { chance, keyCount, txnLengthMax, consistencyModels } = options;
  const keys = new KeyPool(options);
  const operation = (): TxnOperation => {
    // The next key is half as popular as the one before it.
    const place = Math.min(keyCount - 1, Math.floor(-Math.log2(1 - chance.fraction())));
    if (chance.fraction() < 0.5) return ['r', keys.active[place], null];
    const { key, writes } = keys.write(place);
    return [write, key, writes];
  };
  return {
    next: () => {
      const txn = Array.from({ length: 1 + chance.below(txnLengthMax) }, operation);
      return {
        f: 'txn',
        value: txn,
        run: async (ask) => {
          const done = listField(await ask({ type: 'txn', txn }), 'txn_ok', 'txn');
          checkShape(write, txn, done);
          return done;
        },
      };
    },
    check: (operations) => checkTransactions(operations, write, consistencyModels),
  };
}

/** Checks that the reply repeats the request's operations, with the values of the reads filled in. */
function checkShape(write: 'append' | 'w', asked: readonly TxnOperation[], done: readonly unknown[]): void {
  const isSame = asked.every(([type, key, value], place) => {
    const operation = done[place];
    if (!Array.isArray(operation) || operation.length !== 3) return false;
    if (operation[0] !== type || operation[1] !== key) return false;
    if (type !== 'r') return operation[2] === value;
    return write === 'w' || operation[2] === null || Array.isArray(operation[2]);
  });
  if (!isSame || done.length !== asked.length)
    throw new MalformedReply(`asked for ${JSON.stringify(asked)}, and got ${JSON.stringify(done)}`);
}
