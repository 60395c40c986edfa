/**
 * Large transactions compete for a slot and for a few keys, beside small ones and snapshots. After the faults, a client dies in its
 * slot, and the transactions that wait for it must all commit. Then home's leader is deposed during a decision.
 */
import { PARTS_HOME } from '@kvorum/common/internal';
import { hasOpenTransactions } from '../run/judge-coordination.ts';
import type { Run, Scenario } from '../run/run.ts';
import type { Application } from '../workload/coordination/application.ts';
import type { Applications } from '../workload/coordination/applications.ts';
import { readTogether } from '../workload/coordination/read-together.ts';
import type { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import { awaitThat, FINISH_MS_MAX, transactionCluster, TransactionSetup } from './transaction-setup.ts';

const KEYS = Array.from({ length: 6 }, (_, place) => `txn/${place}`);
/** The pause of a slow client, which is longer than a part takes to become stale. */
const SLOW_MS = 600;

export const largeTransactions: Scenario = {
  name: 'large-transactions',
  summary: 'transactions in parts amid faults; afterwards a slow one commits, and a dead one holds up no other',
  ...transactionCluster,
  timings: { exportIdleRoundsMax: 20 },
  run(run) {
    const { world, random } = run;
    const setup = new TransactionSetup(run, { pauseMsMax: 50 });
    const { applications, load } = setup;
    const step = (app: Application, done: () => void): void => {
      if (random.chance(0.7)) load.commitSomeInParts(app, KEYS, done);
      else if (random.chance(0.5)) load.read(app, KEYS, readTogether, done);
      else load.commit(app, [], KEYS, [random.pick(KEYS)], done);
    };
    for (let clients = 0; clients < 3; clients += 1)
      applications.start({ run: (app) => app.repeat((done) => step(app, done)) });

    setup.inflictFaults({ faultMsMax: 600 });
    setup.stopLoads();
    awaitThat(run, () => applications.areIdle && !hasOpenTransactions(world), 'the applications');
    run.awaitLeadersAtHome();
    outlastDeadClient(run, applications, load);
    deposeDuringDecision(run, applications, load);
    setup.finish();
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

/** Deposes home's leader after the last part. It hears no peer, so it does not learn that its `decide-parts` is accepted. */
function deposeDuringDecision(run: Run, applications: Applications, load: TransactionLoad): void {
  const { world } = run;
  const home = run.leaderOf(PARTS_HOME);
  const peers = world.processes.filter((process) => process !== home);
  const app = applications.running(applications.processes[1] as number) as Application;
  // One reply grants the slot.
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
