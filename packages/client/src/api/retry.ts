/**
 * The retry policy for reading a whole group, shared by backup and verify. It outlasts an election and the restart of a node.
 */
import { KvorumError } from '@kvorum/common';
import { delay } from '../adapters/system-clock.ts';
import type { ExportSettings } from './export-group.ts';

/** Runs `attempt` until it succeeds, or until {@link pauseBeforeRetry} rejects. */
export async function withRetries<Result>(settings: ExportSettings, attempt: () => Promise<Result>): Promise<Result> {
  for (let count = 1; ; count += 1) {
    try {
      return await attempt();
    } catch (error) {
      await pauseBeforeRetry(error, count, settings);
    }
  }
}

/** Resolves when the next attempt is due. Rejects with `error` if it is permanent or `attempt`, counted from 1, was the last. */
export async function pauseBeforeRetry(
  error: unknown,
  attempt: number,
  { timings, signal }: ExportSettings,
): Promise<void> {
  const isTransient = error instanceof KvorumError && error.retryable && error.code !== 'cancelled';
  if (!isTransient || attempt >= timings.backupAttemptsMax) throw error;
  const pauseMs = Math.min(timings.backupPauseMsMax, timings.backupPauseMsMin * 2 ** attempt);
  await delay(pauseMs, signal);
  if (signal?.aborted) throw new KvorumError('cancelled', 'the operation was cancelled', { cause: signal.reason });
}
