/**
 * Joins _plans_, which are small transactions that do not depend on each other, into a few large ones. If such a
 * transaction is rejected, its sender drops the plans whose checks have failed, and sends the others again. Stateless.
 */
import { TRANSACTION_OPERATIONS_MAX } from '../settings/limits.ts';
import type { FailedCheck, Steps } from './transactions.ts';
import { stepBytes } from './transactions.ts';

/** @internal */
export type Plan = Omit<Steps, 'key'>;

/** Cuts the plans into batches that each fit one transaction. A plan that exceeds a limit is alone. @internal */
export function batchesOfPlans<Each extends Plan>(plans: readonly Each[], bytesMax = Infinity): Each[][] {
  const batches: Each[][] = [];
  let size = { operations: Infinity, bytes: 0 };
  for (const plan of plans) {
    const operations = plan.operations.length;
    const bytes = [...plan.checks, ...plan.operations].reduce((sum, step) => sum + stepBytes(step), 0);
    size = { operations: size.operations + operations, bytes: size.bytes + bytes };
    if (size.operations > TRANSACTION_OPERATIONS_MAX || size.bytes > bytesMax) {
      batches.push([]);
      size = { operations, bytes };
    }
    batches.at(-1)?.push(plan);
  }
  return batches;
}

/** @internal */
export function joinPlans(plans: readonly Plan[]): Plan {
  return { checks: plans.flatMap(({ checks }) => checks), operations: plans.flatMap(({ operations }) => operations) };
}

/** The plans to which the failed checks of `joinPlans(plans)` belong. @internal */
export function failedPlans<Each extends Plan>(plans: readonly Each[], failed: readonly FailedCheck[]): Set<Each> {
  const owners = plans.flatMap((plan) => plan.checks.map(() => plan));
  return new Set(failed.map(({ index }) => owners[index] as Each));
}
