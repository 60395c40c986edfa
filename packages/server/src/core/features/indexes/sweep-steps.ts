/**
 * The waits of a sweep. A sweep is a generator that yields each wait, so that its code reads in the order of its
 * effects. Its driver resumes it with the result, or abandons it if the wait has failed. Stateless.
 */
import type { GroupReply, GroupRequest } from '@kvorum/common';
import type { Steps, TransactionOutcome } from '@kvorum/common/internal';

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

/** Runs a transaction across any groups. It fails unless the transaction is committed or rejected. */
export function* transact(steps: Steps): Sweeping<Exclude<TransactionOutcome, { type: 'failed' }>> {
  return (yield { type: 'transact', steps }) as Exclude<TransactionOutcome, { type: 'failed' }>;
}
