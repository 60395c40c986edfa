/**
 * A scenario in which keys and leases become due much faster than groups may remove them, while leaders crash, stall
 * and get slow disks.
 */
import { defaultClientTimings } from '@kvorum/client/core';
import type { CalmPeriod } from '../checkers/index.ts';
import { sightingComplaints } from '../checkers/index.ts';
import type { Run, Scenario } from '../run/run.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { ExpiryLoad } from '../workload/coordination/expiry-load.ts';

const RECOVERY_MS_MAX = 5000;
const SETTLE_MS = 2000;
const SLICE_MS = 50;

export const massExpiry: Scenario = {
  name: 'mass-expiry',
  summary: 'keys, leases and locks expire faster than they are removed; none is seen late, and none returns',
  nodes: 3,
  partitions: 2,
  seconds: 6,
  unsuited: ({ traits }) => (traits.order === 'log' ? undefined : 'it has no log'),
  limits: () => ({ expiriesPerTurnMax: 1 }),
  run(run) {
    const { world, random, nemesis } = run;
    run.form();
    run.awaitLeadersAtHome();
    run.startLoad({ clients: 2, pauseMs: [0, 500] });
    const load = new ExpiryLoad();
    const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: 2000, pauseMsMax: 40 };
    const applications = new Applications(world, options, (name) => run.count(name));
    for (let clients = 0; clients < 3; clients += 1) applications.start(load);

    const [calm, led]: [CalmPeriod[], CalmPeriod[]] = [[], []];
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs;) {
      const fromMs = world.nowMs;
      led.push({ fromMs, toMs: fromMs });
      runCalmly(run, random.int(1000, 2000), led);
      // A slow disk delays the ticks, but must not delay an expiry.
      if (random.chance(0.7)) for (const process of world.processes) nemesis.slowDisk(process, random.int(20, 100));
      runCalmly(run, random.int(1000, 2000), led);
      calm.push({ fromMs, toMs: world.nowMs });
      strike(run);
      world.runFor(random.int(300, 1000));
      nemesis.heal();
      run.requireProgress(RECOVERY_MS_MAX, 'between faults');
    }

    run.heal();
    applications.isStopping = true;
    run.load.burst(16);
    run.load.stop();
    for (const complaint of sightingComplaints(load.sightingsOf('ttl'), calm)) run.expect(false, complaint);
    for (const complaint of sightingComplaints(load.sightingsOf('lease'), led)) run.expect(false, complaint);
    for (const { isPresent } of load.sightings) run.count(isPresent ? 'seen before expiry' : 'seen expired');
    const hasTimers = (): boolean =>
      world.up.some((process) =>
        world
          .node(process)
          ?.report()
          .groups?.some((group) => 'timers' in group),
      );
    run.require(
      world.runUntil(() => !hasTimers(), 120_000, 200),
      'no progress of the expiry',
    );
    world.runFor(SETTLE_MS);
    run.finish({ okShareMin: 0.2 });
  },
};

/**
 * Runs for `durationMs`, and extends the last calm period. A leader change starts a new period, because lease time
 * stops until the new leader serves.
 */
function runCalmly({ world }: Run, durationMs: number, calm: CalmPeriod[]): void {
  const terms = (): string =>
    world.up.flatMap((process) => [1, 2].map((group) => world.node(process)?.group(group)?.term.number)).join();
  for (const endMs = world.nowMs + durationMs; world.nowMs < endMs;) {
    const before = terms();
    world.runFor(Math.min(SLICE_MS, endMs - world.nowMs));
    const fromMs = terms() === before ? (calm.pop() as CalmPeriod).fromMs : world.nowMs;
    calm.push({ fromMs, toMs: world.nowMs });
  }
}

function strike(run: Run): void {
  const { random, nemesis } = run;
  const leader = run.leaderOf(random.int(1, 2));
  const dice = random.int(0, 3);
  if (dice === 0) nemesis.crashAll(random.int(50, 300));
  else if (dice === 1) nemesis.pause(leader, random.int(100, 800));
  else if (dice === 2) nemesis.isolate(leader);
  else nemesis.crash(leader);
}
