/** The ways to read several keys as they were at one moment. */
import type { ScanQuery } from '@kvorum/common';
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { ClusterSnapshot, Steps } from '@kvorum/client/core/internal';
import { openSnapshot, perform, readHost, readSnapshot } from '@kvorum/client/core/internal';
import type { TransactionRead } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { atomic, readOf } from './application.ts';
import { runTransaction } from './run-transaction.ts';

/** The longest pause between the reads of a snapshot, which lets other clients write in between. */
const PAUSE_MS_MAX = 20;

/** `reads` is undefined after an error. */
type Done = (reads: readonly TransactionRead[] | undefined) => void;
export type Way = (app: Application, keys: readonly string[], done: Done) => void;

export const readTogether: Way = (app, keys, done) => {
  const { random } = app.host;
  random.pick([inAtomic, inTransaction, inRounds, inRounds, inCluster(byGets), scanSnapshot])(
    app,
    random.shuffle(keys),
    done,
  );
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

/** Reads the keys as a linearizable `getMany` does. */
export const inRounds: Way = (app, keys, done) => {
  function* steps(): Steps<TransactionRead[]> {
    const reads = yield* readSnapshot(readHost(app.core), keys.map(encodeUtf8));
    return reads.map(({ key, found }) => readOf(key, found));
  }
  run(app, 'snapshots of keys read', steps(), done);
};

type SnapshotReader = (
  app: Application,
  snapshot: ClusterSnapshot,
  keys: readonly string[],
) => Steps<TransactionRead[]>;

export const scanSnapshot = inCluster(byPages);

function inCluster(read: SnapshotReader): Way {
  return (app, keys, done) => {
    function* steps(): Steps<TransactionRead[]> {
      const snapshot = yield* openSnapshot(app.core);
      try {
        return yield* read(app, snapshot, keys);
      } finally {
        snapshot.release();
      }
    }
    run(app, 'cluster snapshots read', steps(), done);
  };
}

function* byGets(app: Application, snapshot: ClusterSnapshot, keys: readonly string[]): Steps<TransactionRead[]> {
  const reads: TransactionRead[] = [];
  for (const key of keys.map(encodeUtf8)) {
    reads.push(readOf(key, (yield* perform(snapshot.get(key))).found));
    yield* app.requests.pause(app.host.random.int(0, PAUSE_MS_MAX));
  }
  return reads;
}

/** Scans from the lowest of the keys to the highest, in pages of two. */
function* byPages(app: Application, snapshot: ClusterSnapshot, keys: readonly string[]): Steps<TransactionRead[]> {
  const sorted = keys.toSorted();
  const reads = new Map(keys.map((key) => [key, readOf(encodeUtf8(key), undefined)]));
  const range = {
    type: 'scan',
    end: encodeUtf8(`${sorted.at(-1)} `),
    reverse: false,
    detail: 'values',
    keysMax: 2,
  } as const;
  for (const group of snapshot.groups) {
    for (let start = sorted[0] === undefined ? undefined : encodeUtf8(sorted[0]); start !== undefined;) {
      const query: ScanQuery = { ...range, key: start };
      const { entries, next } = yield* perform(snapshot.page(group, query));
      for (const { key, version, value } of entries)
        reads.set(decodeUtf8(key), readOf(key, value && { version, value }));
      start = next;
    }
    yield* app.requests.pause(app.host.random.int(0, PAUSE_MS_MAX));
  }
  return [...reads.values()];
}

function run({ host, requests }: Application, counted: string, steps: Steps<TransactionRead[]>, done: Done): void {
  requests.run(steps, host.timeoutMs, (reads) => {
    if (reads instanceof Error) return done(undefined);
    host.count(counted);
    done(reads);
  });
}
