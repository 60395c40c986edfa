/** A revert says which keys come back without their TTL. */
import { expect, it, vi } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, run } = useCluster();
const ttlMs = 600_000;

it('counts the keys that a prefix revert leaves permanent, in the preview and in the result', async () => {
  const { client } = cluster();
  for (const key of ['deleted', 'overwritten', 'touched-since', 'kept']) await client.put(`a/${key}`, 'old', { ttlMs });
  await client.put('a/permanent', 'old');
  await client.put('a/touched-before', 'old');
  await client.touch('a/touched-before', ttlMs);
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime() + 1, { interval: 1 });
  for (const key of ['deleted', 'permanent', 'touched-before']) await client.delete(`a/${key}`);
  for (const key of ['overwritten', 'touched-since']) await client.put(`a/${key}`, 'new');
  await client.touch('a/touched-since', ttlMs);
  await client.put('a/kept', 'new', { keepTtl: true });

  const words = ['revert', '--prefix', 'a/', '--to', to.toISOString()];
  const preview = await run([...words, '--restore-ttl', '--dry-run'], { json: true });
  expect(objectsOf(preview.out).at(-1)).toMatchObject({ restored: 6, withoutTtl: 1 });
  const { out } = await run(words);
  expect(out).toContain('3 keys had a TTL, and would come back without one');
  expect(out).toContain('OK 6 keys restored (3 without TTL), 0 deleted');
  const permanent = [];
  for await (const { keyText } of client.keys({ prefix: 'a/' }))
    if ((await client.ttl(keyText)).expiresInMs === undefined) permanent.push(keyText);
  expect(permanent).toEqual(['a/deleted', 'a/overwritten', 'a/permanent', 'a/touched-before']);
});

it('says so for one key, unless it keeps a TTL or gets its own back', async () => {
  const { client } = cluster();
  const { version } = await client.put('one', 'old', { ttlMs });
  await client.put('one', 'new', { keepTtl: true });
  expect(await client.revert('one', version)).not.toHaveProperty('isTtlLost');
  await client.delete('one');
  expect((await run(['revert', 'one', String(version)])).out).toMatch(/^OK version \d+, without the TTL that it had/);
  expect(await client.revert('one', version, { restoreTtl: true })).not.toHaveProperty('isTtlLost');
});
