/** Random mixes of faults, and tests that the checks catch a cluster that loses data. */
import { describe, expect, it } from 'vitest';
import { seedsUpTo } from '@kvorum/test-support/sample';
import type { Scenario } from '../src/run/run.ts';
import { runScenario } from '../src/run/run.ts';
import { scenarios } from '../src/scenarios/index.ts';

const SEEDS = seedsUpTo(12);

function scenario(name: string): Scenario {
  const found = scenarios.find((candidate) => candidate.name === name);
  if (found === undefined) throw new Error(`no scenario ${name}`);
  return found;
}

/**
 * The number of seeds with a matching complaint, counted up to `enough`. Which seeds match depends on the order of
 * events.
 */
function seedsThatComplain(complaintsOf: (seed: number) => readonly string[], pattern: RegExp, enough: number): number {
  let count = 0;
  for (const seed of SEEDS) if (count < enough && pattern.test(complaintsOf(seed).join('\n'))) count += 1;
  return count;
}

describe('a run', () => {
  it('is repeated exactly by its seed', () => {
    for (const name of ['chaos-3', 'chaos-coordination', 'aimed-3', 'formation', 'exactly-once-counter']) {
      const [first, second] = [1, 2].map(() => runScenario(scenario(name), { seed: 11, seconds: 5 }));
      expect(second?.traceHash).toBe(first?.traceHash);
      expect(second?.events).toBe(first?.events);
    }
  });

  it('differs from that of another seed', () => {
    const hashes = [1, 2, 3].map((seed) => runScenario(scenario('chaos-3'), { seed, seconds: 5 }).traceHash);
    expect(new Set(hashes).size).toBe(3);
  });
});

describe('the checks', () => {
  const forgetful: Scenario = {
    name: 'forgetful disks',
    summary: 'a majority comes back with older disks than it had: acknowledged writes are lost, and that is noticed',
    nodes: 3,
    partitions: 1,
    seconds: 5,
    run(run) {
      run.form();
      run.startLoad();
      run.world.runFor(1000);
      for (const process of run.world.processes) {
        // Acknowledged, but never written.
        run.world.disk(process).forgetsCommits = true;
      }
      run.world.runFor(2000);
      for (const process of run.world.processes) {
        run.world.crash(process);
        run.world.disk(process).forgetsCommits = false;
        run.world.start(process);
      }
      run.heal();
      run.world.runFor(1000);
      run.finish({ okShareMin: 0.1 });
    },
  };

  it('look for purged values only after a flush', () => {
    // With this seed, the stored states of a group are equal, but all date from before its last purges.
    expect(runScenario(scenario('chaos-splits-coordination'), { seed: 2_871_146_959 }).complaints).toEqual([]);
  });

  it('catch disks that lie about what is durable', () => {
    for (const seed of SEEDS.slice(0, 3)) {
      const { complaints } = runScenario(forgetful, { seed, seconds: 5 });
      expect(complaints.join('\n')).toMatch(/violation|lost|corrupt|lacks|is missing entries/);
    }
  });

  /** With disks that report a commit when it is written, not when it is synced. */
  const unsynced = (powerFails: boolean): Scenario => ({
    name: 'unsynced disks',
    summary: 'the power fails everywhere: what was acknowledged and not synced is lost, and that is noticed',
    nodes: 3,
    partitions: 1,
    seconds: 5,
    run(run) {
      for (const process of run.world.processes) run.world.disk(process).reportsUnsynced = true;
      run.form();
      run.startLoad({ clients: 4, pauseMs: [5, 30] });
      for (let times = 0; times < 5; times += 1) {
        run.world.runFor(run.random.int(200, 400));
        for (const process of run.world.processes) run.nemesis.slowDisk(process, 20);
        run.load.burst(16);
        run.world.runFor(run.random.int(3, 8));
        if (powerFails) run.nemesis.crashAll(10);
        for (const process of run.world.processes) run.nemesis.slowDisk(process, 1);
        run.world.runFor(600);
      }
      run.heal();
      run.finish({ okShareMin: 0.1 });
    },
  });

  it('catch disks that report what is not synced, once the power fails', () => {
    // With short turns, more happens between a commit's report and its sync.
    const options = { seconds: 5, turnUsMax: 5 };
    expect(runScenario(unsynced(false), { seed: 1, ...options }).complaints).toEqual([]);
    const complaintsOf = (seed: number) => runScenario(unsynced(true), { seed, ...options }).complaints;
    // Nodes that detect the loss themselves stop serving, so a lack of progress counts too.
    expect(seedsThatComplain(complaintsOf, /violation|lost|had decided|no progress after healing/, 3)).toBe(3);
  });

  it.each(['chaos-3', 'aimed-3'])('of %s complain when most operations were over before the first fault', (name) => {
    const found = scenario(name);
    const complaintsOf = (seed: number) =>
      runScenario(found, { seed, seconds: found.seconds, operations: 20 }).complaints;
    expect(seedsThatComplain(complaintsOf, /only \d+ operations were answered under faults, \d+ needed/, 1)).toBe(1);
  });

  it('accept a five-second run of chaos-5', () => {
    expect(runScenario(scenario('chaos-5'), { seed: 5, seconds: 5 }).complaints).toEqual([]);
  });

  it('complain when no fault did anything', () => {
    const harmless: Scenario = {
      ...forgetful,
      run(run) {
        run.form();
        run.startLoad();
        run.world.runFor(1000);
        run.world.crash(0);
        run.nemesis.crash(0);
        run.heal();
        run.finish({ okShareMin: 0.1 });
      },
    };
    expect(runScenario(harmless, { seed: 1, seconds: 1 }).complaints).toEqual(['no fault did anything']);
  });

  it('report damage on a sound disk even if the run stalls before its final checks', () => {
    const garbled: Scenario = {
      ...forgetful,
      run(run) {
        run.form();
        for (const process of run.world.processes) {
          run.world.crash(process);
          run.world.disk(process).rewriteLogs((record) => record.subarray(1));
          run.world.start(process);
        }
        run.requireProgress(100, 'after the restart');
      },
    };
    const { complaints } = runScenario(garbled, { seed: 1, seconds: 1 });
    expect(complaints).toContainEqual(expect.stringMatching(/^n1 is not back: .* is corrupt/));
  });

  it('report what a scenario throws', () => {
    const broken: Scenario = {
      ...forgetful,
      run: () => {
        throw new Error('a fault of the scenario');
      },
    };
    expect(runScenario(broken, { seed: 1, seconds: 1 }).complaints.join()).toContain('a fault of the scenario');
  });
});
