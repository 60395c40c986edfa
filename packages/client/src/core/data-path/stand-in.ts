/**
 * The command that takes the sequence number of a write that a quota has refused. It writes nothing, and settles two
 * questions. Stateless.
 *
 * 1. An earlier attempt may still be in flight, and find room later. The group executes only the first of the two, and
 *    answers with its result.
 * 2. A write whose condition fails needs no room. The leader knows that in advance only of a version above 0, so the
 *    stand-in has the checks.
 */
import type { CommandResult, TransactionCheck } from '@kvorum/common';
import type { Operation } from '../state/task.ts';

/** Returns the stand-in for a refused write; undefined if the refusal is final without one. */
export function standInFor(write: Operation, maybeApplied: boolean): Operation | undefined {
  const checks = checksOf(write);
  if (checks.some((check) => check.type !== 'version' || check.version === 0))
    return { type: write.type === 'distributed' ? write.type : 'atomic', key: write.key, checks, operations: [] };
  if (!maybeApplied) return undefined;
  // The key of a large transaction need not be in its home group.
  if (write.type === 'end-parts') return { ...write, count: 0 };
  return { type: 'atomic', key: write.key, checks: [], operations: [] };
}

/** Converts the answer to a stand-in into the result of its write. Returns undefined if the refusal holds. */
export function resultFor(write: Operation, answer: CommandResult): CommandResult | undefined {
  if (write.type === 'end-parts') return answer.type === 'committed' ? answer : undefined;
  if (answer.type === 'committed' && answer.results.length === 0) return undefined;
  const failed = answer.type === 'rejected' && 'next' in write ? answer.failed[0] : undefined;
  return failed === undefined ? answer : { type: 'mismatch', version: failed.version, value: failed.value };
}

/**
 * Returns a write's conditions as checks. A write with an idempotency key counts as having none, because a stand-in
 * cannot store its result under that key.
 */
export function checksOf(write: Operation): readonly TransactionCheck[] {
  const { key } = write;
  if (write.type === 'atomic' || write.type === 'distributed') return write.checks;
  if (write.type === 'cas-version') return [{ type: 'version', key, version: write.expectedVersion }];
  if (write.type !== 'cas') return [];
  const value = write.expected;
  return [value === undefined ? { type: 'version', key, version: 0 } : { type: 'value', key, value }];
}
