/** Bad input gets a 4xx or a closed connection, and applies nothing. */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import fc from 'fast-check';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Call } from '../src/index.ts';
import { route } from '../src/index.ts';
import type { TestApi, TestApiOptions } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

const MIB = 1024 * 1024;
let cluster: TestCluster;
let api: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  api = await serveApi(cluster);
});
afterEach(async () => expect(await cluster.client.count()).toBe(0));
afterAll(async () => {
  await api.close();
  await cluster.close();
});

async function serve(options: TestApiOptions): Promise<TestApi> {
  const own = await serveApi(cluster, options);
  onTestFinished(() => own.close());
  return own;
}

const head = (line: string, ...headers: string[]) => [`${line} HTTP/1.1`, 'Host: x', ...headers, '', ''].join('\r\n');

/** A raw connection that has sent `sent`. */
function open(sent: string, { port } = api) {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  const closed = new Promise((resolve) => socket.once('close', resolve));
  let received = '';
  socket.on('data', (chunk: Buffer) => (received += chunk.toString())).write(sent);
  onTestFinished(() => void socket.destroy());
  const receive = async (pattern: RegExp): Promise<string> => {
    while (!pattern.test(received)) await once(socket, 'data');
    return received;
  };
  return { socket, closed, receive };
}

it.each([
  ['PUT /v1/kv/a%', 400, 'percent-encoding'],
  ['PUT /v1/kv/a%zz', 400, 'percent-encoding'],
  ['PUT /v1/kv/a#b', 400, '%23'],
  ['PUT /v1/kv/', 400, 'empty'],
  [`PUT /v1/kv/${'k'.repeat(1025)}`, 413, '1024'],
  ['PUT /v1/kv/a?tll=1s', 400, 'unknown query parameter "tll"'],
  ['PUT /v1/kv/a?__proto__=1', 400, 'unknown query parameter'],
  ['PUT /v1/kv/a?ttl=1s&ttl=2s', 400, 'repeated'],
  ['PUT /v1/kv/a?ttl=10', 400, 'with a unit'],
  ['PUT /v1/kv/a?ttl=', 400, 'with a unit'],
  ['PUT /v1/kv/a?ttl=0', 400, 'from 100ms to 3650000d'],
  ['PUT /v1/kv/a?ttl=1s&keepTtl=true', 400, 'only one of'],
  ['PUT /v1/kv/a?lease=', 400, 'lease'],
  ['PUT /v1/kv/a?lock=l', 400, 'both lock and token'],
  ['PUT /v1/kv/a?after=x', 400, 'session token'],
  ['PUT /v1/ttl/a', 400, 'ttl is missing'],
  ['POST /v1/add/a?delta=1.5', 400, '64-bit'],
  ['POST /v1/add/a?delta=9223372036854775808', 400, '64-bit'],
  ['GET /v1/kv/a?level=strong', 400, 'level must be'],
  ['GET /v1/kv?prefix=%f', 400, 'percent-encoding'],
  ['GET /v1/kv?limit=1001', 400, 'from 1 to 1000'],
  ['GET /v1/kv?page=YQ&snapshot=true', 400, 'a snapshot lasts for one page'],
  ['GET /v1/kv?page=*', 400, 'page must be'],
  ['GET /v1/kv?separator=', 400, 'separator is empty'],
  ['GET /v1/kv?separator=/&snapshot=true', 400, 'only one of snapshot and separator'],
  ['DELETE /v1/kv', 400, 'all=true'],
  ['POST /v1/kv/a', 405, 'use GET, HEAD, PUT, DELETE'],
  ['GET /v1/other', 404, 'openapi.json'],
])('refuses %s', async (line, status, reason) => {
  const [method = '', path = ''] = line.split(' ');
  const error = expect.stringContaining(reason) as string;
  expect(await api.send(method, path)).toMatchObject({ status, json: { error, outcome: 'not-applied' } });
});

const operation = (fields: string) => `{"operations":[{"type":"put","key":"a","value":"v"},{${fields}}]}`;

