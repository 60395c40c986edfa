/**
 * Implements `client.transaction()`: checks the arguments, and runs core/procedures/transaction.ts with the client's requests.
 */
import type { Layout } from '@kvorum/common';
import { hasLeader, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import { clientClosed } from '../../core/procedures/errors.ts';
import { waiting } from '../../core/procedures/steps.ts';
import type { KeyRead, TransactionHost } from '../../core/procedures/transaction.ts';
import { transact } from '../../core/procedures/transaction.ts';
import { checkSignal, checkTimeout, describe } from '../arguments.ts';
import { awaiting, runProcedure, throwIfAborted, toPromise } from '../bridge.ts';
import type { ClientContext } from '../context.ts';
import type { CallOptions } from '../key-value.ts';
import { getResult } from '../results.ts';
import { guardOf } from '../writes/write-options.ts';
import { Attempt } from './attempt.ts';
import { commit } from './commit.ts';
import type { Transaction, TransactionOptions } from './transactions.ts';

const DEFAULT_ATTEMPTS = 32;

export async function runTransaction<Result>(
  context: ClientContext,
  body: (tx: Transaction) => Result | Promise<Result>,
  options: TransactionOptions,
): Promise<Result> {
  if (typeof body !== 'function')
    throw new KvorumError('bad-request', `transaction takes a function; got ${describe(body)}`);
  const { clock, random } = context;
  const signal = checkSignal(options);
  const attemptsMax = checkAttempts(options.attempts ?? DEFAULT_ATTEMPTS);
  const deadlineMs = options.timeoutMs === undefined ? Infinity : clock.monotonicMs() + checkTimeout(options.timeoutMs);
  const guard = guardOf(options);
  const layout = context.core.layout ?? (await context.ready(options));
  requireLog(layout);

  const leftMs = (): number => deadlineMs - clock.monotonicMs();
  const callOptions = (): CallOptions => {
    const timeoutMs = leftMs();
    if (timeoutMs <= 0) throw new KvorumError('unavailable', 'the deadline passed before the transaction could commit');
    return { signal, timeoutMs: timeoutMs === Infinity ? undefined : timeoutMs, onServed: options.onServed };
  };
  const read = async (key: Uint8Array): Promise<KeyRead> =>
    context.call(
      () => ({ type: 'get', key }),
      callOptions(),
      (reply, by) => ({ key, found: getResult(reply, by), revision: by.revision }),
    );
  const sleep = (delayMs: number) =>
    waiting<void>((finish) => [clock.setTimer(delayMs, finish), context.failOnClose(finish)]);
  // Each step observes the signal itself, and the body cannot be stopped.
  const host: TransactionHost = {
    random,
    guard,
    attemptsMax,
    leftMs,
    read: (keys) => awaiting(() => Promise.all(keys.map(read))),
    commit: (command) =>
      awaiting(async () => commit(context, command, callOptions(), ({ type }) => type === 'committed')),
    pause: (delayMs) => awaiting(() => toPromise(sleep(delayMs), signal, 'the transaction')),
  };
  const steps = transact(host, (number) => {
    if (context.isClosing) throw clientClosed();
    throwIfAborted(signal, 'the transaction');
    return new Attempt({ layout, guard, read, body }, number);
  });
  return runProcedure(steps);
}

/** The servers refuse only the commit, which a body that only reads may never send. The protocols with a leader have a log. */
function requireLog({ groups }: Layout): void {
  const register = groups.find(({ protocol }) => !hasLeader(protocol));
  if (register === undefined) return;
  const cause = `the cluster runs ${register.protocol}, which does not support transactions`;
  throw new KvorumError('unsupported', `${cause}; use a protocol with a log, such as ${METADATA_PROTOCOL}`);
}

function checkAttempts(attempts: number): number {
  if (attempts === Infinity || (Number.isInteger(attempts) && attempts >= 1)) return attempts;
  throw new KvorumError('bad-request', `attempts must be a positive integer or Infinity; got ${describe(attempts)}`);
}
