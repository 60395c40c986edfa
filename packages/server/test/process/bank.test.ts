/**
 * A bank over 12 partitions on real servers keeps its total in every snapshot and in every restored backup, while nodes are killed, paused,
 * added and drained. Each round has all of these faults; SAMPLE sets the number of rounds.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Client } from '@kvorum/client';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '../../../../simulations/test/sample.ts';
import { testBench } from './support/bench.ts';
import type { ClusterNode } from './support/cluster-node.ts';
import { Cluster } from './support/cluster.ts';
import { until, WAIT_MS_MAX } from './support/deadline.ts';
import { isPosix } from './support/platform.ts';
import { print } from './support/print.ts';
import { keyInGroup } from './support/test-client.ts';
import { Workers } from './support/workers.ts';

const PARTITIONS = 12;
const ACCOUNTS = Array.from({ length: 72 }, (_, place) => `account/${place}`);
const BALANCE = 100;
const TELLERS = Array.from({ length: 6 }, (_, place) => `teller/${place}`);
const ROUNDS = 6;
const CLEAN_UP_MS = 5000;
const PATIENT = { timeoutMs: WAIT_MS_MAX / 2 };

const { chosen: rounds, meta } = sampleOf('rounds', seedsUpTo(ROUNDS), { quick: ROUNDS, change: ROUNDS });

type Contents = ReadonlyMap<string, { readonly text: string } | undefined>;

async function contentsOf(entries: ReturnType<Client['scan']>): Promise<Contents> {
  const contents = new Map<string, { text: string }>();
  for await (const { keyText, text } of entries) contents.set(keyText, { text });
  return contents;
}

/** A snapshot is lost with a node that holds it, and none can be taken while a leader is paused. Nothing else may fail. */
function unlessSnapshotFails<T>(read: () => Promise<T>, attempts = 20): Promise<T> {
  return read().catch((error: unknown) => {
    if (attempts === 1 || !(error instanceof KvorumError) || !['snapshot-expired', 'conflict'].includes(error.code))
      throw error;
    print(`a snapshot failed: ${error.message}`);
    return unlessSnapshotFails(read, attempts - 1);
  });
}

/** Also counts the transfer under the teller's name, so that a lost or repeated one shows although it keeps the total. */
function transfer(client: Client, teller: number, n: number): Promise<unknown> {
  const first = n * 7 + teller * 5;
  const places = [first, first + 1 + (n % (ACCOUNTS.length - 1))];
  const [from = '', to = ''] = places.map((place) => ACCOUNTS[place % ACCOUNTS.length]);
  const changes = [
    [from, -7],
    [to, 7],
    [TELLERS[teller] as string, 1],
  ] as const;
  if (teller % 2 === 0)
    return changes.reduce((atomic, [key, delta]) => atomic.add(key, delta), client.atomic()).commit();
  return client.transaction(async (transaction) => {
    for (const [key, delta] of changes)
      transaction.put(key, `${Number((await transaction.get(key))?.text ?? 0) + delta}`);
  });
}

async function isSuspected(node: ClusterNode, witness: ClusterNode): Promise<boolean> {
  const { nodes = [] } = await witness.server.status();
  return nodes.some(({ address, suspected }) => address === node.endpoint && suspected);
}

it.runIf(isPosix)(
  'keeps its total, and the order of two writes',
  { meta, timeout: 300_000 * rounds.length },
  async () => {
    const bench = testBench();
    const [cluster, target] = await Promise.all([
      Cluster.form(bench, 3, { partitions: PARTITIONS }),
      Cluster.form(bench, 1, { partitions: 2 }),
    ]);
    const members = [...cluster.nodes];
    const [client, auditor, restorer] = [
      await cluster.connect(PATIENT),
      await cluster.connect(PATIENT),
      await target.connect(PATIENT),
    ];
    const layout = await client.ready();
    expect(new Set(ACCOUNTS.map((account) => groupOfKey(layout, Buffer.from(account)))).size).toBe(PARTITIONS);
    // A backup of one partition after the other would read `a` first, and so have `b` ahead of it.
    const [a, b] = [keyInGroup(layout, 1, 'a'), keyInGroup(layout, PARTITIONS, 'b')];
    const audit = (contents: Contents): void => {
      const valueOf = (key: string): number => Number(contents.get(key)?.text ?? 0);
      expect(ACCOUNTS.reduce((total, account) => total + valueOf(account), 0)).toBe(ACCOUNTS.length * BALANCE);
      expect([0, 1]).toContain(valueOf(a) - valueOf(b));
    };

    await Promise.all(ACCOUNTS.map((account) => client.put(account, `${BALANCE}`)));
    const bank = new Workers(bench);
    for (const [teller, name] of TELLERS.entries()) bank.repeat(name, 20, (n) => transfer(client, teller, n));
    bank.repeat('a before b', 1, async (n) => {
      for (const key of [a, b]) await client.put(key, `${n}`);
    });
    bank.repeat('scan', 200, async () =>
      audit(await unlessSnapshotFails(() => contentsOf(auditor.scan({ snapshot: true })))),
    );
    bank.repeat('getMany', 200, async () => {
      const keys = [...ACCOUNTS, a, b];
      const found = await unlessSnapshotFails(() => auditor.getMany(keys, { snapshot: true }));
      audit(new Map(keys.map((key, place) => [key, found[place]])));
    });
    bank.repeat('backup', 200, async () => {
      const backup = await unlessSnapshotFails(() => buffer(auditor.backup({ snapshot: true })));
      await restorer.restore(() => Readable.from([backup]));
      const restored = await contentsOf(restorer.scan());
      audit(restored);
      await Promise.all([...restored.keys()].map((key) => restorer.delete(key)));
    });
    await bank.progress();

    for (const round of rounds) {
      const [oldest, second, third] = members as [ClusterNode, ClusterNode, ClusterNode];
      for (const victim of [oldest, second]) {
        await victim.kill();
        await bank.progress();
        victim.start();
        await until('the restarted node', WAIT_MS_MAX, () => victim.server.healthy());
        await bank.progress();
      }

      third.server.signal('SIGSTOP');
      await until('a suspicion', WAIT_MS_MAX, () => isSuspected(third, oldest));
      await bank.progress();
      third.server.signal('SIGCONT');
      await until('no suspicion', WAIT_MS_MAX, async () => !(await isSuspected(third, oldest)));
      await bank.progress();

      const added = await cluster.spare(second);
      await second.change('add', added.endpoint);
      await second.change('drain', oldest.endpoint);
      await oldest.kill();
      members.shift();
      members.push(added);
      await bank.progress();
      print(`round ${round}: ${[...bank.steps].map(([name, steps]) => `${name} ${steps}`).join(', ')}`);
    }

    await bank.stop();
    await until('end of all transactions', CLEAN_UP_MS, async () => {
      const statuses = await Promise.all(members.map(({ address }) => client.inspect(address)));
      return statuses.every(({ groups }) =>
        groups.every(({ intents = 0, commitRecords = 0 }) => intents + commitRecords === 0),
      );
    });
    const final = await contentsOf(auditor.scan());
    audit(final);
    for (const name of TELLERS) expect(final.get(name)?.text, name).toBe(`${bank.steps.get(name)}`);
    expect(await auditor.verify()).toMatchObject({ differing: 0 });
  },
);
