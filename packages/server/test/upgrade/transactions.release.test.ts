/**
 * Transactions across partitions and snapshot backups during an upgrade, and the clients of earlier releases beside
 * them.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { BackupKind, Client } from '@kvorum/client';
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { Workers } from '@kvorum/test-support/servers/workers';
import { readBlocks } from '../../../client/src/backup/backup-file.ts';

/** Every transaction across partitions adds 1 to each of them. */
const KEYS = ['{pair}/a', '{pair}/b', ...Array.from({ length: 10 }, (_, place) => `key/${place}`)];
const PATIENT = { timeoutMs: WAIT_MS_MAX / 2 };
let v02: Release;
let oldest: Release;

beforeAll(async () => {
  [v02, oldest] = await Promise.all([Release.of('0.2'), Release.of('0.1')]);
});

const incrementAll = (client: Client) => KEYS.reduce((atomic, key) => atomic.add(key, 1), client.atomic());

async function kindOfBackup(client: Client): Promise<BackupKind | undefined> {
  let kind: BackupKind | undefined;
  await buffer(client.backup({ onKind: (reported) => (kind = reported) }));
  return kind;
}

it('cross-partition transactions and snapshot backups are refused until finalize, and then work', async () => {
  const cluster = await Cluster.plan(testBench(), 3, { partitions: 4 });
  cluster.startAll({ program: v02.server });
  await cluster.healthy();
  const client = await cluster.connect(PATIENT);
  const expectRefusals = async (): Promise<void> => {
    await expect(incrementAll(client).commit()).rejects.toMatchObject({
      code: 'cross-partition',
      outcome: 'not-applied',
    });
    await expect(buffer(client.backup({ snapshot: true }))).rejects.toMatchObject({ code: 'unsupported-version' });
    expect(await kindOfBackup(client)).toBe('per-partition');
    await client.atomic().add('{own}/a', 1).add('{own}/b', 1).commit();
  };

  await expectRefusals();
  for (const place of [0, 1, 2]) await cluster.restart(place);
  await expectRefusals();
  for (const place of [0, 1, 2]) await cluster.restart(place, { program: v02.server });
  await expectRefusals();
  for (const place of [0, 1, 2]) await cluster.restart(place);
  expect(await client.count()).toBe(2);

  expect(await cluster.node(0).kvorum('cluster', 'finalize')).toMatchObject({ status: 0 });
  await incrementAll(client).commit();
  expect(await client.getMany(KEYS)).toMatchObject(KEYS.map(() => ({ text: '1' })));
  expect(await kindOfBackup(client)).toBe('snapshot');
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
});

it('clients of earlier releases never see half of a cross-partition transaction, and lose no write', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 4 });
  const client = await cluster.connect(PATIENT);
  const [ofOldest, ofPrevious] = [await cluster.connect(PATIENT, oldest), await cluster.connect(PATIENT, v02)];
  await incrementAll(client).commit();

  // Once anyone has seen a transaction, every read that begins later must see it in all keys.
  let seen = 1;
  const workers = new Workers(cluster.bench);
  const observe = (name: string, keys: number, read: (n: number) => Promise<readonly (string | undefined)[]>): void =>
    workers.repeat(name, 2, async (n) => {
      const floor = seen;
      const values = (await read(n)).map(Number);
      expect(values).toHaveLength(keys);
      expect(Math.min(...values)).toBeGreaterThanOrEqual(floor);
      seen = Math.max(seen, ...values);
    });
  workers.repeat('across partitions', 10, async (n) => {
    await incrementAll(client).add('{pair}/writes', 1).commit();
    seen = Math.max(seen, n + 1);
  });
  for (const [release, old] of [
    ['oldest', ofOldest],
    ['v02', ofPrevious],
  ] as const) {
    observe(`get of ${release}`, 1, async (n) => [(await old.get(KEYS[n % KEYS.length] as string))?.text]);
    observe(`getMany of ${release}`, KEYS.length, async () => (await old.getMany(KEYS)).map((found) => found?.text));
    observe(`scan of ${release}`, KEYS.length, async () => {
      const texts: string[] = [];
      for await (const { keyText, text } of old.scan()) if (KEYS.includes(keyText)) texts.push(text);
      return texts;
    });
    observe(`backup of ${release}`, KEYS.length, async () => {
      const texts: string[] = [];
      for await (const block of readBlocks(old.backup())) {
        for (const { key, value } of block.type === 'entries' ? block.entries : [])
          if (KEYS.includes(Buffer.from(key).toString())) texts.push(Buffer.from(value).toString());
      }
      return texts;
    });
  }
  workers.repeat('add', 2, () => ofOldest.add('{pair}/writes', 1));
  observe('transaction', 2, () =>
    ofPrevious
      .transaction(
        async (transaction) => {
          const pair = [(await transaction.get('{pair}/a'))?.text, (await transaction.get('{pair}/b'))?.text];
          transaction.put('{pair}/difference', `${Number(pair[0]) - Number(pair[1])}`);
          return pair;
        },
        { attempts: 1000 },
      )
      .then((pair) => {
        expect(pair[0]).toBe(pair[1]);
        return pair;
      }),
  );
  for (let round = 0; round < 4; round += 1) await workers.progress(10);
  await workers.stop();

  const steps = (name: string): number => workers.steps.get(name) ?? 0;
  expect(await ofOldest.get('{pair}/writes')).toMatchObject({ text: `${steps('across partitions') + steps('add')}` });
  for (const old of [ofOldest, ofPrevious]) {
    expect(await old.verify()).toMatchObject({ differing: 0 });
    const target = await (
      await Cluster.form(cluster.bench, 1, { partitions: 2 })
    ).connect(PATIENT, old === ofOldest ? oldest : v02);
    const snapshot = await buffer(client.backup({ snapshot: true }));
    expect(await target.restore(() => Readable.from([snapshot]))).toBe(await client.count());
  }
});
