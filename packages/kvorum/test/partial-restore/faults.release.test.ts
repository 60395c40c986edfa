/** Partial restores that meet a quota, never regain a lost connection, or have a token with prefixes. */
import { buffer } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { fileOf, items, startRig } from './rig.ts';

/** The list takes several transactions. */
async function startFilled() {
  const rig = await startRig();
  await rig.redis.pipeline([
    ['rpush', 'a/list', ...items(800, 1100)],
    ['mset', 'a/text', 'saved', 'b/text', 'saved'],
    ['select', '3'],
    ['sadd', 'a/set', ...items(100)],
    ['select', '0'],
  ]);
  return { ...rig, file: await rig.backUp() };
}

test('a run that dies after any transaction leaves the old or the new list, and a rerun completes it', async () => {
  const { cluster, redis, restore, file } = await startFilled();
  const read = () => redis.call('lrange', 'a/list', '0', '-1');
  const saved = await read();
  let survived = 0;
  for (let status = -1; status !== 0; survived += 1) {
    await redis.pipeline([
      ['ltrim', 'a/list', '0', '99'],
      ['set', 'a/text', 'bad'],
    ]);
    const damaged = await read();
    const client = await cluster.connect();
    const atomic = client.atomic.bind(client);
    let begun = 0;
    vi.spyOn(client, 'atomic').mockImplementation(() => {
      if (begun === survived) void client.close({ timeoutMs: 0 });
      begun += 1;
      return atomic();
    });
    ({ status } = await start(['restore', file, '--prefix', 'a/', '--overwrite'], { client }).done);
    expect([damaged, saved].includes(await read())).toBe(true);
    expect((await restore(file, '--prefix a/ --overwrite')).status).toBe(0);
    expect((await read()) === saved).toBe(true);
  }
  expect(survived).toBeGreaterThan(3);
}, 120_000);

test('a full quota stops the restore with status 1, or 4 after some writes, and --delete makes room', async () => {
  const { client, restore, backUp } = await startRig(1);
  const fill = (prefix: string) => Promise.all(items(20, 2).map((name) => client.put(prefix + name, '1')));
  await fill('a/saved');
  const file = await backUp();
  await client.deletePrefix('a/');
  await fill('a/junk');
  await client.cluster.setQuota('a/', { keys: 20 });
  const refused = await restore(file, '--prefix a/');
  expect(refused).toMatchObject({ status: 1, err: expect.stringMatching(/quota exceeded.*nothing was changed/) });
  await client.cluster.setQuota('a/', { keys: 25 });
  const stopped = await restore(file, '--prefix a/');
  expect(stopped).toMatchObject({ status: 4, err: expect.stringMatching(/quota exceeded.*5 of 20 changes.*again/) });
  expect((await restore(file, '--prefix a/ --delete')).out).toContain('OK 15 keys created, 0 overwritten, 20 deleted');
}, 60_000);

test('a token with prefixes restores its own prefix in any database, and no other', async () => {
  const { file, redis, client: source } = await startFilled();
  await redis.call('lpop', 'a/list');
  const later = await fileOf(source.backup());
  const cluster = await Cluster.form(testBench(), 1, { partitions: 2, mode: 'secured' });
  const admin = await cluster.connectWith(String(cluster.security.read('admin.token')).trim());
  await admin.cluster.setQuota('a/', { keys: 1000 });
  const { token } = await admin.tokens.create({ name: 'app', role: 'writer', prefixes: ['a/'] });
  const client = await cluster.connectWith(token);
  const restore = (from: string, flags: string) => start(['restore', from, ...flags.split(' ')], { client }).done;

  expect((await restore(file, '--prefix b/')).status).toBe(5);
  expect((await restore(file, '--prefix a/')).out).toContain('OK 2 keys created');
  expect((await restore(file, '--prefix a/ --database 3')).out).toContain('OK 1 key created');
  await client.put('a/extra', '1');
  expect((await restore(later, '--prefix a/ --overwrite --delete')).out).toContain(
    'OK 0 keys created, 1 overwritten, 1 deleted',
  );
  // --delete relies on this: no backup holds only a token's prefixes.
  await expect(buffer(client.backup({ snapshot: false }))).rejects.toMatchObject({ code: 'forbidden' });
}, 60_000);
