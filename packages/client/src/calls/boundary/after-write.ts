/** Keeps the outcome of a call true when it has several writes, or further steps after its write. Stateless. */
import { KvorumError } from '@kvorum/common';

/** Runs the steps that follow a write. Their errors get the outcome `unknown`, and end with `progress`. */
export async function afterWrite<Result>(progress: string, steps: () => Promise<Result>): Promise<Result> {
  try {
    return await steps();
  } catch (cause) {
    if (!(cause instanceof KvorumError)) throw cause;
    throw new KvorumError(cause.code, `${cause.message}; ${progress}`, { cause, outcome: 'unknown' });
  }
}

/**
 * Waits for concurrent writes, one to each of the `targets`, such as "partitions". An error has the outcome
 * `not-applied` only if all of them have.
 */
export async function allWrites<Result>(targets: string, writes: readonly Promise<Result>[]): Promise<Result[]> {
  const settled = await Promise.allSettled(writes);
  if (settled.every(isNotApplied)) return Promise.all(writes);
  const answered = settled.filter(({ status }) => status === 'fulfilled').length;
  const progress = `only ${answered} of ${writes.length} ${targets} have answered, so repeat the call`;
  return afterWrite(progress, () => Promise.all(writes));
}

function isNotApplied(write: PromiseSettledResult<unknown>): boolean {
  return write.status === 'rejected' && write.reason instanceof KvorumError && write.reason.outcome === 'not-applied';
}
