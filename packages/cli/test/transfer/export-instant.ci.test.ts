/** An export shows one instant, however slowly it is read. */
import { Writable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '@kvorum/client';
import { objectsOf, start } from '@kvorum/test-support/cli/cluster-session';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { advance, SecuredCluster } from '../statuses/secured-cluster.ts';

const skip = skippableTime();

async function newCluster(options = {}): Promise<SecuredCluster> {
  const cluster = new SecuredCluster(options);
  onTestFinished(() => cluster.close());
  await cluster.healthy();
  return cluster;
}

/** Exports two keys that lie several pages apart, and runs `meanwhile` while the reader is stuck between them. */
async function exportAround(client: Client, meanwhile: () => Promise<unknown>, ...flags: string[]) {
  const filler = Array.from({ length: 12 }, (_, at) => `m${at}`);
  await Promise.all(filler.map((key) => client.put(key, 'x'.repeat(500_000))));
  await client.atomic().put('a', 'old').put('z', 'old').commit();
  let text = '';
  let stall: Promise<unknown> | undefined;
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      text += chunk.toString();
      stall ??= meanwhile();
      stall.then(() => done(), done);
    },
  });
  const { status, err } = await start(['export', ...flags], { client, output }).done;
  const records = objectsOf(text);
  return { status, err, last: records.at(-1), values: [records[0]?.['value'], records.at(-1)?.['value']] };
}

const renew = (client: Client) => client.atomic().put('a', 'new').put('z', 'new').commit();

test('an export shows no half of a transaction, unless it has --no-snapshot', async () => {
  const { client } = await newCluster();
  expect(await exportAround(client, () => renew(client))).toMatchObject({ status: 0, values: ['old', 'old'] });
  expect(await exportAround(client, () => renew(client), '--no-snapshot')).toMatchObject({ values: ['old', 'new'] });
});

test('an export outlasts a reader that stalls for longer than a snapshot may idle', { tags: 'release' }, async () => {
  const { client } = await newCluster();
  const stall = () => renew(client).then(() => skip(advance(90_000)));
  expect(await exportAround(client, stall)).toMatchObject({ status: 0, values: ['old', 'old'] });
});

test('an export whose snapshot is lost ends with an error that names the flag', async () => {
  const cluster = await newCluster();
  const restart = async (): Promise<void> => {
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    await cluster.healthy();
  };
  const { status, last } = await exportAround(cluster.client, restart);
  expect(status).toBe(2);
  expect(last).toMatchObject({
    error: { code: 'snapshot-expired', message: expect.stringContaining('--no-snapshot') as string },
  });
});

test.each(['raft', 'multi-paxos'])('the lab protocol %s exports without a snapshot', async (protocol) => {
  const { client } = await newCluster({ protocol });
  await client.put('a', '1');
  expect(await start(['export'], { client }).done).toMatchObject({ status: 0, out: '{"key":"a","value":"1"}\n' });
  expect((await start(['export', '--snapshot'], { client }).done).status).toBe(1);
});