it.each([
  ['not valid JSON', ''],
  ['not valid JSON', '{"operations":['],
  ['not UTF-8', Buffer.from([0x22, 0xff, 0x22])],
  ['nested more than', '['.repeat(MIB)],
  ['values', `[${'0,'.repeat(MIB)}0]`],
  ['body must be an object', 'null'],
  ['unknown field "__proto__"', '{"__proto__":{}}'],
  ['exactly one of', '{"checks":[{"key":"a","version":1,"exists":true}]}'],
  ['operations[1] needs the field value', operation('"type":"put","key":"b"')],
  ['operations[1].key must be a string', operation('"type":"get","key":"\\ud800"')],
  ['both key and keyBase64', operation('"type":"get","key":"a","keyBase64":"YQ=="')],
  ['standard base64', operation('"type":"get","keyBase64":"Y Q"')],
  ['which delete does not take', operation('"type":"delete","key":"a","ttlMs":1000')],
  ['64-bit', operation('"type":"add","key":"n","delta":9223372036854775808')],
])('refuses a transaction: %s', async (reason, body) => {
  const error = expect.stringContaining(reason) as string;
  expect(await api.send('POST', '/v1/txn', { body })).toMatchObject({ status: 400, json: { error } });
});

it('answers arbitrary targets and bodies without an internal error', async () => {
  const pieces = ['/', '%', '%25', '%ff', '?', '&', '=', '*', ':', ';', 'kv', 'ttl', 'limit', 'level', 'after', '1'];
  const target = fc.array(fc.constantFrom(...pieces)).map((chosen) => `/v1/kv${chosen.join('')}`);
  const property = fc.asyncProperty(target, fc.json(), async (path, body) => {
    expect([200, 400, 404]).toContain((await api.send('GET', path)).status);
    expect(await api.send('POST', '/v1/txn', { body })).toMatchObject({ status: 400 });
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

it('refuses a body that would be ignored or misread', async () => {
  expect(await api.send('POST', '/v1/add/a', { body: 'delta=5' })).toMatchObject({ status: 400 });
  const headers = { 'content-encoding': 'gzip' };
  expect(await api.send('PUT', '/v1/kv/a', { body: 'v', headers })).toMatchObject({ status: 415 });
  const partial = { body: 'v', headers: { 'content-range': 'bytes 6-6/11' } };
  expect(await api.send('PUT', '/v1/kv/a', partial)).toMatchObject({ status: 400 });
});

it.each(['gzip, chunked', 'identity, chunked'])('refuses the transfer coding %s', async (coding) => {
  const answer = await api.send('PUT', '/v1/kv/a', { body: 'v', headers: { 'transfer-encoding': coding } });
  expect(answer).toMatchObject({ status: 501, json: { code: 'unsupported', outcome: 'not-applied' } });
});

it('answers OPTIONS with the methods of the path', async () => {
  const allow = 'GET, HEAD, PUT, DELETE';
  expect(await api.send('OPTIONS', '/v1/kv/a?any=1')).toMatchObject({ status: 204, headers: { allow } });
  expect(await api.send('OPTIONS', '/v1/nothing')).toMatchObject({ status: 404 });
});

it.each([{}, { 'transfer-encoding': 'chunked' }, { connection: 'close' }])(
  'takes the largest value and refuses a larger one, with %j',
  async (headers) => {
    const body = Buffer.alloc(MIB, 'abcdefg');
    for (const size of [MIB + 1, 8 * MIB]) {
      const answer = await api.send('PUT', '/v1/kv/a', { body: Buffer.alloc(size), headers });
      expect(answer).toMatchObject({ status: 413, json: { code: 'too-large' } });
    }
    await api.send('PUT', '/v1/kv/a', { body, headers });
    expect((await api.send('GET', '/v1/kv/a')).bytes.equals(body)).toBe(true);
    await cluster.client.delete('a');
  },
);

it('sends 100 Continue only if the announced body is within the size limit', async () => {
  const refused = open(head('PUT /v1/kv/a', 'Expect: 100-continue', `Content-Length: ${2 * MIB}`));
  expect(await refused.receive(/\}/)).toMatch(/^HTTP\/1.1 413/);
  const accepted = open(head('PUT /v1/kv/a', 'Expect: 100-continue', 'Content-Length: 1'));
  await accepted.receive(/100 Continue/);
  accepted.socket.write('v');
  expect(await accepted.receive(/\}/)).toContain('200 OK');
  await cluster.client.delete('a');
});

it('ends a stalled upload, and applies no truncated one', async () => {
  const own = await serve({ timings: { headersTimeoutMs: 50 } });
  const truncated = open(`${head('PUT /v1/kv/a', 'Content-Length: 9')}half`, own);
  truncated.socket.end();
  await truncated.closed;
  const stalled = open(`${head('PUT /v1/kv/a', 'Content-Length: 9')}half`, own);
  expect(await stalled.receive(/\}/)).toMatch(/^HTTP\/1.1 408/);
  await stalled.closed;
});

it('answers 408 to an upload that is slower than the minimum rate', async () => {
  const own = await serve({ timings: { headersTimeoutMs: 60_000, httpTransferMsMax: 50 } });
  const slow = open(`${head('PUT /v1/kv/a', 'Content-Length: 9')}half`, own);
  expect(await slow.receive(/\}/)).toMatch(/^HTTP\/1.1 408.*advanced by less than 16384 bytes/s);
  await slow.closed;
});

