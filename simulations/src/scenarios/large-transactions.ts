/**
 * Large transactions compete for their turns and for a few keys, beside small ones and snapshots. After the faults, a client dies during its
 * turn, and the transactions that wait for it must all commit. Then home's leader is deposed during a decision.
 */
import { defaultClientTimings } from '@kvorum/client/core';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { PARTS_HOME } from '@kvorum/common/internal';
import { hasOpenTransactions, modelsOf, transactionComplaints } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { readTogether } from '../workload/coordination/read-together.ts';
import { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import type { Strike } from './chaos.ts';
import { inflict } from './chaos.ts';

const KEYS = Array.from({ length: 6 }, (_, place) => `txn/${place}`);
const STRIKES: readonly Strike[] = ['crash', 'crash-all', 'pause', 'isolate', 'cut', 'noise', 'client-pause'];
/** Longer than a part takes to become stale. */
const SLOW_MS = 600;
const FINISH_MS_MAX = 20_000;

export const largeTransactions: Scenario = {
  name: 'large-transactions',
  summary: 'transactions in parts amid faults; afterwards a slow one commits, and a dead one holds up no other',
  nodes: 3,
  partitions: 3,
  seconds: 3,
  mixed: true,
  timings: { exportIdleRoundsMax: 20 },
  unsuited: ({ name }) => (name === METADATA_PROTOCOL ? undefined : 'it has no snapshots of the cluster'),
  run(run) {
    const { world, random } = run;
    const logs = new LogRecorder(world);
    run.form();
    run.startLoad({ clients: 2, pauseMs: [0, 500] });
    const options = { timings: defaultClientTimings, spansGroups: true, timeoutMs: 5000, pauseMsMax: 50 };
    const applications = new Applications(world, options, (name) => run.count(name));
    const load = new TransactionLoad();
    const step = (app: Application, done: () => void): void => {
      if (random.chance(0.7)) load.commitSomeInParts(app, KEYS, done);
      else if (random.chance(0.5)) load.read(app, KEYS, readTogether, done);
      else load.commit(app, [], KEYS, [random.pick(KEYS)], done);
    };
    for (let clients = 0; clients < 3; clients += 1)
      applications.start({ run: (app) => app.repeat((done) => step(app, done)) });

    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs; run.nemesis.heal()) {
      world.runFor(random.int(200, 800));
      inflict(run, 'crash', 0, 0, applications);
      inflict(run, random.pick(STRIKES), 0, 0, applications);
      world.runFor(random.int(200, 600));
    }

    run.heal();
    applications.isStopping = true;
    run.load.burst(16);
    run.load.stop();
    awaitThat(run, () => applications.areIdle && !hasOpenTransactions(world), 'the applications');
    run.awaitLeadersAtHome();
    outlastDeadClient(run, applications, load);
    deposeDuringDecision(run, applications, load);
    for (const complaint of transactionComplaints(load.history, modelsOf(run, logs))) run.expect(false, complaint);
    run.finish({ okShareMin: 0.2, okRateMin: 0.35 });
  },
};

function outlastDeadClient(run: Run, applications: Applications, load: TransactionLoad): void {
  const { world } = run;
  const [dead, slow, other] = applications.processes as [number, number, number];
  const begin = (process: number, keys: readonly string[]): (() => boolean) => {
    const place = load.history.length;
    load.commitInParts(applications.running(process) as Application, [], keys, 1, () => undefined);
    return () => load.history[place]?.outcome === 'committed';
  };
  begin(dead, KEYS);
  awaitThat(run, () => hasOpenTransactions(world), 'the first part', 2);
  applications.crash(dead, 1);
  const waiting = [begin(slow, KEYS), begin(other, KEYS.toReversed())];
  awaitThat(run, () => waiting.every((isCommitted) => isCommitted()), 'the transactions after a dead client');

  const isCommitted = begin(slow, KEYS);
  for (const endMs = world.nowMs + FINISH_MS_MAX; !isCommitted() && world.nowMs < endMs; world.runFor(SLOW_MS + 5))
    run.nemesis.pauseClient(slow, SLOW_MS);
  run.require(isCommitted(), 'no progress of a slow transaction');
  awaitThat(run, () => !hasOpenTransactions(world), 'the last finish');
}

/** Home's leader hears no peer after the last part. So its `decide-parts` is accepted, and it does not learn that. */
function deposeDuringDecision(run: Run, applications: Applications, load: TransactionLoad): void {
  const { world } = run;
  const home = run.leaderOf(PARTS_HOME);
  const peers = world.processes.filter((process) => process !== home);
  const app = applications.running(applications.processes[1] as number) as Application;
  // One reply grants the turn.
  let repliesLeft = 1 + KEYS.length;
  world.onPoint = (process, what) => {
    if (process !== home || what !== 'reply: sent' || (repliesLeft -= 1) !== 0) return;
    for (const peer of peers) run.nemesis.cutOneWay(peer, home);
  };
  let isDone = false;
  load.commitInParts(app, [], KEYS, 1, () => (isDone = true));
  world.runUntil(() => repliesLeft <= 0, FINISH_MS_MAX, 1);
  world.onPoint = undefined;
  world.runFor(run.random.int(1, 10));
  // Otherwise it would suspect the participants, and send them nothing.
  world.pause(home);
  world.runUntil(() => peers.some((peer) => world.node(peer)?.group(PARTS_HOME)?.serves), FINISH_MS_MAX, 1);
  world.resume(home);
  run.heal();
  awaitThat(run, () => isDone && !hasOpenTransactions(world), 'the transaction of a deposed leader');
}

function awaitThat(run: Run, isDone: () => boolean, what: string, everyMs = 50): void {
  run.require(run.world.runUntil(isDone, FINISH_MS_MAX, everyMs), `no progress of ${what}`);
}
