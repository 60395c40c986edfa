/**
 * Transactions on a few keys under two tags, mixed with plain gets and puts, and their history. One tag can live in
 * another group than the other, so the history also shows the real-time order between groups. Some transactions are
 * single `atomic` commands, and the others run the logic of `client.transaction()`. Across groups the keys have no
 * tags, are also deleted or expire, are read in snapshots, and are written by large transactions.
 *
 * Invariant: a transaction enters the history with an unknown outcome when it is invoked, so a crash of its client
 * needs no handling.
 */
import { LargeTransaction } from '@kvorum/client/core/internal';
import type { CommandResult, Committed, TransactionOperation } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import type { Transaction, TransactionRead, TransactionWrite } from '../../checkers/index.ts';
import type { Application, Reply } from './application.ts';
import { atomic, readOf } from './application.ts';
import type { Program } from './applications.ts';
import type { Way } from './read-together.ts';
import { readTogether } from './read-together.ts';
import { runTransaction } from './run-transaction.ts';
import { submitTwice } from './submit-twice.ts';

const TAGS = ['a', 'b'];
const KEYS_PER_TAG = 3;
const UNTAGGED = ['txn/1', 'txn/2', 'txn/3', 'txn/4', 'txn/5'];

type Ending = Pick<Transaction, 'outcome'> & Partial<Pick<Transaction, 'reads' | 'writes'>>;

/** A handle that updates a transaction's record in the history. */
interface Entry {
  update(changes: Pick<Transaction, 'reads' | 'writes'>): void;
  end(ending: Ending): void;
}

export class TransactionLoad implements Program {
  readonly history: Transaction[] = [];

  run(app: Application): void {
    app.repeat((done) => {
      const { random, spansGroups } = app.host;
      const tag = random.pick(TAGS);
      const all = spansGroups ? UNTAGGED : Array.from({ length: KEYS_PER_TAG }, (_, place) => `txn/{${tag}}${place}`);
      const some = (min: number): string[] => random.shuffle(all).slice(0, random.int(min, spansGroups ? 3 : 2));
      const dice = random.int(0, spansGroups ? 15 : 9);
      if (dice === 0) this.put(app, random.pick(all), done);
      else if (dice === 1) this.commit(app, [], all, [], done);
      else if (dice <= 3) this.commit(app, [], some(0), some(1), done);
      else if (dice === 4) this.#readEach(app, some(1), [], (reads) => this.commit(app, reads, [], some(1), done));
      else if (dice <= 7) this.transact(app, some(2), some(2), done);
      else if (dice <= 9) this.transact(app, random.shuffle(all), dice === 9 ? 'throw' : [], done);
      else if (dice === 10) this.#readEach(app, random.shuffle(all), [], done);
      else if (dice <= 13) this.read(app, all, readTogether, done);
      else this.commitSomeInParts(app, all, done);
    });
  }

  /** One `atomic` command, which checks that `checked` is still current, then reads and writes. */
  commit(
    app: Application,
    checked: readonly TransactionRead[],
    readKeys: readonly string[],
    writtenKeys: readonly string[],
    done: () => void,
  ): void {
    const { host } = app;
    const gets = readKeys.map((key): TransactionOperation => ({ type: 'get', key: encodeUtf8(key) }));
    const operations = [...gets, ...writtenKeys.map((key) => randomWrite(app, key))];
    const command = atomic(
      checked.map(({ key, version }) => ({ type: 'version', key: encodeUtf8(key), version })),
      operations,
    );
    const entry = this.#begin(app, 'atomic', checked, writesOf(operations));
    const onReply = (reply: Reply): void => {
      if ('result' in reply) host.count(`transactions ${reply.result.type}`);
      entry.end('result' in reply ? endingOf(reply.result, checked, operations) : failureOf(reply));
      done();
    };
    if (host.spansGroups && host.random.chance(0.3)) submitTwice(app, command, onReply);
    else app.submit(command, onReply);
  }

