/**
 * Runs a task that has thousands of commands in flight under one signal; a listener for each command would take quadratic time.
 *
 * Invariant: once the task has ended or the signal is aborted, every command is settled and no further one is sent.
 */
import { KvorumError } from '@kvorum/common';
import type { Call, ClientCore } from '../core/index.ts';
import type { Execute } from './restore-markers.ts';
import { unexpected } from './results.ts';

export async function withCommands<T>(
  core: Pick<ClientCore, 'submit' | 'cancel'>,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  task: (execute: Execute) => Promise<T>,
): Promise<T> {
  const inFlight = new Set<Call>();
  let isOver = signal?.aborted === true;
  const end = (): void => {
    isOver = true;
    for (const call of inFlight) core.cancel(call);
  };
  const cancelled = (): KvorumError =>
    new KvorumError('cancelled', 'the operation was cancelled', { cause: signal?.reason });
  const execute: Execute = (command, group) =>
    new Promise((resolve, reject) => {
      if (isOver) return reject(cancelled());
      // The core may answer before it returns.
      let call = undefined as Call | undefined;
      call = core.submit(
        command,
        timeoutMs,
        (outcome) => {
          if (call !== undefined) inFlight.delete(call);
          if (outcome instanceof KvorumError) reject(outcome.code === 'cancelled' ? cancelled() : outcome);
          else if (outcome.type === 'result') resolve(outcome.result);
          else reject(unexpected(outcome));
        },
        undefined,
        group,
      );
      call.stallMsMax = timeoutMs;
      inFlight.add(call);
    });
  signal?.addEventListener('abort', end);
  try {
    return await task(execute);
  } finally {
    signal?.removeEventListener('abort', end);
    end();
  }
}
