/**
 * Tells whether the application handles a rejection, which Node.js reveals only through the event `unhandledRejection`.
 *
 * State: the errors that are being watched. Invariant: the listener is installed only while there are any.
 */

/** Maps each error to whether it has gone unhandled. */
const watched = new Map<unknown, boolean>();

function onUnhandled(reason: unknown): void {
  if (watched.has(reason)) watched.set(reason, true);
  // Without this listener, the rejection would have ended the process.
  else if (process.listenerCount('unhandledRejection') === 1) throw reason;
}

/** Calls `reject`, which rejects a promise with `error`. If no handler catches it, resolves to true and lets the process live. */
export async function goesUnhandled(
  error: unknown,
  reject: () => void,
  nextTurn: () => Promise<void>,
): Promise<boolean> {
  if (watched.size === 0) process.on('unhandledRejection', onUnhandled);
  watched.set(error, false);
  reject();
  await nextTurn();
  const isUnhandled = watched.get(error) === true;
  watched.delete(error);
  if (watched.size === 0) process.off('unhandledRejection', onUnhandled);
  return isUnhandled;
}
