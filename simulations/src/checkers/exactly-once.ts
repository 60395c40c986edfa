/**
 * Exactly-once execution, checked by counting. Clients increment a counter with a read and a cas. The final value must
 * include each acknowledged increment once, and each increment of unknown outcome at most once: acknowledged <= final
 * <= acknowledged + indeterminate. A lower value means a lost write. A higher value means that a write was applied
 * twice, or after its client was told of a failure or a mismatch.
 *
 * The count misses some duplicates: a cas that is repeated at once finds its own value, and does nothing. The
 * linearizability checker finds the other signs of a duplicate (one value read at two versions, or an old value that
 * overwrites a newer one), and also a failed write that is read.
 *
 * Counting needs no search, so it also covers runs that are far too long for the stronger linearizability check.
 * Jepsen's counter and set workloads use the same idea.
 */

import type { Call } from '@kvorum/linearizability';

/** The increments of one client on one counter. */
export interface IncrementCount {
  readonly client: number;
  readonly acknowledged: number;
  readonly indeterminate: number;
}

export interface CounterOutcome {
  readonly key: string;
  readonly increments: readonly IncrementCount[];
  /** The counter's value after all calls had ended. 0 for an absent key. */
  readonly final: number;
}

/** Counts the increments among the cas calls on a key: mismatches and failed calls did not increment. */
export function countIncrements(calls: readonly Call[], key: string): IncrementCount[] {
  const counts = new Map<number, { client: number; acknowledged: number; indeterminate: number }>();
  for (const call of calls) {
    if (call.key !== key || (call.kind !== 'cas' && call.kind !== 'casVersion') || call.result === 'failed') continue;
    const count = counts.get(call.client) ?? { client: call.client, acknowledged: 0, indeterminate: 0 };
    if (call.result === 'unknown') count.indeterminate++;
    else if (call.result.applied) count.acknowledged++;
    counts.set(call.client, count);
  }
  return [...counts.values()];
}

/** Checks that every acknowledged increment counts exactly once, and every indeterminate one at most once. */
export function exactlyOnceComplaints({ key, increments, final }: CounterOutcome): string[] {
  const counter = `counter ${JSON.stringify(key)}`;
  if (!Number.isSafeInteger(final) || final < 0) return [`${counter} ends as ${final}, which is not a count`];
  const acknowledged = increments.reduce((sum, count) => sum + count.acknowledged, 0);
  const indeterminate = increments.reduce((sum, count) => sum + count.indeterminate, 0);
  const figures = `${acknowledged} increments acknowledged, ${indeterminate} of unknown outcome`;
  if (final < acknowledged) {
    return [`${counter} lost ${acknowledged - final} acknowledged increments: ends at ${final} after ${figures}`];
  }
  const most = acknowledged + indeterminate;
  if (final > most)
    return [`${counter} was incremented ${final - most} times too often: ends at ${final} after ${figures}`];
  return [];
}
