/** Healing ends every fault, and omitting a fault does not change a run's other random choices. */
import { describe, expect, it } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import { Nemesis } from '../src/faults/nemesis.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';
import { World } from '../src/world/world.ts';

describe('healing', () => {
  it.each([
    ['a restart storm', (nemesis: Nemesis) => nemesis.storm(0, [300, 300, 300, 300])],
    ['a pause', (nemesis: Nemesis) => nemesis.pause(0, 700)],
    ['a crash of all nodes', (nemesis: Nemesis) => nemesis.crashAll(700)],
  ])('ends %s', (_name, inflict) => {
    const world = new World({ seed: 1, nodes: 3, partitions: 1, replication: 3 });
    const nemesis = new Nemesis(world);
    const notes: string[] = [];
    world.startAll();
    world.runFor(1000);
    inflict(nemesis);
    world.runFor(400);
    nemesis.heal();
    world.watch({ onNote: (line) => notes.push(line) });
    world.runFor(3000);
    expect(notes.filter((line) => /crashes|starts|is paused|goes on/.test(line))).toEqual([]);
    expect(world.processes.every((process) => world.node(process)?.healthy === true)).toBe(true);
  });
});

describe('a fault that is left out', () => {
  it("does not change the run's other random faults", () => {
    const chaos = scenarios.find(({ name }) => name === 'chaos-3');
    if (chaos === undefined) throw new Error('there is no chaos-3');
    const choices = (seed: number, without: readonly number[]): string[] =>
      runScenario(chaos, { seed, seconds: 15, without })
        .deeds.map(({ kind, text }) => `${kind}: ${text}`)
        // Ignore the final partial partition, which depends on which disks are intact.
        .filter((choice) => !choice.startsWith('cut: only the links'));
    let flips = 0;
    const flipsMax = completeOr(Infinity, 4);
    for (let seed = 1; seed <= 16 && flips < flipsMax; seed += 1) {
      const all = choices(seed, []);
      for (const [number, choice] of all.entries()) {
        if (!choice.startsWith('bit-flip')) continue;
        flips += 1;
        expect(choices(seed, [number])).toEqual(all);
      }
    }
    expect(flips).toBeGreaterThan(3);
  });
});
