/** A token that has used up a resource of the HTTP API gives way to another token. */
import { EventEmitter, once } from 'node:events';
import type { ClientRequest, IncomingMessage, ServerResponse } from 'node:http';
import { request } from 'node:http';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it, onTestFinished } from 'vitest';
import { EventStreams } from '../src/event-streams.ts';
import { route } from '../src/index.ts';
import type { Call } from '../src/route.ts';
import { serveApi } from './support/test-api.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const [GREEDY, MODEST] = [{ authorization: 'Bearer greedy' }, { authorization: 'Bearer modest' }];

async function serve(httpBufferedBytesMax: number) {
  const cluster = await startTestCluster();
  const large = route({
    method: 'GET',
    path: '/large/{mib}',
    id: 'large',
    summary: '',
    responses: {},
    handle: ({ name }) => ({ status: 200, headers: {}, body: new Uint8Array(Number(Buffer.from(name)) * MIB) }),
  });
  /** Each request waits for the event `finish`. */
  const handler = new EventEmitter();
  const slow = route({
    method: 'PUT',
    path: '/slow',
    id: 'slow',
    summary: '',
    responses: {},
    body: 'bytes',
    async handle({ response }) {
      handler.emit('start', response);
      await once(handler, 'finish');
      return { status: 204, headers: {} };
    },
  });
  const credentials = [GREEDY.authorization, MODEST.authorization];
  const api = await serveApi(cluster, { credentials, routes: [large, slow], limits: { httpBufferedBytesMax } });
  onTestFinished(async () => {
    await api.close();
    await cluster.close();
  });
  const start = (method: string, path: string): ClientRequest =>
    request(`${api.url}${path}`, { method, headers: GREEDY }).on('error', () => undefined);
  return { api, start, handler };
}

it("reclaims memory from one token's unfinished uploads for another token's write", async () => {
  const { api, start } = await serve(128 * KIB);
  const uploads = Array.from({ length: 5 }, () => start('PUT', '/v1/kv/k'));
  for (const upload of uploads) upload.write(new Uint8Array(32 * KIB));
  const [refusal] = (await Promise.race(uploads.map((upload) => once(upload, 'response')))) as [IncomingMessage];
  expect(refusal.statusCode).toBe(503);
  const answer = await api.send('PUT', '/v1/kv/k', { headers: MODEST, body: new Uint8Array(40 * KIB) });
  expect(answer.status).toBe(200);
});

it("reclaims memory from one token's unread reply for another token's read", { tags: 'release' }, async () => {
  const { api, start } = await serve(32 * MIB);
  const [unread] = (await once(start('GET', '/large/32').end(), 'response')) as [IncomingMessage];
  expect((await api.send('GET', '/large/1', { headers: MODEST })).status).toBe(200);
  await expect(finished(unread.resume())).rejects.toThrow('aborted');
});

it('counts a body until its handler ends, although its connection has closed', async () => {
  const { api, start, handler } = await serve(128 * KIB);
  const body = new Uint8Array(100 * KIB);
  const put = async () => (await api.send('PUT', '/v1/kv/k', { headers: GREEDY, body })).status;
  const gone = start('PUT', '/slow').end(body);
  const [response] = (await once(handler, 'start')) as [ServerResponse];
  gone.destroy();
  await once(response, 'close');
  expect(await put()).toBe(503);
  handler.emit('finish');
  expect(await put()).toBe(200);
});

it("serves a token's listing before the queued listings of a busier token", async () => {
  await using cluster = await startTestCluster();
  const arrivals = new EventEmitter();
  let arrived = 0;
  const served: unknown[] = [];
  const listing = route({
    method: 'GET',
    path: '/listing',
    id: 'listing',
    summary: '',
    responses: {},
    query: { arrived: { description: '', schema: {}, parse: () => arrivals.emit(`${(arrived += 1)}`) } },
    concurrencyMax: 1,
    async handle({ request }) {
      served.push(request.headers.authorization);
      if (arrived < 5) await once(arrivals, '5');
      return { status: 204, headers: {} };
    },
  });
  const api = await serveApi(cluster, { credentials: [GREEDY.authorization, MODEST.authorization], routes: [listing] });
  const list = (headers: typeof GREEDY) => api.send('GET', '/listing?arrived=1', { headers });
  await Promise.all([GREEDY, GREEDY, GREEDY, GREEDY, MODEST].map(list));
  await api.close();
  expect(served.slice(0, 2)).toContain(MODEST.authorization);
});

