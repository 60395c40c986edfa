/**
 * The server's signal handlers. `main` installs them before it loads anything else: the kernel drops a signal for
 * process 1 that has no handler.
 *
 * State: what each signal does at present. Until the node runs, a stop signal ends the process at once, which is as
 * safe as a crash.
 */
import { existsSync, readFileSync } from 'node:fs';
import { constants } from 'node:os';

const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const OWN_STATUS = '/proc/self/status';

export const signalActions: { stop: (signal: NodeJS.Signals) => void; reload: () => void } = {
  stop: () => process.exit(),
  reload: () => undefined,
};

export function catchSignals(): void {
  const wasSignalled = hasMissedStopSignal();
  for (const signal of STOP_SIGNALS) process.on(signal, () => signalActions.stop(signal));
  // A closed terminal or a log rotation must not take a node down.
  process.on('SIGHUP', () => signalActions.reload());
  // A server that another program has forked ends with that program.
  process.once('disconnect', () => signalActions.stop('SIGTERM'));
  const hasLostParent = process.send !== undefined && !process.connected;
  if (wasSignalled || hasLostParent) signalActions.stop('SIGTERM');
}

/**
 * Node.js starts with a one-shot handler for each stop signal, which raises the signal again. Process 1 survives that,
 * and the only trace is that one of the two handlers is gone.
 */
function hasMissedStopSignal(): boolean {
  if (process.pid !== 1 || !existsSync(OWN_STATUS)) return false;
  const status = readFileSync(OWN_STATUS, 'utf8');
  // SigCgt is a mask in which bit N - 1 is set if signal N has a handler.
  const maskHex = /^SigCgt:\s*([0-9a-f]+)$/m.exec(status)?.[1] ?? '0';
  const mask = BigInt(`0x${maskHex}`);
  const caught = STOP_SIGNALS.filter((signal) => {
    const bit = 1n << BigInt(constants.signals[signal] - 1);
    return (mask & bit) !== 0n;
  });
  return caught.length === 1 && STOP_SIGNALS.every((signal) => process.listenerCount(signal) === 0);
}

/** Replaces the handlers of these signals with one that does nothing. */
export function ignoreSignals(signals: readonly NodeJS.Signals[]): void {
  for (const signal of signals) process.removeAllListeners(signal).on(signal, () => undefined);
}

/** From now on a stop signal kills the process, even if the event loop is blocked. */
export function releaseStopSignals(): void {
  for (const signal of STOP_SIGNALS) process.removeAllListeners(signal);
}
