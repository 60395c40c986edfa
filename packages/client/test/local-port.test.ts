/** A client with a fixed local port, whose seed is another name of a node's advertised address. */
import { expect, it, onTestFinished } from 'vitest';
import { FakeServer } from '@kvorum/test-support/fake-server';
import { until } from '@kvorum/test-support/until';
import { connect } from '../src/index.ts';

it('reaches the node over one connection from that port, also after losing it', async () => {
  const [server, placeholder] = [await FakeServer.start(), await FakeServer.start()];
  onTestFinished(() => server.stop());
  const localPort = placeholder.address.port;
  await placeholder.stop();
  await using client = await connect({ servers: `localhost:${server.address.port}`, localPort });
  expect(await client.inspect(server.address)).toMatchObject({ node: 1 });
  await client.put('a', '1');
  expect(server.remotePorts).toEqual([localPort]);

  for (const socket of server.sockets) socket.terminate();
  await until(() => server.remotePorts.length > 1);
  expect((await client.get('a'))?.text).toBe('1');
  expect(await client.inspect(server.address)).toMatchObject({ node: 1 });
  expect(new Set(server.remotePorts)).toEqual(new Set([localPort]));
});
