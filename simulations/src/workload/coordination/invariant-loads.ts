/**
 * Applications whose invariants hold only if their transactions are serializable. They need neither a history nor the
 * model.
 */
import type { TransactionOperation } from '@kvorum/common';
import { encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import type { TransactionRead } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';
import { readTogether } from './read-together.ts';
import { runTransaction } from './run-transaction.ts';

const ACCOUNTS = ['bank/1', 'bank/2', 'bank/3', 'bank/4'];
/** An account starts absent, with a balance of 0. */
const BALANCE_MIN = -10;
const DOCTORS = ['on-leave/1', 'on-leave/2', 'on-leave/3'];

/**
 * Transfers keep the total, and overdraw no account by more than its limit. Half of them add, and the others read and
 * put.
 */
export const bankLoad: Program = {
  run(app) {
    const { random } = app.host;
    app.repeat((done) => {
      if (random.chance(0.4)) return audit(app, ACCOUNTS, isBalanced, done);
      const accounts = random.shuffle(ACCOUNTS).slice(0, 2);
      const amount = random.pick([-1, 1]) * random.int(1, 9);
      const deltaOf = (place: number): number => (place === 0 ? amount : -amount);
      if (random.chance(0.5)) {
        const adds = accounts.map((account, place) => addOf(account, deltaOf(place)));
        return app.submit(atomic([], adds), done);
      }
      const write = (reads: readonly TransactionRead[]): TransactionOperation[] => {
        const after = reads.map((read, place) => ({ key: read.key, balance: balanceOf(read) + deltaOf(place) }));
        if (after.some(({ balance }) => balance < BALANCE_MIN)) return [];
        return after.map(({ key, balance }) => putOf(key, `${balance}`));
      };
      runTransaction(app, { readKeys: accounts, write }, done);
    });
  },
};

/** Write skew: a doctor goes on leave only while another one stays, and writes only their own key. */
export const onCallLoad: Program = {
  run(app) {
    const { random } = app.host;
    app.repeat((done) => {
      const write = (reads: readonly TransactionRead[]): TransactionOperation[] => {
        const onCall = reads.filter(({ value }) => value === undefined);
        if (onCall.length >= 2) return [putOf(random.pick(onCall).key, app.host.freshValue())];
        return [{ type: 'delete', key: encodeUtf8(random.pick(DOCTORS)) }];
      };
      runTransaction(app, { readKeys: random.shuffle(DOCTORS), write }, ({ reads }) => {
        check(app, reads, isStaffed);
        done();
      });
    });
  },
};

type Invariant = (reads: readonly TransactionRead[]) => boolean;

const isBalanced: Invariant = (reads) => {
  const balances = reads.map(balanceOf);
  return balances.reduce((sum, balance) => sum + balance) === 0 && Math.min(...balances) >= BALANCE_MIN;
};

const isStaffed: Invariant = (reads) => reads.some(({ value }) => value === undefined);

function audit(app: Application, keys: readonly string[], invariant: Invariant, done: () => void): void {
  readTogether(app, keys, (reads) => {
    check(app, reads, invariant);
    done();
  });
}

function check(app: Application, reads: readonly TransactionRead[] | undefined, invariant: Invariant): void {
  if (reads === undefined) return;
  app.host.count('invariants checked');
  if (invariant(reads)) return;
  const state = reads.map(({ key, value }) => `${key}=${value}`).join(', ');
  app.host.complain(`broken invariant: ${app.name} read ${state} at ${app.host.world.nowMs} ms`);
}

function balanceOf({ value }: TransactionRead): number {
  return Number(value ?? 0);
}

function addOf(key: string, delta: number): TransactionOperation {
  return { type: 'add', key: encodeUtf8(key), delta: BigInt(delta), min: BigInt(BALANCE_MIN), expiry: NO_EXPIRY };
}

function putOf(key: string, value: string): TransactionOperation {
  return { type: 'put', key: encodeUtf8(key), value: encodeUtf8(value), expiry: NO_EXPIRY };
}
