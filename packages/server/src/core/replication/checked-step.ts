/** Steps a replicated log, and checks what the applied state relies on, whatever the protocol. Stateless. */
import type { Effects, Input, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { InvariantViolation } from '@kvorum/consensus';
import type { GroupState } from '../state/group-state.ts';

export function checkedStep<T extends LogTypes>(
  log: ReplicatedLog<T>,
  inputs: readonly Input<T>[],
  { invariants, durableIndex }: Pick<GroupState, 'invariants' | 'durableIndex'>,
): Effects<T> {
  const decidedBefore = log.decidedIndex;
  let effects;
  try {
    effects = log.step(inputs);
  } catch (error) {
    // The protocol does not know its group.
    throw error instanceof InvariantViolation ? invariants.violation(error.message, { cause: error }) : error;
  }
  const { decidedIndex } = log;
  invariants.check(decidedIndex >= decidedBefore, 'the decided index only grows');
  invariants.check(log.applicableIndex <= decidedIndex, 'only decided entries are applicable');
  invariants.check(log.compactedIndex <= durableIndex, 'an entry is dropped only after its effects are durable');
  return effects;
}
