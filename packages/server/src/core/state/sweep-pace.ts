/**
 * Paces the sweeps of purges and discards by log time. With twelve partitions or more, a group earns one step per
 * `STEP_MS`. With fewer, it earns its share of steps in that time. An entry takes all that were earned, up to that
 * share, so the steps stay small where entries follow each other quickly, and a slow link does not lower the rate.
 *
 * On a slow machine, the time of one entry's steps would earn the next entry even more, until every write waited for a
 * full share. A leader therefore limits each entry by the time in which it was not working on the earlier ones.
 *
 * State: the interval that followed from the last entry. It only tells a leader when to tick.
 */
import type { EntryHeader } from './batch.ts';
import { shareIn } from './batch.ts';
import type { ApplyContext } from './state-machine.ts';

const STEP_MS = 25;
/** The weight of a leader's free time. Requests need short entries. Without any, long entries lose less time. */
const FREE_TIME_FACTOR = { withRequests: 1 / 4, whileIdle: 4 };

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
    this.#intervalMs = intervalMsIn(context.header);
    const steps = stepsDue(lastLogMs, context);
    if (steps === 0) return;
    const { workBytes } = context;
    sweep(steps);
    context.workBytes = workBytes + Math.ceil((context.workBytes - workBytes) / steps);
  }
}

/** The steps that a sweep has earned since its last one: 0, or any number from 1 on, which need not be whole. */
export function stepsDue(lastLogMs: number, { logMs, header }: ApplyContext): number {
  const steps = shareIn(header, Math.min(logMs - lastLogMs, STEP_MS, header?.sweepMsMax ?? Infinity)) / STEP_MS;
  return steps < 1 ? 0 : steps;
}

/** Adds the limit to the header of a sweeping group's entry. `freeMs` is the leader's free time since the last one. */
export function withSweepLimit(header: EntryHeader, freeMs: number, isIdle: boolean): EntryHeader {
  const factor = isIdle ? FREE_TIME_FACTOR.whileIdle : FREE_TIME_FACTOR.withRequests;
  const sweepMsMax = intervalMsIn(header) + Math.floor(factor * freeMs);
  return sweepMsMax < STEP_MS ? { ...header, sweepMsMax } : header;
}

/** The time in which a group earns one step. */
function intervalMsIn(header: EntryHeader | undefined): number {
  return Math.ceil((STEP_MS * STEP_MS) / shareIn(header, STEP_MS));
}
