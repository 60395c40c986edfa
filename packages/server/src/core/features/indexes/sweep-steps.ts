/**
 * The waits of a sweep. A sweep is a generator that yields each wait, so that its code reads in the order of its
 * effects. Its driver resumes it with the result, or abandons it if the wait has failed. Stateless.
 */
import type { GroupReply, GroupRequest, TransactionOperation } from '@kvorum/common';
import { TRANSACTION_BYTES_MAX } from '@kvorum/common';
import type { Plan, Steps, TransactionOutcome } from '@kvorum/common/internal';
import { batchesOfPlans, failedPlans, joinPlans } from '@kvorum/common/internal';

/** Leaves room for what two-phase commit adds to each step. */
const BATCH_BYTES_MAX = TRANSACTION_BYTES_MAX / 2;

export type Wait =
  | { readonly type: 'read'; readonly read: () => object }
  | { readonly type: 'ask'; readonly requests: readonly GroupRequest[] }
  | { readonly type: 'transact'; readonly steps: Steps };

export type Sweeping<Result = void> = Generator<Wait, Result, unknown>;

/** Reads the group's own tables in a turn of its own. A read that meets a cold block is run again. */
export function* readTables<Result extends object>(read: () => Result): Sweeping<Result> {
  return (yield { type: 'read', read }) as Result;
}

/** Sends the requests at once, and returns their replies in order. It fails if any request is refused. */
export function* ask(requests: readonly GroupRequest[]): Sweeping<readonly GroupReply[]> {
  return requests.length === 0 ? [] : ((yield { type: 'ask', requests }) as GroupReply[]);
}

/**
 * Commits the cleanups whose checks hold, in few transactions across any groups. The first operation of each must lie
 * in the sweeping group. It fails unless each transaction is committed or rejected.
 */
export function* commitCleanups(cleanups: readonly Plan[]): Sweeping {
  for (let batch of batchesOfPlans(cleanups, BATCH_BYTES_MAX))
    while (batch.length > 0) {
      const { checks, operations } = joinPlans(batch);
      const steps = { key: (operations[0] as TransactionOperation).key, checks, operations };
      const outcome = (yield { type: 'transact', steps }) as Exclude<TransactionOutcome, { type: 'failed' }>;
      if (outcome.type === 'committed') break;
      const failed = failedPlans(batch, outcome.failed);
      batch = batch.filter((cleanup) => !failed.has(cleanup));
    }
}
