/**
 * Runs the commit and retry logic of `client.transaction()` for a body that reads its keys one by one, and then writes.
 */
import type { AtomicCommand, Committed, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { Operation, OperationResult } from '@kvorum/client/core';
import type { Action, BodyRun, KeyRead, KeyReader, Steps, TransactionHost } from '@kvorum/client/core/internal';
import { perform, readHost, Reservation, transact } from '@kvorum/client/core/internal';
import type { TransactionRead } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { readOf } from './application.ts';

/** One more than the attempts that a read-only body needs to switch to a cluster snapshot. */
const ATTEMPTS_MAX = 5;
/** The longest pause before each read of a body, which lets others interfere. */
const THINK_MS_MAX = 300;

export interface Body {
  readonly readKeys: readonly string[];
  /** The pause before each read. By default it is random. */
  readonly thinkMs?: number | undefined;
  /** Called in each attempt, after its reads. */
  write(reads: readonly TransactionRead[]): readonly TransactionOperation[] | 'throw';
}

export interface TransactionEnd {
  /** The reads of the last attempt, if the application may rely on them. */
  readonly reads: readonly TransactionRead[] | undefined;
  readonly committed: Committed | undefined;
  readonly isUnknown: boolean;
}

export function runTransaction(app: Application, body: Body, done: (end: TransactionEnd) => void): void {
  const { host, requests } = app;
  const exception = new KvorumError('bad-request', 'the body has thrown');
  const thinkMsMax = host.spansGroups ? host.random.pick([0, 10, THINK_MS_MAX]) : THINK_MS_MAX;
  let seen: readonly TransactionRead[] = [];
  let committed: Committed | undefined;
  let hasFailedRequest = false;

  const request =
    <Result>(operation: Operation, convert: (reply: OperationResult) => Result): Action<Result> =>
    (_timeoutMs, end) => {
      app.submit(operation, (reply) => {
        hasFailedRequest ||= reply instanceof Error;
        end(reply instanceof Error ? reply : convert(reply));
      });
      return () => undefined;
    };
  const bounded = <Result>(steps: Steps<Result>): Steps<Result> =>
    perform((_timeoutMs, end) =>
      requests.run(steps, host.timeoutMs, (outcome) => {
        hasFailedRequest ||= outcome instanceof KvorumError;
        end(outcome);
      }),
    );
  const source = readHost(app.core);
  const commit = (command: AtomicCommand): Action<boolean> =>
    request(command, (reply) => {
      if (reply.type !== 'result' || reply.result.type !== 'committed') return false;
      if (command.operations.length > 0) committed = reply.result;
      return true;
    });
  const reservation = new Reservation(requests, app.core);
  const transactionHost: TransactionHost = {
    reservation,
    // The application runs one transaction at a time, so it never conflicts with itself. Wrongly assuming such a
    // conflict must cost only one attempt.
    hasOwnRival: () => host.random.int(0, 3) === 0,
    queue: () => requests.pause(0),
    reserve: () => reservation.acquire(),
    random: host.random,
    guard: undefined,
    attemptsMax: ATTEMPTS_MAX,
    leftMs: () => Infinity,
    pause: (delayMs) => requests.pause(delayMs),
    read: (keys) => bounded(source.read(keys)),
    removals: (keys) => bounded(source.removals(keys)),
    pin: () => bounded(source.pin()),
    commit: (command) => perform(commit(command)),
  };
  const begin = (attempt: number, reader: KeyReader): BodyRun<void> => {
    if (attempt > 1) host.count('transactions retried');
    const reads: KeyRead[] = [];
    const writes: TransactionOperation[] = [];
    function* run(): Steps<void> {
      for (const key of body.readKeys) {
        yield* requests.pause(body.thinkMs ?? host.random.int(0, thinkMsMax));
        reads.push(...(yield* bounded(reader.read([encodeUtf8(key)]))));
      }
      seen = reads.map(({ key, found }) => readOf(key, found));
      const written = body.write(seen);
      if (written === 'throw') throw exception;
      writes.push(...written);
    }
    return { reads, writes, firstKey: undefined, run };
  };

  requests.run(transact(transactionHost, begin), Infinity, (outcome) => {
    const error = outcome instanceof KvorumError ? outcome : undefined;
    // If the reads cannot be validated, the body's exception is still passed on.
    const areReadsPromised = error === undefined || (error === exception && !hasFailedRequest);
    done({ reads: areReadsPromised ? seen : undefined, committed, isUnknown: error?.outcome === 'unknown' });
  });
}
