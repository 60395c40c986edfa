/**
 * A client that can reach one port of a cluster, and addresses that lead somewhere else.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { connect } from '@kvorum/client';
import { CLIENT_PATH, CLIENT_SUBPROTOCOL, identityHeaders } from '@kvorum/common';
import { expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { mockClientDns, underHostNames } from '@kvorum/test-support/servers/host-names';

it('runs every call through one port of five nodes, also after a node has died', async () => {
  const cluster = await Cluster.form(testBench(), 5, underHostNames());
  mockClientDns((resolve) => setImmediate(resolve, false));
  await using client = await connect({ servers: cluster.node(1).endpoint, timeoutMs: 30_000 });
  const keys = Array.from({ length: 100 }, (_, index) => `key-${index}`);
  await Promise.all(keys.map((key) => client.put(key, key)));
  expect(await client.get('key-7', { level: 'session' })).toMatchObject({ text: 'key-7' });
  expect(await client.verify()).toMatchObject({ keys: 100, differing: 0 });
  expect(await client.cluster.finalize()).toMatchObject({ changed: false });
  for (const { id, address } of client.layout?.nodes ?? []) expect((await client.inspect(address)).node).toBe(id);

  await cluster.server(3).end('SIGKILL');
  const backup = await buffer(client.backup());
  await Promise.all(keys.map((key) => client.delete(key)));
  expect(await client.restore(() => Readable.from([backup]))).toBe(100);
});

it('does not follow an advertised address into another cluster', async () => {
  const bench = testBench();
  const near = await Cluster.form(bench, 1);
  const far = await Cluster.form(bench, 1, { flags: ['--advertise', near.node(0).endpoint] });
  await using nearClient = await connect({ servers: near.node(0).endpoint });
  await using farClient = await connect({ servers: far.node(0).endpoint });
  await nearClient.put('owner', 'near');
  expect(await farClient.get('owner')).toBeUndefined();
  await farClient.put('owner', 'far');
  expect(await nearClient.get('owner')).toMatchObject({ text: 'near' });

  await far.server(0).end('SIGKILL');
  await expect(farClient.delete('owner', { timeoutMs: 1000 })).rejects.toThrow();
  expect(await nearClient.get('owner')).toMatchObject({ text: 'near' });
});

it('relays only to members of its own cluster, and says when one is down', async () => {
  const cluster = await Cluster.form(testBench(), 2);
  const { clusterId } = await cluster.server(0).status();
  const statusOf = (target: { clusterId: string; node: number }): Promise<number | undefined> =>
    new Promise((resolve) => {
      const url = `ws://${cluster.node(0).endpoint}${CLIENT_PATH}`;
      const socket = new WebSocket(url, CLIENT_SUBPROTOCOL, { headers: identityHeaders(target) });
      socket.on('upgrade', ({ statusCode }) => resolve(statusCode)).on('open', () => socket.close());
      socket.on('unexpected-response', (_, response) => resolve(response.resume().statusCode));
    });
  expect(await statusOf({ clusterId, node: 2 })).toBe(101);
  await until(
    'the end of the relayed connection',
    WAIT_MS_MAX,
    async () => (await cluster.server(1).status()).clients === 0,
  );
  expect(await statusOf({ clusterId, node: 9 })).toBe(502);
  expect(await statusOf({ clusterId: 'other', node: 2 })).toBe(404);
  await cluster.server(1).end('SIGKILL');
  expect(await statusOf({ clusterId, node: 2 })).toBe(502);
});
