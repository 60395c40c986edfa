/** Requests to the local servers use neither `fetch` nor the global agent, which may lead to a proxy. */
import { once } from 'node:events';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { proxy } from '../src/control/proxy.ts';
import { ServerProcess } from '../src/server-process.ts';

async function serve(handler) {
  const server = http.createServer(handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return server.address().port;
}

test('probes and the dashboard reach a server directly', async () => {
  const refuse = () => expect.unreachable('the request has used a global client');
  vi.spyOn(http.globalAgent, 'addRequest').mockImplementation(refuse);
  vi.spyOn(globalThis, 'fetch').mockImplementation(refuse);
  onTestFinished(() => vi.restoreAllMocks());
  const port = await serve(({ url }, response) => response.writeHead(url === '/healthz' ? 503 : 200).end('{"node":1}'));
  const server = new ServerProcess({ name: 'n1', host: '127.0.0.1', port, dataDir: 'unused', join: undefined });
  expect([await server.isReady(5000), await server.isHealthy()]).toEqual([true, false]);
  expect(await server.status()).toEqual({ node: 1 });

  const dashboardPort = await serve((request, response) => proxy(request, response, { find: async () => server }));
  const [reply] = await once(http.get(`http://127.0.0.1:${dashboardPort}/status`, { agent: false }), 'response');
  expect(await text(reply)).toBe('{"node":1}');
});
