/** Snapshots whose barriers or reads reach the leaders at different times, while clients write to all groups. */
import { defaultClientTimings } from '@kvorum/client/core';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { modelsOf, settle, transactionComplaints } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { inRounds, scanSnapshot } from '../workload/coordination/read-together.ts';
import { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import type { ReadFault } from '../world/slow-reads.ts';

const KEYS = Array.from({ length: 8 }, (_, place) => `txn/${place}`);
const TAGGED_KEYS = Array.from({ length: 5 }, (_, place) => `txn/{${place}}`);
const SETTLE_MS = 3000;
const COLD: ReadFault = { loadUs: [20_000, 80_000], cachedRecordsMax: 0, heldRecordsMax: Infinity };

/** What one client repeats. */
type Step = (load: TransactionLoad, app: Application, done: () => void) => void;

export const slowBarriers: Scenario = {
  name: 'slow-barriers',
  summary: 'one link after another is slow; every snapshot across groups is still consistent',
  nodes: 3,
  partitions: 3,
  seconds: 6,
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it has no snapshots of the cluster'),
  run(run) {
    const write: Step = (load, app, done) => load.commit(app, [], [], [app.host.random.pick(KEYS)], done);
    runBarriers(run, [write, write, scanOf(KEYS)]);
  },
};

export const laggingBarriers: Scenario = {
  ...slowBarriers,
  name: 'lagging-barriers',
  summary: 'a leader with cold reads applies writes after clients saw them at followers; snapshots stay consistent',
  run(run) {
    const writeCold: Step = (load, app, done) => {
      const key = app.host.random.pick(TAGGED_KEYS);
      load.commit(app, [], [`${key}/absent`], [key], done);
    };
    const write: Step = (load, app, done) => load.put(app, app.host.random.pick(TAGGED_KEYS), done);
    const observe: Step = (load, app, done) => load.readEventually(app, app.host.random.pick(TAGGED_KEYS), done);
    runBarriers(run, [writeCold, writeCold, write, write, observe, observe, scanOf(TAGGED_KEYS)], COLD);
  },
};

export const slowRounds: Scenario = {
  ...slowBarriers,
  name: 'slow-rounds',
  summary: 'keys change between the rounds of a snapshot read over slow links; every result is from one moment',
  run(run) {
    const write: Step = (load, app, done) => load.put(app, app.host.random.pick(KEYS), done);
    const read: Step = (load, app, done) => load.read(app, KEYS, inRounds, done);
    runBarriers(run, [write, write, write, write, read, scanOf(KEYS)]);
    run.expect('snapshots of keys read' in run.counts, 'no snapshot was read in rounds');
  },
};

function scanOf(keys: readonly string[]): Step {
  return (load, app, done) => load.read(app, keys, scanSnapshot, done);
}

/** `readFault` is applied to the disk of each slow link's sender. */
function runBarriers(run: Run, steps: readonly Step[], readFault?: ReadFault): void {
  const { world, random, nemesis } = run;
  const logs = new LogRecorder(world);
  run.form();
  run.awaitLeadersAtHome();
  run.startLoad({ clients: 2, pauseMs: [0, 200] });
  const load = new TransactionLoad();
  // Without `spansGroups`, the load only puts.
  const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: 2000, pauseMsMax: 10 };
  const applications = new Applications(world, options, (name) => run.count(name));
  for (const step of steps) applications.start({ run: (app) => app.repeat((done) => step(load, app, done)) });

  for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs; nemesis.heal()) {
    world.runFor(100);
    const [a, b] = random.shuffle(world.processes) as [number, number];
    nemesis.slowLink(a, b, random.int(10, random.pick([50, 250])));
    if (readFault !== undefined) nemesis.slowReads([a], readFault);
    world.runFor(random.int(500, 1500));
  }

  run.heal();
  applications.isStopping = true;
  run.load.burst(16);
  run.load.stop();
  settle(run, SETTLE_MS);
  for (const complaint of transactionComplaints(load.history, modelsOf(run, logs))) run.expect(false, complaint);
  run.expect('cluster snapshots read' in run.counts, 'no snapshot was read');
  run.finish({ okShareMin: 0.2 });
}