  /** Commits a large transaction on some of the keys. It may check one that it has read before. */
  commitSomeInParts(app: Application, keys: readonly string[], done: () => void): void {
    const { random } = app.host;
    const some = (min: number, max: number): string[] => random.shuffle(keys).slice(0, random.int(min, max));
    this.#readEach(app, some(0, 1), [], (reads) =>
      this.commitInParts(app, reads, some(2, keys.length), random.int(1, 2), done),
    );
  }

  /** Commits a large transaction. The history omits its checks until it is known which of them it has skipped. */
  commitInParts(
    app: Application,
    checked: readonly TransactionRead[],
    writtenKeys: readonly string[],
    partKeysMax: number,
    done: () => void,
  ): void {
    const { host, core, requests } = app;
    if (core.layout === undefined) return done();
    const skipsChanged = host.random.chance(0.5);
    const ports = { clock: requests.clock, random: host.random };
    const transaction = new LargeTransaction(ports, core, { requestMs: host.timeoutMs, partKeysMax, skipsChanged });
    const steps = [...new Set([...writtenKeys, ...checked.map(({ key }) => key)])].map((name) => {
      const read = checked.find(({ key }) => key === name);
      const isWritten = writtenKeys.includes(name) && !(skipsChanged && read !== undefined);
      return {
        key: encodeUtf8(name),
        read,
        version: read?.version,
        operation: isWritten ? randomWrite(app, name) : undefined,
      };
    });
    for (const step of steps) transaction.add(step);
    const entry = this.#begin(
      app,
      'large transaction',
      [],
      writesOf(steps.flatMap(({ operation }) => operation ?? [])),
    );
    requests.run(transaction.commit(), Infinity, (outcome) => {
      if (outcome instanceof Error) entry.end(failureOf(outcome));
      else if (!outcome.isCommitted) entry.end(NOT_APPLIED);
      else {
        host.count('large transactions committed');
        const kept = steps.filter((step) => !skipsChanged || !outcome.changed.has(step));
        entry.end({ outcome: 'committed', reads: kept.flatMap(({ read }) => read ?? []) });
      }
      done();
    });
  }

  /**
   * Runs a transaction with a body. The history gets the reads and writes of the body's last run, so a write of an
   * earlier run would show as a value that nobody committed.
   */
  transact(
    app: Application,
    readKeys: readonly string[],
    written: readonly string[] | 'throw',
    done: (hasFinished: boolean) => void,
    thinkMs?: number,
  ): void {
    const entry = this.#begin(app, 'transaction');
    let operations: readonly TransactionOperation[] = [];
    const write = (reads: readonly TransactionRead[]): typeof operations | 'throw' => {
      if (written === 'throw') return written;
      // The previous run of the body must not have written anything.
      if (operations.length > 0) this.#begin(app, 'retried transaction', [], writesOf(operations)).end(NOT_APPLIED);
      operations = written.map((key) => randomWrite(app, key));
      entry.update({ reads, writes: writesOf(operations) });
      return operations;
    };
    runTransaction(app, { readKeys, thinkMs, write }, ({ reads, committed, isUnknown }) => {
      const outcome = committed === undefined ? 'not-applied' : 'committed';
      entry.end(
        isUnknown ? { outcome: 'unknown' } : { outcome, reads: reads ?? [], writes: writesOf(operations, committed) },
      );
      done(reads !== undefined);
    });
  }

  put(app: Application, key: string, done: () => void): void {
    const value = app.host.freshValue();
    const entry = this.#begin(app, 'put', [], [{ key, value }]);
    app.submit({ type: 'put', key: encodeUtf8(key), value: encodeUtf8(value) }, (reply) => {
      if ('result' in reply)
        entry.end({ outcome: 'committed', writes: [{ key, value, version: reply.result.version }] });
      else entry.end(failureOf(reply));
      done();
    });
  }

  /** Plain gets, such as the first half of an optimistic transaction. The pauses between them let others interfere. */
  #readEach(
    app: Application,
    [name, ...rest]: readonly string[],
    earlier: readonly TransactionRead[],
    done: (reads: readonly TransactionRead[]) => void,
  ): void {
    if (name === undefined) return done(earlier);
    const { random, spansGroups } = app.host;
    const key = encodeUtf8(name);
    const entry = this.#begin(app, 'get');
    app.submit({ type: 'get', key }, (reply) => {
      const reads = reply instanceof Error || reply.type !== 'value' ? [] : [readOf(key, reply.found)];
      entry.end({ ...NOT_APPLIED, reads });
      const pauseMsMax = spansGroups ? random.pick([0, 0, 300]) : 300;
      app.after(random.int(0, pauseMsMax), () => this.#readEach(app, rest, [...earlier, ...reads], done));
    });
  }

  /** Reads a key at any member. The value may be of any age, so the read counts as invoked at the start of the run. */
  readEventually(app: Application, name: string, done: () => void): void {
    const key = encodeUtf8(name);
    const onReply = (reply: Reply): void => {
      const returnedMs = app.host.world.nowMs;
      const reads = reply instanceof Error || reply.type !== 'value' ? [] : [readOf(key, reply.found)];
      const read = { name: `the eventual get by ${app.name} at ${returnedMs} ms`, invokedMs: 0, returnedMs };
      this.history.push({ ...read, outcome: 'not-applied', reads, writes: [] });
      done();
    };
    app.core.submit({ type: 'get', key }, app.host.timeoutMs, onReply, { level: 'eventual' });
  }

  /** Reads the keys at one moment. */
  read(app: Application, keys: readonly string[], way: Way, done: () => void): void {
    const entry = this.#begin(app, 'snapshot');
    way(app, keys, (reads = []) => {
      entry.end({ ...NOT_APPLIED, reads });
      done();
    });
  }

  #begin(app: Application, kind: string, reads: Transaction['reads'] = [], writes: Transaction['writes'] = []): Entry {
    const { world } = app.host;
    const place = this.history.length;
    const name = `the ${kind} by ${app.name} at ${world.nowMs} ms`;
    this.history.push({ name, invokedMs: world.nowMs, returnedMs: Infinity, outcome: 'unknown', reads, writes });
    const update = (changes: Partial<Transaction>): void => {
      this.history[place] = { ...(this.history[place] as Transaction), ...changes };
    };
    return {
      update,
      end: (ending) => void (ending.outcome !== 'unknown' && update({ ...ending, returnedMs: world.nowMs })),
    };
  }
}

