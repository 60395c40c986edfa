/**
 * Paces the sweeps of purges and discards by log time. With twelve partitions or more, a group earns one step per
 * `STEP_MS`. With fewer, it earns its share of steps in that time. An entry takes all that were earned, up to that
 * share, so the steps stay small where entries follow each other quickly, and a slow link does not lower the rate.
 *
 * State: the interval that followed from the last entry. It only tells a leader when to tick.
 */
import { shareIn } from './entry-shares.ts';
import type { ApplyContext } from './state-machine.ts';

const STEP_MS = 25;

export class SweepPace {
  #intervalMs = STEP_MS;

  /** The time until the group needs an entry for a step. The last entry was `elapsedMs` ago. */
  tickInMs(elapsedMs: number): number {
    return this.#intervalMs - elapsedMs;
  }

  /**
   * Calls `sweep` with the steps that are due. The entry counts the work of only one, because more would make it
   * refuse its commands.
   */
  advance(lastLogMs: number, context: ApplyContext, sweep: (steps: number) => void): void {
    this.#intervalMs = Math.ceil((STEP_MS * STEP_MS) / shareIn(context.header, STEP_MS));
    const steps = stepsDue(lastLogMs, context);
    if (steps === 0) return;
    const { workBytes } = context;
    sweep(steps);
    context.workBytes = workBytes + Math.ceil((context.workBytes - workBytes) / steps);
  }
}

/** The steps that a sweep has earned since its last one: 0, or any number from 1 on, which need not be whole. */
export function stepsDue(lastLogMs: number, { logMs, header }: ApplyContext): number {
  const steps = shareIn(header, Math.min(logMs - lastLogMs, STEP_MS)) / STEP_MS;
  return steps < 1 ? 0 : steps;
}
