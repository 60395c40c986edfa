/** The forms in which clients and proxies send requests, and the answers to requests that cannot be parsed. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { CLIENT_PATH, settingsWith } from '@kvorum/common';
import { expect, it, onTestFinished } from 'vitest';
import type { Api } from '../../src/adapters/http/api-mount.ts';
import type { WebHandlers } from '../../src/adapters/http/web-server.ts';
import { listen } from '../../src/adapters/http/web-server.ts';
import { fakeNode } from './web-handlers.ts';

const HOST = 'Host: localhost\r\n';
const END = 'Connection: close\r\n\r\n';

/** Answers with the target and the body. */
const echo: Api = {
  serve: (request, response, refusal) =>
    void text(request).then(
      (body) => response.writeHead(refusal?.status ?? 200).end(`<${request.url} ${body}>`),
      () => undefined,
    ),
  close: () => Promise.resolve(),
};

/** Sends the bytes, and returns all that the server sends until it closes the connection. */
async function exchange(sent: string, handlers: Partial<WebHandlers> = {}): Promise<string> {
  const node = { ...fakeNode({}, ['db.example.']), createApi: () => echo, ...handlers };
  const web = await listen({ host: '127.0.0.1', port: 0 }, node);
  onTestFinished(() => web.close());
  const socket = connect(web.address.port, web.address.host);
  await once(socket, 'connect');
  socket.write(sent);
  return text(socket);
}

it.each(['/livez', '/readyz', '/servingz', '/healthz', '/status', '/metrics', '/v1/kv/k', '/ui/'])(
  '%s accepts every ordinary form of request',
  async (path) => {
    const offer = (protocol: string): string => `${HOST}Upgrade: ${protocol}\r\nConnection: Upgrade, close\r\n\r\n`;
    for (const sent of [
      ...['GET', 'HEAD', 'OPTIONS'].map((method) => `${method} ${path} HTTP/1.0\r\n\r\n`),
      `GET ${path} HTTP/1.1\r\nHost: db.example\r\n${END}`,
      `GET ${path} HTTP/1.1\r\nHost: DB.example.:80\r\n${END}`,
      `GET http://db.example:80${path} HTTP/1.1\r\nHost: upstream\r\n${END}`,
      `GET ${path} HTTP/1.1\r\n${offer('h2c')}`,
      `GET ${path} HTTP/1.1\r\n${offer('websocket')}`,
      `GET http://localhost${path} HTTP/1.1\r\n${offer('websocket')}`,
    ])
      expect(await exchange(sent), sent).toMatch(/^HTTP\/1\.1 200 /);
  },
);

it.each(['OPTIONS /', 'OPTIONS *', 'HEAD /'])(
  'the health check "%s" answers 200 while the node serves, and 503 otherwise',
  async (line) => {
    const sent = `${line} HTTP/1.0\r\n\r\n`;
    expect(await exchange(sent)).toMatch(/^HTTP\/1\.1 200 /);
    const { pages } = fakeNode({ serving: () => [{ name: 'serving', trouble: 'the server is shutting down' }] });
    expect(await exchange(sent, { pages })).toMatch(/^HTTP\/1\.1 503 /);
  },
);

it('a target in absolute form keeps its path as it is', async () => {
  const target = '/v1/kv/a//b/../%2F?x=1';
  expect(await exchange(`GET HTTP://localhost${target} HTTP/1.0\r\n\r\n`)).toContain(`<${target} >`);
});

it.each([
  ['Content-Length: 200000', 'v'.repeat(200_000)],
  ['Transfer-Encoding: chunked', `30d40\r\n${'v'.repeat(200_000)}\r\n0\r\n\r\n`],
])('a request that offers an h2c upgrade keeps its body, with %s', async (header, body) => {
  const offer = 'Upgrade: h2c\r\nConnection: Upgrade, close';
  const answer = await exchange(`PUT /v1/kv/k HTTP/1.1\r\n${HOST}${offer}\r\n${header}\r\n\r\n${body}`);
  expect(/ (v+)>/.exec(answer)?.[1]?.length).toBe(200_000);
});

it('a request to the client path without a WebSocket upgrade gets a 400 that says so', async () => {
  const answer = await exchange(`GET ${CLIENT_PATH} HTTP/1.0\r\n\r\n`);
  expect(answer).toMatch(/^HTTP\/1\.1 400 .*\r\n\r\nthe request reached this server without its WebSocket upgrade/s);
});

it.each<[string, number, string]>([
  ['non-ASCII', 400, `GET /v1/kv?prefix=Gö HTTP/1.1\r\n${HOST}\r\n`],
  ['percent-encode spaces', 400, `GET /v1/kv/a b HTTP/1.1\r\n${HOST}\r\n`],
  ['header token', 400, `GET /status HTTP/1.1\r\n${HOST}a b: c\r\n\r\n`],
  ['Content-Length', 400, `PUT /v1/kv/k HTTP/1.1\r\n${HOST}Content-Length: many\r\n\r\n`],
  ['Transfer-Encoding', 400, `PUT /v1/kv/k HTTP/1.1\r\n${HOST}Transfer-Encoding: gzip\r\n\r\nv`],
  ['chunk size', 400, `PUT /v1/kv/k HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked\r\n\r\nxyz\r\n`],
  ['exceed 16384 bytes', 431, `GET /status HTTP/1.1\r\n${HOST}Cookie: ${'c'.repeat(500_000)}\r\n\r\n`],
  ['HTTP/2', 400, 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
  ['PROXY protocol', 400, 'PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\n'],
  ['does not use TLS', 400, '\u0016\u0003\u0001'],
  ['100-continue', 417, `GET /status HTTP/1.1\r\n${HOST}Expect: more\r\n${END}`],
])('a malformed request gets a reason: %s', async (reason, status, sent) => {
  expect(await exchange(sent)).toMatch(new RegExp(`^HTTP/1.1 ${status} .*\\{"error":"[^"]*${reason}`, 's'));
});

it('a request whose headers do not arrive in time gets 408 with "request-timeout"', async () => {
  const settings = settingsWith({ timings: { headersTimeoutMs: 50 } });
  expect(await exchange('GET /status HTTP/1.1\r\n', { settings })).toMatch(/^HTTP\/1\.1 408 .*"request-timeout"/s);
});

it('the refusal of malformed input does not replace the response to the request before it', async () => {
  const answer = await exchange(`PUT /v1/kv/k HTTP/1.1\r\n${HOST}Content-Length: 2\r\n\r\nvalue\r\n\r\n`);
  expect(answer).toMatch(/^HTTP\/1\.1 200 .*<\/v1\/kv\/k va>.*HTTP\/1\.1 400 /s);
});
