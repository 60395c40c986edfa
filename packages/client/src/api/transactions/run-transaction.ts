/**
 * The retry loop of `client.transaction()`.
 *
 * Invariant: the body runs again only after an attempt that certainly wrote nothing, so at most one attempt commits.
 */
import type { Layout } from '@kvorum/common';
import { hasLeader, KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import { checkSignal, checkTimeout, describe } from '../arguments.ts';
import type { ClientContext } from '../context.ts';
import { settleOnce } from '../settle-once.ts';
import { guardOf } from '../writes/write-options.ts';
import type { TransactionScope } from './attempt.ts';
import { Attempt } from './attempt.ts';
import type { Transaction, TransactionOptions } from './transactions.ts';

const DEFAULT_ATTEMPTS = 32;
/** The pause after an attempt is random, below a ceiling that doubles from the first of these to the second. */
const PAUSE_MS_FIRST = 4;
const PAUSE_MS_MAX = 1000;

type Body<Result> = (tx: Transaction) => Result | Promise<Result>;

export async function runTransaction<Result>(
  context: ClientContext,
  body: Body<Result>,
  options: TransactionOptions,
): Promise<Result> {
  if (typeof body !== 'function')
    throw new KvorumError('bad-request', `transaction takes a function; got ${describe(body)}`);
  const { clock, random } = context;
  const signal = checkSignal(options);
  const attemptsMax = checkAttempts(options.attempts ?? DEFAULT_ATTEMPTS);
  const deadlineMs = options.timeoutMs === undefined ? Infinity : clock.monotonicMs() + checkTimeout(options.timeoutMs);
  const scope: TransactionScope = {
    context,
    guard: guardOf(options),
    layout: context.core.layout ?? (await context.ready(options)),
    callOptions: () => {
      const leftMs = deadlineMs - clock.monotonicMs();
      if (leftMs <= 0) throw new KvorumError('unavailable', 'the deadline passed before the transaction could commit');
      return { signal, timeoutMs: leftMs === Infinity ? undefined : leftMs, onServed: options.onServed };
    },
  };
  requireLog(scope.layout);
  for (let number = 1; ; number += 1) {
    if (context.isClosing) throw closed();
    if (signal?.aborted === true) throw cancelled(signal);
    const attempt = new Attempt(scope, number);
    const committed = await runOnce(attempt, body);
    if (committed !== undefined) return committed.result;
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_FIRST * 2 ** (number - 1)) * (random.nextUint32() / 2 ** 32);
    if (number >= attemptsMax || clock.monotonicMs() + pauseMs >= deadlineMs)
      throw Object.assign(conflict(number), { key: attempt.firstKey });
    await pause(context, pauseMs, signal);
  }
}

/** Returns undefined after a conflict. */
async function runOnce<Result>(attempt: Attempt, body: Body<Result>): Promise<{ readonly result: Result } | undefined> {
  let result: Result;
  try {
    result = await attempt.run(body);
  } catch (error) {
    // An outage is no consequence of what was read. Any other exception may stem from values that never existed together.
    const isOutage = error instanceof KvorumError && (error.retryable || error.outcome === 'unknown');
    if (isOutage || (await attempt.areReadsConsistent().catch(() => true))) throw error;
    return undefined;
  }
  return (await attempt.commit()) ? { result } : undefined;
}

function pause(context: ClientContext, pauseMs: number, signal: AbortSignal | undefined): Promise<undefined> {
  return settleOnce<undefined>(signal, (settle) => {
    const cancelTimer = context.clock.setTimer(pauseMs, () => settle(undefined));
    const removeHook = context.onClose(() => settle(closed()));
    if (context.isClosing) settle(closed());
    const release = (): void => {
      cancelTimer();
      removeHook();
    };
    return { cancel: () => cancelled(signal), release };
  });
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

function conflict(attempts: number): KvorumError {
  const cause = `other writes changed the keys that the transaction read (${attempts} ${attempts === 1 ? 'attempt' : 'attempts'})`;
  return new KvorumError(
    'conflict',
    `${cause}; nothing was written; allow more attempts or time, or use add or a lock`,
  );
}

function closed(): KvorumError {
  return new KvorumError('closed', 'the client is closed');
}

function cancelled(signal: AbortSignal | undefined): KvorumError {
  return new KvorumError('cancelled', 'the transaction was cancelled', { cause: signal?.reason });
}
