/** A scenario in which deadlines pass while no client writes, so that only the leader's ticks advance log time. */
import { defaultClientTimings } from '@kvorum/client/core';
import { expiryComplaints } from '../checkers/index.ts';
import { modelsOf } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Scenario } from '../run/run.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { TTL_MS_MAX, ttlLoad } from '../workload/coordination/ttl-load.ts';

const FIRST_EXPIRY_MS_MAX = 60_000;

export const idleExpiry: Scenario = {
  name: 'idle-expiry',
  summary: 'one client seldom writes keys with TTLs; they expire on time although their groups are idle',
  nodes: 3,
  partitions: 2,
  seconds: 10,
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
  run(run) {
    const { world } = run;
    const logs = new LogRecorder(world);
    run.form();
    run.awaitLeadersAtHome();
    const fromMs = world.nowMs;
    const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: 2000, pauseMsMax: 1500 };
    const applications = new Applications(world, options, (name) => run.count(name));
    applications.start(ttlLoad);
    world.runFor(run.durationMs);

    const countdowns = () => [...modelsOf(run, logs).values()].flatMap((model) => model.countdowns);
    const hasAnyExpired = (): boolean => countdowns().some(({ hasExpired }) => hasExpired);
    run.require(world.runUntil(hasAnyExpired, FIRST_EXPIRY_MS_MAX, 1000), 'no progress of the expiry');
    applications.isStopping = true;
    world.runFor(2 * TTL_MS_MAX);
    const calm = [{ fromMs, toMs: world.nowMs }];
    for (const complaint of expiryComplaints(countdowns(), calm)) run.expect(false, complaint);

    // The checks that end every run need a history of ordinary operations.
    run.startLoad();
    world.runFor(500);
    run.finish({ okShareMin: 0.2 });
  },
};
