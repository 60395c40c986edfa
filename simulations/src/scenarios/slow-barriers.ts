/** Cluster snapshots whose barriers reach the leaders at different times, while clients write to one group after another. */
import { defaultClientTimings } from '@kvorum/client/core';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { modelsOf, transactionComplaints } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { scanSnapshot } from '../workload/coordination/read-together.ts';
import { TransactionLoad } from '../workload/coordination/transaction-load.ts';

const KEYS = Array.from({ length: 8 }, (_, place) => `txn/${place}`);
const SETTLE_MS = 3000;

export const slowBarriers: Scenario = {
  name: 'slow-barriers',
  summary: 'one link after another is slow; every snapshot across groups is still consistent',
  nodes: 3,
  partitions: 3,
  seconds: 6,
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it has no snapshots of the cluster'),
  run(run) {
    const { world, random, nemesis } = run;
    const logs = new LogRecorder(world);
    run.form();
    run.awaitLeadersAtHome();
    run.startLoad({ clients: 2, pauseMs: [0, 200] });
    const load = new TransactionLoad();
    // Without `spansGroups`, the load only puts.
    const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: 2000, pauseMsMax: 10 };
    const applications = new Applications(world, options, (name) => run.count(name));
    const write = (app: Application): void =>
      app.repeat((done) => load.commit(app, [], [], [app.host.random.pick(KEYS)], done));
    const read = (app: Application): void => app.repeat((done) => load.read(app, KEYS, scanSnapshot, done));
    for (const program of [write, write, read]) applications.start({ run: program });

    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs; nemesis.heal()) {
      world.runFor(100);
      const [a, b] = random.shuffle(world.processes) as [number, number];
      nemesis.slowLink(a, b, random.int(10, random.pick([50, 250])));
      world.runFor(random.int(500, 1500));
    }

    run.heal();
    applications.isStopping = true;
    run.load.burst(16);
    run.load.stop();
    world.runFor(SETTLE_MS);
    for (const complaint of transactionComplaints(load.history, modelsOf(run, logs))) run.expect(false, complaint);
    run.expect('cluster snapshots read' in run.counts, 'no snapshot was read');
    run.finish({ okShareMin: 0.2 });
  },
};
