/** `kvorum cluster clients`, and the admission of clients, on real servers. */
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect } from '@kvorum/client';
import type { NodeClients } from '@kvorum/client/internal';
import { clientsOf } from '@kvorum/client/internal';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, identityHeaders } from '@kvorum/common';
import { expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { outputOf } from '@kvorum/test-support/servers/release';

const NAME = '<b>Zoë’s</b> 100%';

it('lists and disconnects named clients of every protocol', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 2, { partitions: 1 });
  const redisPort = await freePort();
  cluster.start(0, { flags: ['--redis-port', `${redisPort}`] });
  cluster.start(1);
  await cluster.healthy();
  const node = cluster.node(0);
  const clients = (...args: string[]) => node.kvorum('cluster', 'clients', ...args);
  const headers = { 'kvorum-client-name': encodeURIComponent(NAME) };

  const client = await cluster.connect({ servers: node.endpoint, name: NAME });
  await client.watch({ key: 'k' }).ready;
  const stream = await fetch(`http://${node.endpoint}/v1/watch?key=k`, { headers });
  const redis = connectTcp(redisPort, node.address.host).on('error', () => undefined);
  await once(redis.setNoDelay().resume(), 'connect');
  redis.write('CLIENT SETNAME cache\r\n');
  await once(redis, 'data');
  const target = identityHeaders({ clusterId: client.layout?.clusterId ?? '', node: 2 });
  const relayed = new WebSocket(`ws://${node.endpoint}${CLIENT_PATH}`, CLIENT_SUBPROTOCOL, {
    headers: { ...target, 'kvorum-client-name': 'remote', 'x-forwarded-for': '192.0.2.7' },
  });
  bench.atEnd(() => relayed.terminate());
  await once(relayed, 'open');

  const { nodes } = JSON.parse(await outputOf(clients('--json'))) as { nodes: NodeClients[] };
  const groups = nodes.flatMap((each) => each.groups.map((group) => ({ node: each.node, ...group })));
  for (const expected of [
    { node: 'n1', name: NAME, protocol: 'websocket', connections: 1 },
    { name: NAME, protocol: 'websocket', watches: 1 },
    { node: 'n1', name: NAME, protocol: 'http', watches: 1 },
    { node: 'n1', name: 'cache', protocol: 'redis', connections: 1 },
    { node: 'n1', name: 'remote', protocol: 'relay' },
    { node: 'n2', name: 'remote', protocol: 'websocket', address: '192.0.2.7', via: node.address.host },
  ])
    expect(groups).toContainEqual(expect.objectContaining(expected));
  const pages = ['/status', '/metrics'].map(async (page) => (await fetch(`http://${node.endpoint}${page}`)).text());
  expect((await Promise.all(pages)).join()).not.toContain('Zoë');

  const ended = Promise.all([once(redis, 'close'), expect(stream.text()).rejects.toThrow('terminated')]);
  expect(await clients('--disconnect')).toMatchObject({ status: 1 });
  expect(await outputOf(clients('--node', 'n1', '--address', node.address.host, '--disconnect'))).toMatch(
    /^NODE +TOKEN[^]+ <b>Zoë’s<\/b> 100% +http [^]+OK closed \d+ connections/,
  );
  await ended;
  await client.put('k', 'after');

  const invalid = await fetch(`http://${node.endpoint}/v1/kv/k`, { headers: { 'kvorum-client-name': 'a%1Bb' } });
  expect(invalid.status).toBe(400);
  await using untidy = await connect(node.endpoint, { name: `a\n${'b'.repeat(125)}\u{1f600}` });
  const [listed] = await clientsOf(untidy, {}, {});
  expect(listed?.groups.map(({ name }) => name)).toContain(`a ${'b'.repeat(125)} `);
});

it('admits an admin and another token to a node that one token has filled, and names that token', async () => {
  const cluster = await Cluster.form(testBench(), 1, {
    mode: 'secured',
    partitions: 1,
    flags: ['--connections-max', '8'],
  });
  const node = cluster.node(0);
  const [shop, mail] = await Promise.all([node.createToken('shop', 'writer'), node.createToken('mail', 'writer')]);
  for (let count = 0; count < 8; count += 1) await cluster.connectWith(shop);

  const modest = await cluster.connectWith(mail);
  await modest.put('k', 'v');
  await node.server.logged(/limit of connections, and refused some to token shop at /);
  expect(await clientsOf(modest, {}, {})).toMatchObject([{ groups: [{ token: 'mail', connections: 1 }] }]);
  await expect(clientsOf(modest, { disconnect: true }, {})).rejects.toMatchObject({ code: 'forbidden' });
  expect(await outputOf(node.kvorum('cluster', 'clients'))).toMatch(/^n1 +shop +\S+ +- +websocket +6 /m);
});
