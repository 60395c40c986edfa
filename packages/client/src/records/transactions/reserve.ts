/** Waits for a transaction's reservation. Stateless. */
import type { Reservation } from '../../core/procedures/reservation.ts';
import type { Action } from '../../core/steps/steps.ts';
import { run } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';

/** Acquires the reservation. Never rejects: the attempt that follows reports a cancellation or a missed deadline. */
export function reserve(
  { clock }: ClientContext,
  reservation: Reservation,
  timeoutMs: number,
  onAnswer: () => void,
  signal?: AbortSignal,
): Promise<void> {
  const acquire: Action<void> = (leftMs, done) =>
    run(reservation.acquire(onAnswer), () => clock.monotonicMs(), leftMs, done);
  return toPromise(acquire, signal, undefined, timeoutMs).catch(() => undefined);
}
