/**
 * Outages that no leader can measure: all nodes are off or suspended, or a majority is off. One node's wall clock is
 * wrong, and jumps in both directions. Nodes may crash again while they credit the downtime.
 */
import { defaultClientTimings } from '@kvorum/client/core';
import type { Outage } from '../checkers/index.ts';
import { creditComplaints, downtimeComplaints } from '../checkers/index.ts';
import { modelsOf } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { DowntimeLoad } from '../workload/coordination/downtime-load.ts';
import type { ProcessId } from '../world/network.ts';
import { BURST_OPERATIONS, driftClocks } from './chaos.ts';

const DAY_MS = 86_400_000;
const RECOVERY_MS_MAX = 5000;
const KEYS_PER_OUTAGE = 8;
/** The time in which every member stores and applies a write. */
const SPREAD_MS = 500;

export const downtime: Scenario = {
  name: 'downtime',
  summary: 'the nodes are off or suspended, and one clock jumps; TTLs count each outage once, and none ends early',
  nodes: 3,
  seconds: 40,
  mixed: true,
  shape: (random) => {
    const nodes = random.pick([1, 3, 3, 3, 5]);
    return { nodes, replication: nodes, partitions: 2 };
  },
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
  run(run) {
    const { world, random } = run;
    const logs = new LogRecorder(world);
    driftClocks(run);
    run.form();
    run.startLoad({ clients: 2, pauseMs: [0, 1000] });
    const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: RECOVERY_MS_MAX };
    const applications = new Applications(world, options, (name) => run.count(name));
    const load = new DowntimeLoad(applications.running(applications.start({ run: () => undefined })) as Application);
    // A node that is alone in its groups has no way to doubt its clock.
    const wrongClock = world.options.replication >= 3 ? random.pick(world.processes) : undefined;

    const outages: Outage[] = [];
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs;) {
      const downMs = random.int(3000, 20_000);
      for (let keys = 0; keys < KEYS_PER_OUTAGE; keys += 1)
        load.write(random.pick([random.int(100, 2 * downMs), DAY_MS]));
      awaitWrites(run, load);
      lookFor(run, load, SPREAD_MS);
      outages.push(inflictOutage(run, load, downMs, wrongClock));
    }

    const credits = [...modelsOf(run, logs).values()].flatMap((model) => model.credits);
    run.count('credits', credits.length);
    for (const { leftMs } of load.sightings) run.count(leftMs === undefined ? 'seen expired' : 'seen before expiry');
    for (const complaint of [...creditComplaints(credits), ...downtimeComplaints(load.sightings, outages)])
      run.expect(false, complaint);

    awaitWrites(run, load);
    load.clear();
    run.load.burst(BURST_OPERATIONS);
    awaitWrites(run, load);
    world.runFor(SPREAD_MS);
    run.heal();
    // The cluster is down for most of the run.
    run.finish({ okShareMin: 0.01, okRateMin: 0.05 });
  },
};

/** Returns once the cluster serves again. */
function inflictOutage(run: Run, load: DowntimeLoad, downMs: number, wrongClock: ProcessId | undefined): Outage {
  const { world, random, nemesis } = run;
  const fromMs = world.nowMs;
  const kind = random.pick(['all off', 'all off', 'majority off', 'all suspended'] as const);
  const majority = random.shuffle(world.processes).slice(0, Math.floor(world.processes.length / 2) + 1);
  // Entries that are in flight reach their followers only after the outage.
  load.write(DAY_MS);
  world.runFor(random.int(0, 5));
  if (kind === 'all suspended') for (const process of world.processes) nemesis.suspend(process, downMs);
  else for (const process of kind === 'all off' ? world.processes : majority) nemesis.crash(process);

  const jumpMs = wrongClock === undefined ? 0 : random.pick([-1, 0, 1]) * random.pick([5000, DAY_MS, 400 * DAY_MS]);
  if (wrongClock !== undefined && jumpMs !== 0) nemesis.jumpClock(wrongClock, jumpMs);
  world.runFor(downMs);

  for (let crashes = random.pick([0, 0, 1, 2]); crashes > 0; crashes -= 1) {
    nemesis.heal();
    runUntilCredit(run);
    for (const process of world.processes) nemesis.crash(process);
    world.runFor(random.int(0, 3000));
  }
  const survivors = kind === 'majority off' ? [...world.up] : [];
  nemesis.heal();
  lookFor(run, load, random.int(100, 600), survivors);
  run.requireProgress(RECOVERY_MS_MAX, `after an outage with ${kind}`);
  const toMs = world.nowMs;
  lookFor(run, load, random.int(1000, 2000), survivors);
  return { fromMs, toMs, mayBeMissed: jumpMs < 0 };
}

/** Runs until a few milliseconds after a partition has a leader, which is then polling or crediting. */
function runUntilCredit({ world, random }: Run): void {
  world.runUntil(() => world.up.some((process) => world.node(process)?.group(1)?.serves === true), RECOVERY_MS_MAX, 1);
  world.runFor(random.int(0, 10));
}

function awaitWrites(run: Run, load: DowntimeLoad): void {
  run.requireWithin(2 * RECOVERY_MS_MAX, () => load.isIdle, 'no progress of the writes');
}

/** A node that ran through an outage serves local reads at once, and may lag by that outage until it has caught up. */
function lookFor({ world, random }: Run, load: DowntimeLoad, durationMs: number, survivors: ProcessId[] = []): void {
  for (const endMs = world.nowMs + durationMs; world.nowMs < endMs; world.runFor(random.int(1, 40))) {
    const process = random.pick(world.up);
    load.look(process, !survivors.includes(process));
  }
}