it("serves a token's count while another token's counts fill the concurrency limit", async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const events = new EventEmitter();
  let held = 0;
  const count = route({
    method: 'GET',
    path: '/count',
    id: 'count',
    summary: '',
    responses: {},
    concurrencyMax: 4,
    async handle({ request }) {
      if (request.headers.authorization === GREEDY.authorization) {
        events.emit(`${(held += 1)}`);
        if (held <= 4) await once(events, 'finish');
      }
      return { status: 204, headers: {} };
    },
  });
  const api = await serveApi(cluster, { credentials: [GREEDY.authorization, MODEST.authorization], routes: [count] });
  const greedy = Array.from({ length: 6 }, () => api.send('GET', '/count', { headers: GREEDY }));
  await once(events, '4');
  expect([(await api.send('GET', '/count', { headers: MODEST })).status, held]).toEqual([204, 4]);
  events.emit('finish');
  await Promise.all(greedy);
  await api.close();
});

it.each([
  ['exceeds the budget of unsent events', 110, []],
  ['takes the memory of unsent events beyond its overdraft', 200, ['greedy']],
])('%s', async (_, greedyKib, losers) => {
  const streams = new EventStreams(settingsWith({ limits: { httpBufferedBytesMax: 100 * KIB } }));
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const refused: string[] = [];
  /** Resolves when the stream has been given an event, which it never reads. */
  const stall = (token: string, bytes: number) =>
    new Promise<void>((write) => {
      const stub = { writeHead: () => 0, write, end: () => 0, destroy: () => 0, writableLength: bytes };
      const response = Object.assign(new EventEmitter(), stub);
      const account = unlistedAccount([token], () => refused.push(token));
      const events = Readable.from([{ bytes, build: () => ({ type: 'put', data: {} }) }]);
      const call = { account, request: {}, response, signal: stop.signal } as unknown as Call;
      void streams.serve(call, () => Promise.resolve({ events, idleId: () => '' }));
    });
  await stall('greedy', greedyKib * KIB);
  await stall('modest', KIB);
  expect(refused).toEqual(losers);
});

it('builds one large event per turn of the event loop, and sends a small one at once', async () => {
  const streams = new EventStreams(settingsWith({}));
  let turn = 0;
  const count = (): void => {
    turn += 1;
    counter = setImmediate(count);
  };
  let counter = setImmediate(count);
  onTestFinished(() => clearImmediate(counter));
  const turnOfEvent = (bytes: number) =>
    new Promise<number>((resolve) => {
      const response = { writeHead: () => 0, write: () => (resolve(turn), true), end: () => 0 };
      const events = Readable.from([{ bytes, build: () => ({ type: 'put', data: {} }) }]);
      const call = { account: unlistedAccount(['a']), request: {}, response, signal: { aborted: false } };
      void streams.serve(call as unknown as Call, () => Promise.resolve({ events, idleId: () => '' }));
    });
  expect(await Promise.all([MIB, MIB, MIB, KIB].map(turnOfEvent))).toEqual([1, 2, 3, 0]);
});

it('hands a long event to the socket as bytes, which the memory budget counts', async () => {
  const streams = new EventStreams(settingsWith({}));
  const text = 'é'.repeat(100 * KIB);
  const written: unknown[] = [];
  const response = { writeHead: () => 0, write: (chunk: unknown) => written.push(chunk), end: () => 0 };
  const events = Readable.from([{ build: () => ({ type: 'put', data: { text } }) }]);
  const call = { account: unlistedAccount(['a']), request: {}, response, signal: { aborted: false } };
  await streams.serve(call as unknown as Call, () => Promise.resolve({ events, idleId: () => '' }));
  expect(written[0]).toBeInstanceOf(Uint8Array);
  expect(written.map(String)).toEqual([`event: put\ndata: {"text":"${text}"}\n\n`]);
});
