/**
 * Clients of the library on three simulated nodes, while two splits meet faults. The variable SEEDS chooses other
 * seeds, such as `17` or `100-200`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import { sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { expect, it } from 'vitest';
import { parseRanges } from '../../../../simulations/src/cli/number-ranges.ts';
import { Run } from '../../../../simulations/src/run/run.ts';
import { isSettled } from '../../../../simulations/src/scenarios/changes.ts';
import type { Strike } from '../../../../simulations/src/scenarios/chaos.ts';
import { inflict } from '../../../../simulations/src/scenarios/chaos.ts';
import { hasReached, STEPS } from '../../../../simulations/src/scenarios/splits.ts';
import type { KvorumError } from '../../src/index.ts';
import { Program } from '../indexes/chaos/programs.ts';
import { loads } from './loads.ts';

const STRIKES: readonly Strike[] = ['crash', 'crash', 'crash-all', 'isolate', 'cut', 'client-pause', 'client-cut'];
const STEP_MS_MAX = 10_000;

const seeds = parseRanges(process.env['SEEDS'] ?? '') ?? sampleOf(seedsUpTo(8), 8);

it.each(seeds)('scans, counts, histories, deletes, backups, look-ups and updates are exact, seed %i', async (seed) => {
  const shape = { nodes: 3, partitions: seed % 3 === 0 ? 2 : 1 };
  const run = new Run(
    { ...shape, name: 'splits', summary: '', seconds: 0, run: () => undefined },
    { seed, seconds: 0 },
  );
  const { world, random } = run;
  run.form();
  const time = new VirtualTime(world, world.random.stream('programs'));
  const programs = loads.map(() => new Program(world, time, 'covering', 'users'));
  let isEnding = false;
  /** When the latest fault ended. */
  let healedMs = 0;

  async function repeat(program: Program, step: () => Promise<void>): Promise<void> {
    while (!isEnding) {
      const beganMs = world.nowMs;
      // A fault may end a snapshot, but a split must not.
      await step().catch((error: KvorumError) => {
        if (error.code !== 'snapshot-expired' || beganMs > healedMs) throw error;
      });
      await sleep(random.int(1, 150));
    }
    await step();
  }

  async function strike(): Promise<void> {
    const processes = programs.map(({ process }) => process);
    healedMs = Infinity;
    inflict(run, random.pick(STRIKES), 0, 0, { processes, crash: () => undefined });
    await time.pass(random.int(300, 900));
    run.nemesis.heal();
    healedMs = world.nowMs;
  }

  try {
    const prepared = programs.map((program, place) =>
      program.run(() => loads[place]!(program, world.random.stream(`load ${place}`))),
    );
    const steps = await time.until(Promise.all(prepared));
    const loops = Promise.allSettled(programs.map((program, at) => program.run(() => repeat(program, steps[at]!))));
    for (const factor of random.shuffle([2, random.pick([2, 3])])) await splitAmid(strike, run, time, factor);
    isEnding = true;
    for (const loop of await time.until(loops)) if (loop.status === 'rejected') throw loop.reason;
    await time.until(Promise.all(programs.map(({ client }) => client.close())));
  } finally {
    // All clients of a process share the time slices, so a slice that never ended would stall the next run.
    await time.pass(1).finally(() => time.stop());
  }
});

/** Multiplies the partitions, and calls `strike` at some step of that split. */
async function splitAmid(strike: () => Promise<void>, run: Run, time: VirtualTime, factor: number): Promise<void> {
  const { world, random, roster } = run;
  const passUntil = async (what: string, holds: () => boolean): Promise<void> => {
    for (const endMs = world.nowMs + STEP_MS_MAX; !holds() && world.nowMs < endMs;) await time.pass(5);
    expect(holds(), `no progress towards ${what}`).toBe(true);
  };
  await time.pass(random.int(100, 500));
  const count = factor * world.partitions;
  run.operator.request({ type: 'partitions', count });
  const step = random.pick(STEPS);
  await passUntil(`the split's ${step}`, () => hasReached(run, step, count));
  await strike();
  await passUntil('the end of the split', () => world.partitions === count && isSettled(roster.layout));
  await passUntil('healthy nodes', () => run.allHealthy());
}
