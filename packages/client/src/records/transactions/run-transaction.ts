/**
 * Implements `client.transaction()`: checks the arguments, and runs core/procedures/transaction.ts with the client's
 * requests.
 */
import type { AtomicCommand } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import { clientClosed, deadlineMissed } from '../../core/steps/errors.ts';
import { readHost } from '../../core/procedures/read-host.ts';
import { Reservation } from '../../core/procedures/reservation.ts';
import type { KeyRead, KeyReader } from '../../core/procedures/snapshot-read.ts';
import type { Steps } from '../../core/steps/steps.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import type { TransactionHost } from '../../core/procedures/transaction.ts';
import { transact } from '../../core/procedures/transaction.ts';
import { badArgument, checkSignal, checkTimeout } from '../../calls/options/arguments.ts';
import { awaiting, runProcedure, throwIfAborted, toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import { requireLog } from '../../calls/current-layout.ts';
import { KeySource } from '../indexes/key-source.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { storedResult } from '../../calls/boundary/results.ts';
import { runReads } from '../../keys/reads/snapshot-reads.ts';
import { traceAttempt } from '../../calls/boundary/tracing.ts';
import { commit } from '../../keys/writes/commit.ts';
import { guardOf } from '../../keys/writes/write-options.ts';
import { Attempt } from './attempt.ts';
import { escapingWrite, isInAttempt, runAsAttempt } from '../../calls/boundary/enclosing-attempts.ts';
import { commitWithEntries } from '../indexes/room-for-entries.ts';
import { reserve } from './reserve.ts';
import type { Transaction, TransactionOptions } from './transactions.ts';
import type { Chained } from './update-chain.ts';
import { withLocalErrors } from '../../calls/boundary/scoped-boundary.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

const DEFAULT_ATTEMPTS = 100;
/**
 * How long a transaction stays first in the client's key queue without progress, in case its body hangs or waits for
 * another transaction.
 */
const POSITION_MS_MAX = 1000;
/** How many of the client's later transactions reserve, once a queued one has had a conflict. */
const RESERVING_TRANSACTIONS = 32;

/**
 * An internal option: called when the cluster answers a request for a reservation, which `onServed` does not report.
 */
export const ON_PROGRESS = Symbol('onProgress');

/** An internal option: sends the command of an attempt in place of `commit`. Returns false after a conflict. */
export const SEND = Symbol('send');

/** An internal option: the reads and commits of an update pass through its chain. */
export const CHAINED = Symbol('chained');

export interface RunOptions extends TransactionOptions {
  readonly [CHAINED]?: Chained;
  readonly [ON_PROGRESS]?: (() => void) | undefined;
  readonly [SEND]?: (command: AtomicCommand, options: CallOptions) => Promise<boolean>;
}

/** `author` says whose code `body` is. Only that of the application is kept from writing through the client. */
export async function runTransaction<Result>(
  { context, keyScope }: ClientScope,
  body: (tx: Transaction) => Result | Promise<Result>,
  options: RunOptions,
  author: 'application' | 'library' = 'library',
): Promise<Result> {
  if (typeof body !== 'function') throw badArgument('transaction takes a function', body);
  const { clock, random, keyQueue } = context;
  const signal = checkSignal(options);
  const attemptsMax = checkAttempts(options.attempts ?? DEFAULT_ATTEMPTS);
  const deadlineMs = options.timeoutMs === undefined ? Infinity : clock.monotonicMs() + checkTimeout(options.timeoutMs);
  const guard = guardOf(options, keyScope);
  const isNested = author === 'application' && isInAttempt(context);
  requireLog(context.core.layout ?? (await context.ready(options)), 'transactions');

  let latest: Attempt<Result> | undefined;
  const leftMs = (): number => deadlineMs - clock.monotonicMs();
  const callOptions = (): CallOptions => {
    const timeoutMs = leftMs();
    if (timeoutMs <= 0)
      throw Object.assign(deadlineMissed('before the transaction could commit'), { key: latest?.firstKey });
    return { signal, timeoutMs: timeoutMs === Infinity ? undefined : timeoutMs, onServed: options.onServed };
  };
  const reads = readHost(context.core);
  const reservation = new Reservation(context, context.core);
  const request = <Reply>(steps: Steps<Reply>): Steps<Reply> =>
    awaiting(async () => runReads(context, steps, callOptions()));
  const get = async (key: Uint8Array): Promise<KeyRead> =>
    context.call(
      () => reservation.within({ type: 'get', key }),
      callOptions(),
      (reply, served) => ({ key, found: storedResult(reply, served), group: served.group, served }),
    );
  const read = async (reader: KeyReader, key: Uint8Array): Promise<KeyRead> => {
    if (reader === host) return options[CHAINED]?.read?.(key, get) ?? get(key);
    return (await runReads(context, reader.read([key]), callOptions()))[0] as KeyRead;
  };
  const sleep = (delayMs: number) =>
    waiting<void>((finish) => [clock.setTimer(delayMs, finish), context.failOnClose(finish)]);
  // An update leaves no work unawaited. Without turns in between, the waiting updates fill one request.
  const nextTurn = () =>
    options[CHAINED] === undefined ? new Promise<void>((resolve) => clock.defer(resolve)) : Promise.resolve();
  const source = async () => KeySource.open(context, callOptions());
  let position: OwnPosition | undefined;
  const waitInQueue = (keys: readonly Uint8Array[]) =>
    waiting<void>((finish) => {
      position = takePosition(context, keys.map(bytesToMapKey), finish);
      return [setDeadline(clock, leftMs, finish), context.failOnClose(finish)];
    });
  const isQueuedFor = (key: Uint8Array): boolean => keyQueue.firstAt(bytesToMapKey(key)) !== undefined;
  // A first attempt that may be repeated yields to the transactions that have had a conflict already.
  const mustYield = ({ reads, writes }: Attempt<Result>): boolean =>
    position === undefined && attemptsMax > 1 && reads.length > 0 && writes.some(({ key }) => isQueuedFor(key));
  // A wait at a leader is progress, for the transactions and updates that queue behind this one.
  const onAnswer = (): void => {
    position?.extend();
    options[ON_PROGRESS]?.();
  };
  // Each step observes the signal itself, and the body cannot be stopped.
  const host: TransactionHost = {
    random,
    guard,
    attemptsMax,
    leftMs,
    reservation,
    hasOwnRival: (keys) => {
      if (!keys.some(isQueuedFor)) return false;
      context.reservingTransactions -= 1;
      return context.reservingTransactions < 0;
    },
    queue: (keys) => awaiting(() => toPromise(waitInQueue(keys), signal, 'the transaction')),
    reserve: () => awaiting(() => reserve(context, reservation, leftMs(), onAnswer, signal)),
    read: (keys) => awaiting(() => Promise.all(keys.map(get))),
    removals: (keys) => request(reads.removals(keys)),
    pin: () => request(reads.pin()),
    commit: (command) =>
      awaiting(async () => {
        const attempt = latest as Attempt<Result>;
        if (isNested && attempt.writes.length > 0) throw escapingWrite();
        if (mustYield(attempt)) return false;
        if (options[SEND] !== undefined) return options[SEND](command, callOptions());
        const send = async (sent: AtomicCommand) =>
          (attempt.hasEntries ? commitWithEntries : commit)(context, sent, callOptions(), (verdict) => verdict);
        return options[CHAINED]?.commit(command, attempt.reads, send) ?? (await send(command)).type === 'committed';
      }),
    pause: (delayMs) =>
      awaiting(async () => {
        if (position !== undefined) context.reservingTransactions = RESERVING_TRANSACTIONS;
        position?.end();
        await toPromise(sleep(delayMs), signal, 'the transaction');
      }),
  };
  const enclose = (run: () => Promise<Result>) => (author === 'application' ? runAsAttempt(context, run) : run());
  const steps = transact(host, (number, reader) => {
    if (context.isClosing) throw clientClosed();
    throwIfAborted(signal, 'the transaction');
    traceAttempt(number);
    const readKey = (key: Uint8Array) => withLocalErrors(keyScope, read(reader, key));
    latest = new Attempt({ keys: keyScope, guard, body, enclose, nextTurn, source, read: readKey }, number);
    return latest;
  });
  return runProcedure(steps).finally(() => position?.end());
}

interface OwnPosition {
  extend(): void;
  /** Leaves the queue. */
  end(): void;
}

function takePosition({ clock, keyQueue }: ClientContext, keys: readonly string[], onBegin: () => void): OwnPosition {
  const position = { keys };
  let cancelTimer: (() => void) | undefined;
  const extend = (): void => {
    cancelTimer?.();
    cancelTimer = clock.setTimer(POSITION_MS_MAX, () => keyQueue.leave(position));
  };
  keyQueue.join(position, () => {
    extend();
    onBegin();
  });
  const end = (): void => {
    cancelTimer?.();
    keyQueue.leave(position);
  };
  return { extend, end };
}

function checkAttempts(attempts: number): number {
  if (attempts === Infinity || (Number.isInteger(attempts) && attempts >= 1)) return attempts;
  throw badArgument('attempts must be a positive integer or Infinity', attempts);
}
