/**
 * Refuses a write that a transaction's function makes through the client instead of `tx`. Such a write would be
 * repeated after a conflict, and would stay after an exception.
 *
 * State: the attempts that enclose the present asynchronous context. Invariants: the context is tracked only while an
 * attempt of the application runs, because tracking slows every promise of the process before Node.js 24; an attempt
 * restricts only the views of its own connection, and only until it ends.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { KvorumError } from '@kvorum/common';
import { badRequest } from '../options/arguments.ts';

interface EnclosingAttempt {
  /** The `ClientContext`, which all namespaces and buckets of a client share. */
  readonly connection: object;
  isRunning: boolean;
}

const enclosing = new AsyncLocalStorage<readonly EnclosingAttempt[]>();
let runningCount = 0;

/** Runs `work`, which calls the application's function, as an attempt of a transaction. */
export async function runAsAttempt<Result>(connection: object, work: () => Promise<Result>): Promise<Result> {
  const attempt = { connection, isRunning: true };
  runningCount += 1;
  try {
    return await enclosing.run([...runningAttempts(), attempt], work);
  } finally {
    attempt.isRunning = false;
    runningCount -= 1;
    if (runningCount === 0) enclosing.disable();
  }
}

/**
 * Runs `work` outside all attempts. The library calls the application's listeners this way, because a socket or a timer
 * keeps the context of the call that happened to create it.
 */
export function outsideAttempts<Result>(work: () => Result): Result {
  return runningCount === 0 ? work() : enclosing.run([], work);
}

export function isInAttempt(connection: object): boolean {
  return runningCount > 0 && runningAttempts().some((attempt) => attempt.connection === connection);
}

export function refuseInAttempt(connection: object): void {
  if (isInAttempt(connection)) throw escapingWrite();
}

export function escapingWrite(): KvorumError {
  return badRequest(
    'a write inside the function of a transaction or an update would not be part of it, so it was refused; ' +
      'write through the tx of client.transaction(), as in tx.put() or tx.in(bucket).put(), ' +
      'or wrap the call in client.outsideTransaction() if every attempt should make it',
  );
}

function runningAttempts(): EnclosingAttempt[] {
  return (enclosing.getStore() ?? []).filter(({ isRunning }) => isRunning);
}
