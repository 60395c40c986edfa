/** The retention of deleted collections in a real server with tokens. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:tls';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it, vi } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

const SECRET = 'correct-horse-battery';
const HASHES = 600;

it('a tenant reverts its retained hashes and learns no foreign key, and a purge erases retained pages', async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 2 });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  await admin.cluster.setQuota('app/', { bytes: 4_000_000 });
  const { token } = await admin.tokens.create({ name: 'tenant', role: 'writer', prefixes: ['app/'] });
  const tenant = await cluster.connectWith(token);
  const socket = connect({ host: '127.0.0.1', port: ports[0], ca: cluster.security.read('ca.crt') });
  await once(socket, 'secureConnect');
  using redis = new RespClient(socket);
  await redis.call('auth', cluster.security.adminToken);
  const keys = Array.from({ length: HASHES }, (_, at) => `app/${at}`);
  for (const key of keys) await redis.call('hset', key, 'a', key.padEnd(2000), 'b', key.padStart(2000));
  await redis.call('rpush', 'secret', SECRET.repeat(500));
  const readAll = () => redis.pipeline(keys.map((key) => ['hgetall', key]));
  const before = await readAll();
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime());
  await redis.call('flushdb');
  const owners = () => admin.count({ prefix: mapKeyToBytes(hiddenKinds.owner) });
  await expect.poll(owners, { timeout: WAIT_MS_MAX }).toBe(0);
  await expect.poll(() => admin.cluster.quotas(), { timeout: WAIT_MS_MAX }).toMatchObject([{ bytes: 0 }]);

  const writer = await cluster.connectWith((await admin.tokens.create({ name: 'writer', role: 'writer' })).token);
  await expect(writer.cluster.purgeHistory()).rejects.toMatchObject({ code: 'forbidden' });
  expect(await tenant.revertPrefix('app/', { to })).toMatchObject({ restored: HASHES, skipped: 0, isAtomic: true });
  expect(await readAll()).toEqual(before);
  expect(await admin.cluster.purgeHistory({ key: 'secret', wait: true })).toMatchObject({ holders: [] });

  await admin.cluster.setHistory({ bytes: '1MiB' });
  for (let save = 0; save < 20; save += 1) await admin.put('neighbour', 'x'.repeat(50_000));
  const refusalFor = (client: typeof admin) => client.revertPrefix('app/', { to }).catch(({ message }) => message);
  expect(await refusalFor(admin)).toContain('"neighbour"');
  expect(await refusalFor(tenant)).toMatch(/^(?!.*neighbour).*keys that the token may not read/);

  const node = cluster.node(0);
  await node.kill();
  const files = readdirSync(node.directory, { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  expect(files.filter(({ parentPath, name }) => readFileSync(path.join(parentPath, name)).includes(SECRET))).toEqual(
    [],
  );
});
