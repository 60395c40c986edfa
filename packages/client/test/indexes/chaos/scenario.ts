/**
 * Programs that share a bucket with indexes on three simulated nodes, under the nemesis. docs/testing/simulation.md
 * describes it. A run has one round for each load.
 */
import { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import { Agreement } from '../../../../../simulations/src/run/agreement.ts';
import { Run } from '../../../../../simulations/src/run/run.ts';
import { processName } from '../../../../../simulations/src/world/process-name.ts';
import type { Load } from './loads.ts';
import { loads } from './loads.ts';
import { Round } from './round.ts';
import { Shadow } from './shadow.ts';

export interface ChaosResult {
  /** The violations, the faults and the command that replays the run. Undefined if the run passed. */
  readonly failure: string | undefined;
  readonly traceHash: string;
}

const COMPLAINTS_SHOWN = 3;

/** One partition and three take turns, from seed to seed and from load to load. */
export async function runIndexChaos(load: Load, seed: number): Promise<ChaosResult> {
  const shape = { nodes: 3, partitions: (seed + loads.indexOf(load)) % 2 === 0 ? 1 : 3 };
  const run = new Run(
    { ...shape, name: 'indexes', summary: '', seconds: 0, run: () => undefined },
    { seed, seconds: 0 },
  );
  const { world } = run;
  const shadow = new Shadow(world);
  const agreement = new Agreement(world, run.roster);
  run.form();
  const time = new VirtualTime(world, world.random.stream('programs'));
  const complaints = await new Round(run, time, shadow, load)
    .play()
    .catch((error: Error) => [`threw ${error.stack}`])
    // All clients of a process share the time slices, so a slice that never ended would stall the next run.
    .finally(() => time.pass(1))
    .finally(() => time.stop());
  complaints.push(...agreement.complaints);
  const failure = complaints.length === 0 ? undefined : describeFailure(run, load, complaints);
  return { failure, traceHash: world.trace.hash };
}

function describeFailure({ options: { seed }, nemesis }: Run, load: Load, complaints: readonly string[]): string {
  const faults = nemesis.deeds.map(
    ({ atMs, kind, processes, text }) => `fault at ${atMs} ms: ${kind}, ${processes.map(processName).join()}: ${text}`,
  );
  const replay = `replay with: SEEDS=${seed} npx vitest run index-chaos.release -t ${load.name}`;
  return [`seed ${seed}, ${complaints.slice(0, COMPLAINTS_SHOWN).join('\n')}`, ...faults, replay].join('\n');
}
