/** The ways to read several keys as they were at one moment. */
import { encodeUtf8 } from '@kvorum/common';
import type { TransactionRead } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { atomic, readOf } from './application.ts';
import { runTransaction } from './run-transaction.ts';

/** Gets no reads after an error. */
type Done = (reads: readonly TransactionRead[] | undefined) => void;
type Way = (app: Application, keys: readonly string[], done: Done) => void;

export const readTogether: Way = (app, keys, done) => {
  const { random } = app.host;
  random.pick([inAtomic, inTransaction])(app, random.shuffle(keys), done);
};

const inAtomic: Way = (app, keys, done) => {
  const gets = keys.map((key) => ({ type: 'get', key: encodeUtf8(key) }) as const);
  app.submit(atomic([], gets), (reply) => {
    const results = 'result' in reply && reply.result.type === 'committed' ? reply.result.results : undefined;
    done(
      results &&
        gets.map(({ key }, place) => readOf(key, results[place]?.type === 'value' ? results[place].found : undefined)),
    );
  });
};

const inTransaction: Way = (app, readKeys, done) => {
  runTransaction(app, { readKeys, write: () => [] }, ({ reads }) => done(reads));
};
