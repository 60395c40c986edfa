/** The assertions of the protocols. A violation throws, so that the process stops before it does harm. */
import { InvariantViolation, isStrictMode } from '@kvorum/common/internal';

export { InvariantViolation };

export function invariant(holds: boolean, message: string): asserts holds {
  if (!holds) throw new InvariantViolation(message);
}

/** Like `invariant`, but only in strict mode. */
export function strictInvariant(holds: boolean, message: string): void {
  if (isStrictMode()) invariant(holds, message);
}