it('bounds the memory of uploads, and frees it when their connections close', async () => {
  const own = await serve({ limits: { httpBufferedBytesMax: MIB }, timings: { headersTimeoutMs: 60_000 } });
  const status = async (bytes: number) => (await own.send('POST', '/v1/txn', { body: ' '.repeat(bytes) })).status;
  const hog = open(head('PUT /v1/kv/a', `Content-Length: ${MIB}`, 'Expect: 100-continue'), own);
  await hog.receive(/100 Continue/);
  await new Promise((written) => hog.socket.write('x'.repeat(MIB / 4), written));
  await expect.poll(() => status(0.9 * MIB), { timeout: 30_000 }).toBe(503);
  expect(await status(100)).toBe(400);
  hog.socket.destroy();
  await expect.poll(() => status(0.9 * MIB), { timeout: 30_000 }).toBe(400);
});

it('disconnects a slow reader when another reply needs its memory', async () => {
  // More than the kernel buffers.
  const body = Buffer.alloc(32 * MIB);
  const handle = () => ({ status: 200, headers: {}, body });
  const large = route({ method: 'GET', path: '/large', id: 'large', summary: '', responses: {}, handle });
  const own = await serve({ routes: [large], limits: { httpBufferedBytesMax: 48 * MIB } });
  const slow = open(head('GET /large'), own);
  await slow.receive(/200 OK/);
  slow.socket.pause();
  await expect.poll(async () => (await own.send('GET', '/large')).status, { timeout: 30_000 }).toBe(200);
  slow.socket.resume();
  await slow.closed;
  expect(slow.socket.bytesRead).toBeLessThan(body.length);
});

it('runs pipelined requests in order', async () => {
  const put = `${head('PUT /v1/kv/a', 'Content-Length: 5')}first`;
  const { receive } = open([put, head('GET /v1/kv/a'), head('DELETE /v1/kv/a'), head('GET /v1/kv/a')].join(''));
  expect(await receive(/not-found/)).toMatch(/"version".*first.*"existed":true.*404/s);
});

it("aborts a handler's signal when the caller disconnects, and when the API closes", async () => {
  const signals: AbortSignal[] = [];
  const handle = async ({ signal, response }: Call): Promise<undefined> => {
    signals.push(signal);
    response.write('waiting');
    await once(signal, 'abort');
  };
  const routes = [route({ method: 'GET', path: '/wait', id: 'wait', summary: '', responses: {}, handle })];
  const own = await serve({ routes });
  const leaving = open(head('GET /wait'), own);
  await leaving.receive(/waiting/);
  await open(head('GET /wait'), own).receive(/waiting/);
  leaving.socket.destroy();
  await expect.poll(() => signals.map(({ aborted }) => aborted), { timeout: 30_000 }).toEqual([true, false]);
  await own.close();
  expect(signals[1]?.aborted).toBe(true);
});
