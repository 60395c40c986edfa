/**
 * Transactions on a few keys under two tags, mixed with plain gets and puts, and their history. One tag can live in another group than
 * the other, so the history also shows the real-time order between groups. Some transactions are single `atomic` commands, and the others
 * run the commit and retry logic of `client.transaction()`.
 *
 * Invariant: a transaction enters the history with an unknown outcome when it is invoked, so a crash of its client needs no handling.
 */
import type { AtomicCommand, CommandResult, TransactionOperation, Versioned } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, KvorumError, NO_EXPIRY } from '@kvorum/common';
import type { Operation, OperationResult } from '@kvorum/client/core';
import type { Action, BodyRun, KeyRead, Steps, TransactionHost } from '@kvorum/client/core/internal';
import { perform, performAll, transact } from '@kvorum/client/core/internal';
import type { Transaction, TransactionRead } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import { atomic } from './application.ts';
import type { Program } from './applications.ts';

const TAGS = ['a', 'b'];
const KEYS_PER_TAG = 3;
const ATTEMPTS_MAX = 4;
/** The longest pause before each read of a body, which lets others interfere. */
const THINK_MS_MAX = 300;

/** What a reply adds to the history. */
type Ending = Pick<Transaction, 'reads' | 'outcome'>;

/** What the body of a transaction does. */
interface Plan {
  readonly readKeys: readonly string[];
  readonly writtenKeys: readonly string[];
  readonly throws: boolean;
}

export class TransactionLoad implements Program {
  readonly history: Transaction[] = [];
  #order = 0;

  run(app: Application): void {
    app.repeat((done) => {
      const { random } = app.host;
      const tag = random.pick(TAGS);
      const all = Array.from({ length: KEYS_PER_TAG }, (_, place) => `txn/{${tag}}${place}`);
      const some = (min: number): string[] => random.shuffle(all).slice(0, random.int(min, 2));
      const dice = random.int(0, 9);
      if (dice === 0) this.#put(app, random.pick(all), done);
      else if (dice === 1) this.#commit(app, [], all, [], done);
      else if (dice <= 3) this.#commit(app, [], some(0), some(1), done);
      else if (dice === 4) this.#readEach(app, some(1), [], (reads) => this.#commit(app, reads, [], some(1), done));
      else if (dice <= 7) this.#transact(app, { readKeys: some(2), writtenKeys: some(2), throws: false }, done);
      else this.#transact(app, { readKeys: random.shuffle(all), writtenKeys: [], throws: dice === 9 }, done);
    });
  }

  /**
   * The history gets what the application is told: the reads and writes of the body's last run. A write of an earlier run that is ever
   * read is therefore a value that nobody committed.
   */
  #transact(app: Application, { readKeys, writtenKeys, throws }: Plan, done: () => void): void {
    const { host, requests } = app;
    const place = this.history.length;
    const name = `the transaction by ${app.name} at ${host.world.nowMs} ms`;
    const invoked = ++this.#order;
    let latest: Transaction = { name, invoked, returned: Infinity, outcome: 'unknown', reads: [], writes: [] };
    const update = (changes: Partial<Transaction>) => (this.history[place] = latest = { ...latest, ...changes });
    const exception = new KvorumError('bad-request', 'the body has thrown');
    let version: number | undefined;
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
    const get = (key: Uint8Array): Action<KeyRead> =>
      request({ type: 'get', key }, (reply) => {
        return { key, found: reply.type === 'value' ? reply.found : undefined, revision: reply.served.revision };
      });
    const commit = (command: AtomicCommand): Action<boolean> =>
      request(command, (reply) => {
        if (reply.type !== 'result' || reply.result.type !== 'committed') return false;
        if (command.operations.length > 0) ({ version } = reply.result);
        return true;
      });
    const transactionHost: TransactionHost = {
      random: host.random,
      guard: undefined,
      attemptsMax: ATTEMPTS_MAX,
      leftMs: () => Infinity,
      pause: (delayMs) => requests.pause(delayMs),
      read: (keys) => performAll(keys.map(get)),
      commit: (command) => perform(commit(command)),
    };
    const begin = (attempt: number): BodyRun<void> => {
      if (attempt > 1) host.count('transactions retried');
      const reads: KeyRead[] = [];
      const writes = writtenKeys.map((key) => ({ key, value: host.freshValue() }));
      update({ reads: [], writes });
      function* run(): Steps<void> {
        for (const key of readKeys) {
          yield* requests.pause(host.random.int(0, THINK_MS_MAX));
          reads.push(yield* perform(get(encodeUtf8(key))));
        }
        update({ reads: reads.map(({ key, found }) => readOf(decodeUtf8(key), found)) });
        if (throws) throw exception;
      }
      return { reads, writes: writes.map(putOf), firstKey: undefined, run };
    };

