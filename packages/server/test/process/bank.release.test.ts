/**
 * A bank over one or 12 partitions on real servers keeps its total in every snapshot and in every restored backup,
 * while nodes are killed, paused, added and drained. Each round has all of these faults.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { contentsOf, PATIENT, startBank, unlessSnapshotFails } from '@kvorum/test-support/servers/bank';
import { testBench } from '@kvorum/test-support/servers/bench';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import { Cluster, SHAPES } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';

const ROUNDS = completeOr(6, 1);
const CLEAN_UP_MS = 5000;

it.runIf(isPosix).each(SHAPES)(
  'transfers keep their total and write order through kills, pauses, adds and drains (partitions: %s)',
  { timeout: 300_000 * ROUNDS },
  async (partitions) => {
    const bench = testBench();
    const [cluster, target] = await Promise.all([
      Cluster.form(bench, 3, { partitions }),
      Cluster.form(bench, 1, { partitions: 2 }),
    ]);
    const members = [...cluster.nodes];
    const restorer = await target.connect(PATIENT);
    const bank = await startBank(cluster);
    const { workers, auditor } = bank;
    expect(auditor.layout.groups).toHaveLength(partitions === 'default' ? 2 : 13);
    workers.repeat('backup', 200, async () => {
      const backup = await unlessSnapshotFails(() => buffer(auditor.backup({ snapshot: true })));
      await restorer.restore(() => Readable.from([backup]));
      const restored = await contentsOf(restorer.scan());
      bank.audit(restored);
      await Promise.all([...restored.keys()].map((key) => restorer.delete(key)));
    });
    await bank.progress();

    for (const round of seedsUpTo(ROUNDS)) {
      const [oldest, second, third] = members as [ClusterNode, ClusterNode, ClusterNode];
      for (const victim of [oldest, second]) {
        await victim.kill();
        await bank.progress();
        victim.start();
        await until('the restarted node', WAIT_MS_MAX, () => victim.server.healthy());
        await bank.progress();
      }

      third.server.signal('SIGSTOP');
      await cluster.untilSuspected(third, oldest);
      await bank.progress();
      third.server.signal('SIGCONT');
      await cluster.untilSuspected(third, oldest, false);
      await bank.progress();

      const added = await cluster.spare(second);
      await second.change('add', added.endpoint);
      await second.change('drain', oldest.endpoint);
      await oldest.kill();
      members.shift();
      members.push(added);
      await bank.progress();
      print(`round ${round}: ${[...workers.steps].map(([name, steps]) => `${name} ${steps}`).join(', ')}`);
    }

    await workers.stop();
    await until('end of all transactions', CLEAN_UP_MS, async () => {
      const statuses = await Promise.all(members.map(({ address }) => auditor.inspect(address)));
      return statuses.every(({ groups }) =>
        groups.every(({ intents = 0, commitRecords = 0 }) => intents + commitRecords === 0),
      );
    });
    await bank.check();
    expect(await auditor.verify()).toMatchObject({ differing: 0 });
  },
);
