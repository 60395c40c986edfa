/**
 * The runs whose crash points cover whole transactions over three groups: from the request to the deletion of the
 * commit records.
 */
import { defaultClientTimings } from '@kvorum/client/core';
import type { Layout } from '@kvorum/common';
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import type { Story } from '../run/crash-points.ts';
import { hasOpenTransactions, modelsOf, transactionComplaints } from '../run/judge-coordination.ts';
import { LogRecorder } from '../run/log-recorder.ts';
import type { Application } from '../workload/coordination/application.ts';
import { Applications } from '../workload/coordination/applications.ts';
import { TransactionLoad } from '../workload/coordination/transaction-load.ts';
import { add, awaitSettled, begin, drain, elastic } from './changes.ts';

const GROUPS = [1, 2, 3];
const CLEANUP_MS_MAX = 5000;

/**
 * Each transaction reads and writes a key in each group. With two transactions, they have different coordinator
 * partitions, and one of them meets a conflict.
 */
export function wholeTransactions(count: 1 | 2): Story {
  return {
    summary: 'transactions over three groups, with a leader on each node',
    nodes: 3,
    partitions: GROUPS.length,
    run(run, arm) {
      const { world } = run;
      const logs = new LogRecorder(world);
      run.form();
      run.awaitLeadersAtHome();
      const keys = GROUPS.map((group) => keyIn(run.roster.layout, group));
      const load = new TransactionLoad();
      // The keys are chosen here. Without `spansGroups`, the load only puts, and sends each transaction once.
      const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: CLEANUP_MS_MAX };
      const applications = new Applications(world, options, (name) => run.count(name));
      const app = applications.running(applications.start({ run: () => undefined })) as Application;
      const transactAll = (when: string): void => {
        let left: number = count;
        for (const order of [keys, keys.toReversed()].slice(0, count))
          load.commit(app, [], order, order, () => (left -= 1));
        const isOver = (): boolean => left === 0 && !hasOpenTransactions(world);
        run.require(world.runUntil(isOver, 2 * CLEANUP_MS_MAX, 5), `no progress of the transactions ${when}`);
      };

      // The first round opens the sessions, and the last one reads what the crash has left.
      transactAll('before the crash');
      arm();
      transactAll('around the crash');
      world.onPoint = undefined;
      run.heal();
      transactAll('after the crash');
      run.requireWithin(CLEANUP_MS_MAX, () => run.allHealthy() && !hasOpenTransactions(world), 'no progress');
      const complaints = [
        ...applications.complaints.list(),
        ...transactionComplaints(load.history, modelsOf(run, logs)),
      ];
      for (const complaint of complaints) run.expect(false, complaint);
      run.expect(run.counts['transactions committed'] === 3 * count, 'a transaction did not commit');
    },
  };
}

/**
 * A large transaction with two parts in each group. With `moves`, the coordinator partition's leader is drained, and
 * transactions follow each other until its groups have moved. With `client`, the client crashes instead of a node.
 */
export function wholeLargeTransaction(variant: 'nodes' | 'moves' | 'client'): Story {
  return {
    summary: 'a large transaction over three groups, with a leader on each node',
    nodes: 3,
    partitions: GROUPS.length,
    ...(variant === 'moves' && { spares: 1, timings: elastic.timings }),
    run(run, arm) {
      const { world } = run;
      const logs = new LogRecorder(world);
      run.form();
      run.awaitLeadersAtHome();
      const keys = ['a/', 'b/'].flatMap((prefix) => GROUPS.map((group) => keyIn(run.roster.layout, group, prefix)));
      const load = new TransactionLoad();
      const options = { timings: defaultClientTimings, spansGroups: false, timeoutMs: CLEANUP_MS_MAX };
      const applications = new Applications(world, options, (name) => run.count(name));
      const client = applications.start({ run: () => undefined });
      const perform = (what: string, step: (app: Application, done: () => void) => void): void => {
        const app = applications.running(client) as Application;
        let isDone = false;
        step(app, () => (isDone = true));
        const isOver = (): boolean =>
          (isDone || (applications.running(client) ?? app) !== app) && !hasOpenTransactions(world);
        run.require(world.runUntil(isOver, 2 * CLEANUP_MS_MAX, 5), `no progress of ${what}`);
      };
      const read = (): void => perform('a read', (app, done) => load.commit(app, [], keys, [], done));
      let [answered, isMoving] = [0, variant === 'moves'];
      const write = (app: Application, done: () => void): void =>
        load.commitInParts(app, [], keys, 1, () => {
          answered += 1;
          if (isMoving) write(app, done);
          else done();
        });

      read();
      arm(variant === 'client' ? () => applications.crash(client, 1) : undefined);
      perform('the transaction around the crash', (app, done) => {
        write(app, done);
        if (!isMoving) return;
        const leader = run.leaderOf(1);
        begin(run, add(run, [3]));
        begin(run, drain(run, [leader]));
        awaitSettled(run);
        isMoving = false;
      });
      world.onPoint = undefined;
      run.heal();
      run.requireWithin(CLEANUP_MS_MAX, () => applications.areIdle, 'the client did not restart');
      read();
      perform('the transaction after the crash', write);
      for (const complaint of transactionComplaints(load.history, modelsOf(run, logs))) run.expect(false, complaint);
      run.expect(run.counts['large transactions committed'] === answered, 'a transaction did not commit');
    },
  };
}

function keyIn(layout: Layout, group: number, prefix = 'txn/'): string {
  let place = 0;
  while (groupOfKey(layout, encodeUtf8(`${prefix}${place}`)) !== group) place += 1;
  return `${prefix}${place}`;
}
