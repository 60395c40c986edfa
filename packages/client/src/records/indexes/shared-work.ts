/** Lets a call wait for work that other calls share, and that it therefore must not cancel. Stateless. */
import type { KvorumError } from '@kvorum/common';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';

/** Waits until the caller's own deadline or cancellation. Without `timeoutMs`, there is no deadline. */
export async function awaitShared<Result>(
  { clock }: ClientContext,
  work: Promise<Result>,
  { signal, timeoutMs = Infinity }: CallOptions,
  timedOut: () => KvorumError,
): Promise<Result> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const settled = Promise.allSettled([work]);
  const end = waiting<void>((finish) => {
    void settled.then(() => finish());
    const leftMs = (): number => deadlineMs - clock.monotonicMs();
    return [setDeadline(clock, leftMs, () => finish(timedOut()))];
  });
  await toPromise(end, signal);
  return work;
}
