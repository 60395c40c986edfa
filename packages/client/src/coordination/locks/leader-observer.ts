/**
 * The iterator of `election.observe`. It starts to follow the lock with the first `next`.
 *
 * State: the latest leader that was not yielded yet, the calls of `next` that wait, and the end. Invariants: at most
 * one leader is buffered; consecutive results differ; `return` takes effect at once, also while a `next` waits.
 */
import type { KvorumError } from '@kvorum/common';
import type { Holder, Stop } from '../../core/index.ts';
import { cancelled, onAbort } from '../../calls/boundary/bridge.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import type { LockHolder } from './locks.ts';
import type { LeaseContext } from '../leases/lease-context.ts';

export function holderOf({ token, value }: Holder): LockHolder {
  return { token, value: new Uint8Array(value), text: textDecoder.decode(value) };
}

export function observeLeader(
  { engine, scope }: LeaseContext,
  name: Uint8Array,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<LockHolder | undefined> {
  const waiting: (() => void)[] = [];
  let latest: { readonly holder: Holder | undefined } | undefined;
  let yieldedToken: number | undefined;
  let stop: Stop | undefined;
  const cleanups: (() => void)[] = [];
  let isOver = false;
  let failure: KvorumError | undefined;

  const wake = (): void => waiting.splice(0).forEach((resume) => resume());
  const onHolder = (holder: Holder | undefined): void => {
    latest = (holder?.token ?? 0) === yieldedToken ? undefined : { holder };
    wake();
  };
  const onEnd = (error: KvorumError): void => {
    isOver = true;
    if (error.code !== 'cancelled' && error.code !== 'closed') failure = error;
    for (const cleanup of cleanups) cleanup();
    wake();
  };
  const cancel = (): void => {
    isOver = true;
    stop?.(cancelled(signal, 'the observation'));
  };
  const start = (): void => {
    cleanups.push(onAbort(signal, cancel));
    if (isOver) return;
    cleanups.push(scope.shutdown.onClose(cancel));
    stop = engine.observe(name, onHolder, onEnd);
  };

  const iterator: AsyncIterableIterator<LockHolder | undefined> = {
    async next() {
      if (stop === undefined && !isOver) start();
      do {
        if (latest === undefined && !isOver) await new Promise<void>((resume) => waiting.push(resume));
        await timeSlice();
      } while (latest === undefined && !isOver);
      if (isOver || latest === undefined) {
        const error = failure;
        failure = undefined;
        if (error !== undefined) throw error;
        return { done: true, value: undefined };
      }
      const { holder } = latest;
      latest = undefined;
      yieldedToken = holder?.token ?? 0;
      return { done: false, value: holder && holderOf(holder) };
    },
    return() {
      cancel();
      return Promise.resolve({ done: true, value: undefined });
    },
    [Symbol.asyncIterator]: () => iterator,
  };
  return iterator;
}
