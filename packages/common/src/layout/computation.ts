/**
 * A long computation that can be interrupted. It yields the work that it has done since the last yield, in arcs or
 * candidates visited.
 *
 * @internal
 */
export type Computation<Result> = Generator<number, Result, void>;

/** Runs a computation to its end, without pausing. */
export function complete<Result>(computation: Computation<Result>): Result {
  for (;;) {
    const step = computation.next();
    if (step.done === true) return step.value;
  }
}
