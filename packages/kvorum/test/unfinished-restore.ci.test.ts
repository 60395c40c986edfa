/** A cluster serves no other client during a restore, which can be finished or abandoned. */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { verifyBackup } from '@kvorum/client';
import { REDIS_DATABASE_1_KEY } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { items, startRig } from './partial-restore/rig.ts';

const REFUSAL = {
  code: 'unavailable',
  outcome: 'not-applied',
  message: expect.stringMatching(/restore FILE.*restore --abandon/),
};

const usersOf = (client) => client.bucket('users', { indexes: { email: { key: (user) => user.email, unique: true } } });

/** Returns a cluster whose restore has stopped just after its last key. */
async function interrupted(partitions, prepare = (_target) => undefined) {
  const [source, target] = await Promise.all([startRig(1), startRig(partitions)]);
  await source.client.cluster.setHistory({ exclude: ['secrets/'] });
  await source.client.put('balance', '500');
  await usersOf(source.client).create('ada', { email: 'a@example.test' });
  await source.redis.pipeline([
    ['rpush', 'list', ...items(101)],
    ['select', '11'],
    ['set', 'other', '1'],
  ]);
  const file = await source.backUp();
  await prepare(target);
  const { keys } = await verifyBackup(file);
  const stop = new AbortController();
  const options = { signal: stop.signal, onProgress: (done) => done === keys && stop.abort() };
  await expect(target.client.restore(() => Readable.from([readFileSync(file)]), options)).rejects.toThrow('again');
  return { ...target, file };
}

it.each([1, 3])('%i partitions refuse other clients until the restore is finished', async (partitions) => {
  const { cluster, client, restore, file } = await interrupted(partitions);
  const calls = [
    () => client.get('balance'),
    () => client.get('balance', { level: 'eventual' }),
    () => client.getMany(['a', 'b', 'c', 'd']),
    () => client.count(),
    () => client.du(),
    () => client.put('balance', '1'),
    () => client.add('balance', 1),
    () => client.delete('balance'),
    () => client.deletePrefix('', { all: true }),
    () => client.atomic().put('a', '1').put('b', '1').put('c', '1').put('d', '1').commit(),
    () => client.transaction(async (tx) => tx.put('a', String(await tx.get('balance')))),
    () => client.lease({ ttlMs: 60_000 }),
    () => client.watch({ prefix: '' }).ready,
    () => buffer(client.backup()),
  ];
  for (const call of calls) await expect(call(), String(call)).rejects.toMatchObject(REFUSAL);
  await using gateway = await serveRedis(cluster, {}, undefined, 0);
  const redis = await gateway.open();
  expect(await redis.call('get', 'balance')).toContain('restore --abandon');
  expect(await redis.call('incr', 'balance')).toContain('restore --abandon');
  expect((await start(['status'], { client }).done).out).toContain('unfinished');

  // The restore shares its client, and so its batches, with calls that are refused.
  let isOver = false;
  const restoring = restore(file, '--no-tokens').finally(() => (isOver = true));
  while (!isOver) await Promise.allSettled([client.get('balance'), client.delete('absent')]);
  expect(await restoring).toMatchObject({ status: 0 });
  expect((await client.get('balance')).text).toBe('500');
});

it('a watch from before the restore continues after it', async () => {
  let watch;
  const { restore, file } = await interrupted(3, ({ client }) => (watch = client.watch({ key: 'balance' })).ready);
  await restore(file, '--no-tokens');
  for await (const event of watch) if (event.text === '500') break;
  expect.assertions(1);
});

it.each([1, 3])('--abandon empties %i partitions, and undoes the settings', async (partitions) => {
  const { client, restore, file } = await interrupted(partitions, (target) =>
    target.client.put(REDIS_DATABASE_1_KEY, ''),
  );
  const abandon = (...words) => start(['restore', '--abandon', ...words], { client }).done;
  expect((await abandon(file)).err).toContain('takes no FILE');
  expect((await abandon('--prefix', 'a')).err).toContain('takes no --prefix');
  expect(await abandon()).toMatchObject({ status: 0 });
  expect(await client.du()).toMatchObject({ keys: 0, bytes: 0 });
  expect(await client.cluster.setHistory({})).toMatchObject({ exclude: [] });
  expect(await client.get(REDIS_DATABASE_1_KEY)).toBeDefined();

  expect(await restore(file, '--no-tokens')).toMatchObject({ status: 0 });
  await expect(client.cluster.abandonRestore()).rejects.toMatchObject({ code: 'bad-request', outcome: 'not-applied' });
  expect((await client.get('balance')).text).toBe('500');
});
