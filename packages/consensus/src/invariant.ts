/**
 * Assertions, and the switch for _strict mode_. The simulator and Kvorum's own tests run in strict mode, in which every
 * check runs and every violation throws. Production, and the tests of users, never do.
 */

/** An invariant of the protocol does not hold: a bug or corrupt memory. The process must stop before it does harm. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/** Tests define this global before they load Kvorum, which also reaches the copy of this module in a bundle. */
// eslint-disable-next-line no-restricted-globals -- This reads neither time nor I/O, and changes no result.
let strict = Symbol.for('kvorum.strict-mode') in globalThis;

export function isStrictMode(): boolean {
  return strict;
}

/** Calls `run`, which must be synchronous, with strict mode on or off. */
export function withStrictMode<T>(isOn: boolean, run: () => T): T {
  const before = strict;
  strict = isOn;
  try {
    return run();
  } finally {
    strict = before;
  }
}

export function invariant(holds: boolean, message: string): asserts holds {
  if (!holds) throw new InvariantViolation(message);
}

/** Like `invariant`, but only in strict mode. */
export function strictInvariant(holds: boolean, message: string): void {
  if (strict) invariant(holds, message);
}
