/** The checks at the end of a scenario wait for as long as the product's timings allow, whatever faults came before. */
import { defaultTimings, NO_EXPIRY } from '@kvorum/common';
import { expect, it } from 'vitest';
import { hasOpenTransactions, settle } from '../src/run/judge-coordination.ts';
import type { Run } from '../src/run/run.ts';
import { runScenario } from '../src/run/run.ts';
import { complete, elastic, expectBalanced } from '../src/scenarios/changes.ts';
import { chaosTransactions } from '../src/scenarios/chaos-coordination.ts';
import { awaitFollowerRead, everyLevel, judgeLevels } from '../src/scenarios/levels.ts';
import { LevelLoad } from '../src/workload/level-load.ts';
import { KEYS } from './slow-disk-rig.ts';

function complaintsOf(script: (run: Run) => void, timings: object = elastic.timings): readonly string[] {
  const run = (formed: Run): void => {
    formed.form();
    formed.awaitLeadersAtHome();
    script(formed);
  };
  const scenario = { ...elastic, name: 'scripted', summary: '', nodes: 3, partitions: 3, seconds: 1, run };
  return runScenario({ ...scenario, timings, commitUs: [1000, 1000] }, { seed: 1, seconds: 1 }).complaints;
}

function slowDownDisk(run: Run): void {
  run.nemesis.slowDisk(0, 600);
  run.requireProgress(5000, 'beside a slow disk');
  run.requireWithin(15_000, () => run.world.node(0).report().slowDisk !== undefined, 'the disk is not slow');
  run.world.runFor(2000);
}

it('a preferred leader whose disk was slow has time to forget that', () => {
  const complaints = complaintsOf((run) => {
    slowDownDisk(run);
    run.heal();
    expectBalanced(run, 3);
  });
  expect(complaints).toEqual([]);
});

it('a disk that stays slow fails the check of the placement', () => {
  const complaints = complaintsOf((run) => {
    slowDownDisk(run);
    expectBalanced(run, 3);
  });
  expect(complaints).toContain('placement: n1 still reports a slow disk');
  expect(complaints.join()).toContain('n1 is the preferred leader');
});

it('a preferred leader that has failed four times has time to end its probation', () => {
  const waitsMs: number[] = [];
  const complaints = complaintsOf((run) => {
    const { world, nemesis } = run;
    const preferred = run.leaderOf(1);
    for (let failure = 0; failure < 4; failure += 1) {
      // A peer counts a failure only if it has seen the node lead.
      world.runFor(5 * defaultTimings.heartbeatRoundMs);
      nemesis.crash(preferred);
      run.requireProgress(5000, 'without the preferred leader');
      run.heal();
      const healedMs = world.nowMs;
      run.awaitLeadersAtHome();
      waitsMs.push(world.nowMs - healedMs);
    }
  }, defaultTimings);
  expect(complaints).toEqual([]);
  expect(waitsMs.at(-1)).toBeGreaterThan(60 * defaultTimings.leaderWarmUpMs);
});

it('commit records have more time to go after a slow link has lengthened the heartbeat rounds', () => {
  const complaints = complaintsOf((run) => {
    const { world, nemesis } = run;
    for (const process of world.processes) nemesis.slowLink(process, (process + 1) % 3, 400);
    world.runFor(10_000);
    run.heal();
    const operations = KEYS.map((key) => ({ type: 'put', key, value: key, expiry: NO_EXPIRY }));
    world.client().core.submit({ type: 'distributed', key: KEYS[0], checks: [], operations }, 5000, () => undefined);
    run.requireWithin(5000, () => hasOpenTransactions(world), 'no transaction began');
    settle(run, 3000);
    run.expect(!hasOpenTransactions(world), 'a commit record remains');
  });
  expect(complaints).toEqual([]);
});

it('reads go on until a follower serves one, if the groups have only just got followers', () => {
  const complaints = complaintsOf((run) => {
    complete(run, { type: 'replication', factor: 1 });
    run.world.runFor(2000);
    const load = new LevelLoad(run.world, { ...everyLevel, keys: 3, pauseMsMax: 1000 });
    run.world.runFor(3000);
    complete(run, { type: 'replication', factor: 3 });
    awaitFollowerRead(run, load);
    judgeLevels(run, load);
  });
  expect(complaints).toEqual([]);
});

it('reads go on until a follower serves one, however short the load of chaos-transactions is', () => {
  expect(runScenario(chaosTransactions, { seed: 1, seconds: 0 }).complaints).toEqual([]);
});