const NOT_APPLIED: Ending = { outcome: 'not-applied', reads: [] };

function failureOf(reply: Reply): Ending {
  if (!(reply instanceof Error)) throw new Error(`a write was answered with a ${reply.type}`);
  return reply.outcome === 'unknown' ? { outcome: 'unknown' } : NOT_APPLIED;
}

function endingOf(
  result: CommandResult,
  checked: readonly TransactionRead[],
  operations: readonly TransactionOperation[],
): Ending {
  if (result.type === 'committed') {
    const reads = operations.flatMap(({ key }, place) => {
      const step = result.results[place];
      return step?.type === 'value' ? [readOf(key, step.found)] : [];
    });
    return { outcome: 'committed', reads: [...checked, ...reads], writes: writesOf(operations, result) };
  }
  if (result.type !== 'rejected') throw new Error(`a transaction ended with ${JSON.stringify(result)}`);
  // A rejection is a read of all checked keys: the checks that it does not list have passed.
  const reads = checked.map((read, place) => {
    const failed = result.failed.find(({ index }) => index === place);
    return failed === undefined
      ? read
      : readOf(encodeUtf8(read.key), failed.value && { ...failed, value: failed.value });
  });
  return { ...NOT_APPLIED, reads };
}

function randomWrite({ host }: Application, name: string): TransactionOperation {
  const key = encodeUtf8(name);
  const dice = host.spansGroups ? host.random.int(0, 9) : 9;
  if (dice === 0) return { type: 'delete', key };
  const expiry = dice <= 2 ? ({ type: 'ttl', ttlMs: host.random.int(100, 600) } as const) : NO_EXPIRY;
  return { type: 'put', key, value: encodeUtf8(host.freshValue()), expiry };
}

function writesOf(operations: readonly TransactionOperation[], committed?: Committed): TransactionWrite[] {
  return operations.flatMap((operation, place) => {
    if (operation.type !== 'put') return [];
    const result = committed?.results[place];
    const version = result?.type === 'written' ? result.version : undefined;
    return { key: decodeUtf8(operation.key), value: decodeUtf8(operation.value), version };
  });
}
