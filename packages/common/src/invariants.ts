/**
 * Checks of invariants, and the switch for _strict mode_. The simulator and Kvorum's own tests run in strict mode, in
 * which every check runs and every violation throws. Production, and the tests of users, never do.
 *
 * A check changes nothing, and reads only memory. An invariant's name is a constant, so a check that passes allocates
 * nothing, and a report holds no user data. A check that allocates or loops runs only in strict mode.
 *
 * State, for the whole process: the mode, the reporter, and the invariants that were reported.
 */

/** An invariant does not hold: a bug or corrupt memory. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/** Hears of every violation outside strict mode. `isFirst` is true once for each invariant. */
export type ViolationReporter = (invariant: string, isFirst: boolean) => void;

/** Hears of every violation that `checkInvariant` throws, because the checked code may catch the error. */
type Witness = (violation: InvariantViolation) => void;

/** Tests define this global before they load Kvorum, which also reaches the copy of this module in a bundle. */
// eslint-disable-next-line no-restricted-globals -- This reads neither time nor I/O, and changes no result.
let witness = Reflect.get(globalThis, Symbol.for('kvorum.strict-mode')) as Witness | undefined;
let reporter: ViolationReporter | undefined;
const reported = new Set<string>();

export function isStrictMode(): boolean {
  return witness !== undefined;
}

/** Calls `run`, which must be synchronous, with strict mode on or off. Throws a violation even if `run` caught it. */
export function withStrictMode<T>(isOn: boolean, run: () => T): T {
  const before = witness;
  const violations: InvariantViolation[] = [];
  witness = isOn ? (violation) => violations.push(violation) : undefined;
  try {
    const result = run();
    if (violations[0] !== undefined) throw violations[0];
    return result;
  } finally {
    witness = before;
  }
}

/** The first reporter of a process stays, so the clients inside a server leave the reports to that server. */
export function reportViolationsTo(candidate: ViolationReporter): void {
  reporter ??= candidate;
}

/** The assertion of the protocols. A violation throws, so that the process stops before it does harm. */
export function invariant(holds: boolean, message: string): asserts holds {
  if (!holds) throw new InvariantViolation(message);
}

/** Like `invariant`, but only in strict mode. */
export function strictInvariant(holds: boolean, message: string): void {
  if (isStrictMode()) invariant(holds, message);
}

/** Throws in strict mode. Otherwise reports the violation and returns, because a throw could crash an application. */
export function checkInvariant(holds: boolean, invariant: string): void {
  if (!holds) onViolation(invariant);
}

function onViolation(invariant: string): void {
  if (witness !== undefined) {
    const violation = new InvariantViolation(invariant);
    witness(violation);
    throw violation;
  }
  const isFirst = !reported.has(invariant);
  reported.add(invariant);
  reporter?.(invariant, isFirst);
}
