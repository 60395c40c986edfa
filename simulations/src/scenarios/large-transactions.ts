/**
 * Large transactions compete for a slot and for a few keys, beside small ones and snapshots. After the faults, a client
 * dies in its slot, and the transactions that wait for it must all commit. Then the coordinator partition's leader is
 * deposed while it decides a large transaction, and again while it decides a small one.
 */
import { encodeUtf8, groupOfKey } from '@kvorum/common';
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
    const app = applications.running(applications.processes[1] as number) as Application;
    deposeDuringLargeDecision(run, app, load);
    run.awaitLeadersAtHome();
    deposeDuringSmallDecision(run, app, load);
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

/**
 * Deposes the coordinator partition's leader after the last part. The leader receives nothing from its peers, so it
 * does not learn that they have accepted its `decide-parts`.
 */
function deposeDuringLargeDecision(run: Run, app: Application, load: TransactionLoad): void {
  const { world } = run;
  const home = run.leaderOf(PARTS_HOME);
  // The leader sends one reply that grants the slot, and one for each part.
  let repliesLeft = 1 + KEYS.length;
  world.onPoint = (process, what) => {
    if (process === home && what === 'reply: sent' && (repliesLeft -= 1) === 0) deafen(run, home);
  };
  let isDone = false;
  load.commitInParts(app, [], KEYS, 1, () => (isDone = true));
  world.runUntil(() => repliesLeft <= 0, FINISH_MS_MAX, 1);
  world.onPoint = undefined;
  depose(run, home, PARTS_HOME, () => isDone);
}

/**
 * Deposes the coordinator partition's leader during a transaction of one request, once the leader has appended its
 * `decide`.
 */
function deposeDuringSmallDecision(run: Run, app: Application, load: TransactionLoad): void {
  const { world } = run;
  const group = groupOfKey(run.roster.layout, encodeUtf8(KEYS[0] as string));
  const home = run.leaderOf(group);
  const logLength = (): number | undefined => world.node(home)?.group(group)?.log?.logLength;
  const before = logLength();
  let isDone = false;
  load.commit(app, [], [], KEYS, () => (isDone = true));
  world.runUntil(() => isDone || logLength() !== before, FINISH_MS_MAX, 0.1);
  deafen(run, home);
  depose(run, home, group, () => isDone);
}

function deafen({ world, nemesis }: Run, deaf: number): void {
  for (const peer of world.processes) if (peer !== deaf) nemesis.cutOneWay(peer, deaf);
}

/** Lets another node take over the group, heals the cluster, and awaits the transaction. */
function depose(run: Run, leader: number, group: number, isDone: () => boolean): void {
  const { world } = run;
  const peers = world.processes.filter((process) => process !== leader);
  world.runFor(run.random.int(1, 10));
  // Without the pause, the old leader would suspect the participants, and send them nothing.
  world.pause(leader);
  world.runUntil(() => peers.some((peer) => world.node(peer)?.group(group)?.serves), FINISH_MS_MAX, 1);
  world.resume(leader);
  run.heal();
  awaitThat(run, () => isDone() && !hasOpenTransactions(world), 'the transaction of a deposed leader');
}
