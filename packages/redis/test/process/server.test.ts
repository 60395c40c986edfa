/** The Redis port of real servers: TLS, tokens, and the start and end of the process. */
import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect, it } from 'vitest';
import { testBench } from '../../../server/test/process/support/bench.ts';
import { formRedisCluster } from '../support/redis-cluster.ts';
import { RespClient } from '../support/resp-client.ts';

it('needs TLS and a token, applies its role and prefixes, and closes an idle connection when it is revoked', async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 2 });
  const [port = 0] = ports;
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const shop = await admin.tokens.create({ name: 'shop', role: 'writer', prefixes: ['shop/'] });
  const viewer = await admin.tokens.create({ name: 'viewer', role: 'reader' });
  await admin.put('secret', 'hidden');

  using plain = await RespClient.open(port);
  expect(await plain.call('auth', shop.token)).toMatch(/^-ERR this server requires TLS/);

  const socket = connect({ host: '127.0.0.1', port, ca: cluster.security.read('ca.crt') });
  await once(socket, 'secureConnect');
  using redis = new RespClient(socket);
  const replies = await redis.pipeline([
    ['get', 'shop/a'],
    ['auth', 'wrong'],
    ['auth', viewer.token],
    ['mget', 'secret', 'absent'],
    ['set', 'shop/a', '0'],
    ['auth', 'default', shop.token],
    ['set', 'shop/a', '1'],
    ['set', 'other', '1'],
    ['eval', "redis.call('incr', 'shop/a') return redis.pcall('get', 'sec' .. 'ret')", 0],
    ['keys', '*'],
    ['incr', 'shop/a'],
  ]);
  expect(replies.map((reply) => reply.split(/\s/)[0]).join(' ')).toBe(
    '-NOAUTH -WRONGPASS +OK *2 -NOPERM +OK +OK -NOPERM -NOPERM -NOPERM :2',
  );

  await admin.tokens.revoke('shop');
  expect(await redis.next()).toBe('closed');
});

it('answers every write that it has applied before it shuts down, and names a port that is taken', async () => {
  const bench = testBench();
  const { cluster, ports, start } = await formRedisCluster(bench, 1, { partitions: 2 });
  const [port = 0] = ports;
  const second = bench.start('-p', '0', '--data-dir', bench.directory('second'), '--redis-port', `${port}`);
  expect(await second.exited).toMatchObject({ code: 1 });
  expect(second.raw.join()).toContain('choose another port with --redis-port');

  using redis = await RespClient.open(port);
  let last = await redis.call('incr', 'count');
  const ended = cluster.server(0).end('SIGTERM');
  for (let reply = last; reply !== 'closed'; reply = await redis.call('incr', 'count')) last = reply;
  expect(await ended).toMatchObject({ code: 0 });
  start(0);
  await cluster.healthy();
  using again = await RespClient.open(port);
  expect(await again.call('incrby', 'count', 0)).toBe(last);
});
