/**
 * The abort signal of a lease or lock. A process that was paused runs its own code before its overdue timers, so
 * reading the signal checks the clock first.
 */
import type { KvorumError } from '@kvorum/common';
import type { KeptLease } from '../../core/index.ts';
import { clientClosed } from '../../core/steps/errors.ts';
import { withoutListenerLimit } from '../../calls/boundary/bridge.ts';
import type { Calls } from '../../calls/boundary/calls.ts';
import { outsideAttempts } from '../../calls/boundary/enclosing-attempts.ts';

/**
 * `reasonFor` turns the end of the lease into the signal's reason. If it returns undefined, the signal never aborts.
 * The signal also aborts when the client begins to close, while the lease is still renewed.
 */
export function lossSignal(
  calls: Calls,
  lease: KeptLease,
  reasonFor: (end: KvorumError) => KvorumError | undefined,
): AbortSignal {
  const controller = new AbortController();
  const signal = withoutListenerLimit(controller.signal);
  const onEnd = (end: KvorumError): void => {
    const reason = reasonFor(end);
    if (reason !== undefined) outsideAttempts(() => controller.abort(reason));
  };
  const { endReason } = lease;
  if (endReason !== undefined) onEnd(endReason);
  else if (calls.isDraining) onEnd(clientClosed());
  else {
    lease.onEnd(onEnd);
    lease.onEnd(calls.onDrain(() => onEnd(lease.endReason ?? clientClosed())));
  }
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    const get = (): unknown => {
      void lease.isHeld;
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get, configurable: true });
  }
  return signal;
}
