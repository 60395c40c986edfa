/**
 * Runs one stroke after another against the leader of the only partition, under heavy load. A stroke is a short
 * scripted sequence of faults. The scenarios `aimed` and `power` use this.
 */
import type { Run } from '../run/run.ts';
import type { WorkloadOptions } from '../workload/workload.ts';
import type { ProcessId } from '../world/network.ts';

export const GROUP = 1;

/** Inflicts faults, and lets them work for a while. */
export type Stroke = (run: Run, leader: ProcessId) => void;

export interface Strokes {
  readonly load: Partial<WorkloadOptions>;
  /** The pause before each stroke, in milliseconds. */
  readonly quietMs: readonly [number, number];
  readonly strokes: readonly Stroke[];
  /** The minimum of answered operations, as a fraction of those that the workload could complete. Default: 0.29. */
  readonly okShareMin?: number;
  /** The minimum of answered operations, as a fraction of those that were started. */
  readonly okRateMin: number;
}

export function strikeAgainAndAgain(run: Run, { load, quietMs, strokes, okShareMin = 0.29, okRateMin }: Strokes): void {
  const { world, random } = run;
  run.form();
  const timeoutMs = random.pick([300, 1000, 3000]);
  run.startLoad({ keys: 4, counters: 1, ...load, timeoutMs });
  const endMs = world.nowMs + run.durationMs;
  while (world.nowMs < endMs) {
    world.runFor(random.int(...quietMs));
    random.pick(strokes)(run, run.leaderOf(GROUP));
    // The next stroke starts with a healthy cluster.
    run.nemesis.heal();
  }
  run.heal();
  run.finish({ okShareMin, okRateMin });
}

/** Crashes a follower, and runs until the leader has compacted entries that the follower needs, or for `withinMs`. */
export function leaveBehind(
  { nemesis, world, random }: Run,
  leader: ProcessId,
  withinMs: number,
): { readonly away: ProcessId; readonly needsSnapshot: boolean } {
  const away = random.pick(world.processes.filter((process) => process !== leader));
  nemesis.crash(away);
  const length = world.node(leader)?.group(GROUP)?.log?.logLength ?? 0;
  const trimmed = (): boolean => (world.node(leader)?.group(GROUP)?.log?.compactedIndex ?? 0) > length;
  return { away, needsSnapshot: world.runUntil(trimmed, withinMs) };
}
