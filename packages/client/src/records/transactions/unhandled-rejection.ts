/**
 * Tells whether the application handles a rejection, which Node.js reveals only through the event `unhandledRejection`.
 *
 * State: the errors that are being watched, and the application's listeners. Invariant: while there are such errors,
 * one listener stands in for those of the application, and forwards every other rejection.
 */
const EVENT = 'unhandledRejection';

/** Maps each error to whether it has gone unhandled. */
const watched = new Map<unknown, boolean>();
let others: NodeJS.UnhandledRejectionListener[] = [];

function onUnhandled(reason: unknown, promise: Promise<unknown>): void {
  const own = [reason, (reason as Error | undefined)?.cause].find((each) => watched.has(each));
  if (own !== undefined) watched.set(own, true);
  else if (others.length === 0) throw reason;
  else for (const listener of others) listener(reason, promise);
}

/**
 * Calls `reject`, which rejects a promise with `error`. If no handler catches it, resolves to true and lets the process
 * live.
 */
export async function goesUnhandled(
  error: unknown,
  reject: () => void,
  nextTurn: () => Promise<void>,
): Promise<boolean> {
  // In this mode no listener can save the process.
  if (/unhandled-rejections[= ]strict/.test(`${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS']}`))
    return true;
  if (watched.size === 0) {
    others = process.listeners(EVENT);
    process.removeAllListeners(EVENT).on(EVENT, onUnhandled);
  }
  watched.set(error, false);
  reject();
  await nextTurn();
  const isUnhandled = watched.get(error) === true;
  watched.delete(error);
  if (watched.size === 0) {
    process.off(EVENT, onUnhandled);
    for (const listener of others.splice(0)) process.on(EVENT, listener);
  }
  return isUnhandled;
}