    requests.run(transact(transactionHost, begin), Infinity, (outcome) => {
      const error = outcome instanceof KvorumError ? outcome : undefined;
      // If the reads cannot be validated, the body's exception is passed on all the same.
      const areReadsPromised = error === undefined || (error === exception && !hasFailedRequest);
      if (error?.outcome !== 'unknown') {
        const reads = areReadsPromised ? latest.reads : [];
        update({
          returned: ++this.#order,
          outcome: (error === undefined ? version : undefined) ?? 'not-applied',
          reads,
        });
      }
      done();
    });
  }

  #put(app: Application, key: string, done: () => void): void {
    const value = app.host.freshValue();
    const put: Operation = { type: 'put', key: encodeUtf8(key), value: encodeUtf8(value) };
    const ending = (reply: OperationResult): Ending => {
      return { reads: [], outcome: (reply.type === 'result' ? reply.result.version : undefined) ?? 'not-applied' };
    };
    this.#perform(app, put, { reads: [], writes: [{ key, value }] }, ending, done);
  }

  /** The first half of an optimistic transaction. The pauses between its reads let others interfere. */
  #readEach(
    app: Application,
    [key, ...rest]: readonly string[],
    reads: readonly TransactionRead[],
    done: (reads: readonly TransactionRead[]) => void,
  ): void {
    if (key === undefined) return done(reads);
    const ending = (reply: OperationResult): Ending => {
      return { reads: reply.type === 'value' ? [readOf(key, reply.found)] : [], outcome: 'not-applied' };
    };
    this.#perform(app, { type: 'get', key: encodeUtf8(key) }, { reads: [], writes: [] }, ending, (read) => {
      app.after(app.host.random.int(0, 300), () => this.#readEach(app, rest, [...reads, ...read.reads], done));
    });
  }

  /** Checks that `checked` is still current, then reads and writes. */
  #commit(
    app: Application,
    checked: readonly TransactionRead[],
    readKeys: readonly string[],
    writtenKeys: readonly string[],
    done: () => void,
  ): void {
    const writes = writtenKeys.map((key) => ({ key, value: app.host.freshValue() }));
    const command = atomic(
      checked.map(({ key, version }) => ({ type: 'version', key: encodeUtf8(key), version })),
      [...readKeys.map((key): TransactionOperation => ({ type: 'get', key: encodeUtf8(key) })), ...writes.map(putOf)],
    );
    const ending = (reply: OperationResult): Ending => {
      if (reply.type !== 'result') throw new Error(`a transaction was answered with a ${reply.type}`);
      app.host.count(`transactions ${reply.result.type}`);
      return endingOf(reply.result, checked, readKeys);
    };
    this.#perform(app, command, { reads: checked, writes }, ending, done);
  }

  #perform(
    app: Application,
    operation: Operation,
    intent: Pick<Transaction, 'reads' | 'writes'>,
    ending: (reply: OperationResult) => Ending,
    done: (ended: Ending) => void,
  ): void {
    const place = this.history.length;
    const name = `the ${operation.type} by ${app.name} at ${app.host.world.nowMs} ms`;
    const invoked: Transaction = { name, invoked: ++this.#order, returned: Infinity, outcome: 'unknown', ...intent };
    this.history.push(invoked);
    app.submit(operation, (reply) => {
      const ended: Ending = reply instanceof Error ? { reads: [], outcome: 'not-applied' } : ending(reply);
      const isUnknown = reply instanceof Error && reply.outcome === 'unknown';
      if (!isUnknown) this.history[place] = { ...invoked, ...ended, returned: ++this.#order };
      done(ended);
    });
  }
}

function endingOf(result: CommandResult, checked: readonly TransactionRead[], readKeys: readonly string[]): Ending {
  if (result.type === 'committed') {
    const reads = readKeys.map((key, place) => {
      const step = result.results[place];
      return readOf(key, step?.type === 'value' ? step.found : undefined);
    });
    return { reads: [...checked, ...reads], outcome: result.version };
  }
  if (result.type !== 'rejected') throw new Error(`a transaction ended with ${JSON.stringify(result)}`);
  // A rejection is a read of all checked keys: the checks that it does not list have passed.
  const reads = checked.map((read, place) => {
    const failed = result.failed.find(({ index }) => index === place);
    return failed === undefined ? read : readOf(read.key, failed.value && { ...failed, value: failed.value });
  });
  return { reads, outcome: 'not-applied' };
}

function putOf({ key, value }: Transaction['writes'][number]): TransactionOperation {
  return { type: 'put', key: encodeUtf8(key), value: encodeUtf8(value), expiry: NO_EXPIRY };
}

function readOf(key: string, found: Versioned | undefined): TransactionRead {
  return { key, value: found && decodeUtf8(found.value), version: found?.version ?? 0 };
}
