import { Readable } from 'node:stream';
import { transactionPartsOf } from '@kvorum/client/internal';
import { unlistedAccount } from '@kvorum/common/internal';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { ReceivedEvent } from '@kvorum/test-support/event-reader';
import { EventReader } from '@kvorum/test-support/event-reader';
import { DelayedChanges } from '../../client/src/core/watch/delayed-changes.ts';
import { formatEvent } from '../src/event-streams.ts';
import { idOf } from '../src/routes/watch.ts';
import type { TestApi, TestApiOptions } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

const POLL = { timeout: 30_000, interval: 10 };

let cluster: TestCluster;
let first: TestApi;
let second: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  [first, second] = await Promise.all([serveApi(cluster), serveApi(cluster)]);
});
afterAll(async () => {
  await Promise.all([first.close(), second.close()]);
  await cluster.close();
});

async function serve(options: TestApiOptions): Promise<TestApi> {
  const api = await serveApi(cluster, options);
  onTestFinished(() => api.close());
  return api;
}

async function watch(api: TestApi, query: string, lastId?: string): Promise<EventReader> {
  const reader = await EventReader.open(`${api.url}/v1/watch?${query}`, lastId);
  onTestFinished(() => reader.close());
  return reader;
}

const is = (type: string) => (event: ReceivedEvent) => event.type === type;
const statusOf = async (api: TestApi) => (await api.send('HEAD', '/v1/watch?key=k')).status;

it('streams the state and then the changes', async () => {
  const old = await cluster.client.put('state/a', Uint8Array.of(0xff));
  const reader = await watch(first, 'prefix=state/&start=state');
  expect(reader.response.headers['content-type']).toBe('text/event-stream');
  expect(await reader.until(is('synced'))).toMatchObject([
    { type: 'ready' },
    { type: 'put', data: { key: 'state/a', valueBase64: '/w==', version: old.version, isState: true } },
    { type: 'synced' },
  ]);
  await cluster.client.delete('state/a');
  expect(await reader.next()).toMatchObject({ type: 'delete', data: { type: 'delete', key: 'state/a' } });
});

it("counts a large transaction in the stream's account until it is delivered", async () => {
  const account = unlistedAccount(['']);
  const metered = () => [...account.meters].reduce((sum, meter) => sum + meter(), 0);
  const reader = await watch(await serve({ account }), 'prefix={large}');
  const value = new Uint8Array(200_000);
  // The number of values that are counted after each arrival.
  const counts = new Set<number>();
  const pass = Reflect.get(DelayedChanges.prototype, 'pass');
  const spy = vi.spyOn(DelayedChanges.prototype, 'pass').mockImplementation(function (...args) {
    const count = () => counts.add(Math.floor(metered() / value.length));
    count();
    queueMicrotask(count);
    return pass.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const keys = [1, 2, 3].map((at) => Buffer.from(`{large}${at}`));
  await transactionPartsOf(cluster.client).commitLarge(
    keys.map((key) => ({ key, operation: { type: 'put', key, value, expiry: { type: 'none' } } })),
  );
  await reader.until(({ data }) => data?.hasMore === false);
  expect([[...counts], metered()]).toEqual([[0, 1, 2, 3], 0]);
  reader.close();
  await expect.poll(() => account.meters.size, POLL).toBe(0);
});

it('delivers keys and values intact if they contain event stream syntax', async () => {
  const text = '\r\n\nevent: reset\rid: 1\ndata: {}\n\n\u2028\0';
  const reader = await watch(first, `key=${encodeURIComponent(text)}`);
  await cluster.client.put(text, text);
  expect(await reader.until(is('put'))).toMatchObject([{ type: 'ready' }, { data: { key: text, value: text } }]);
});

it('encodes event data on one line, whichever Unicode line breaks it contains', () => {
  const breaks = [...'\n\r\v\f\x1c\x1d\x1e\x85\u2028\u2029'];
  const texts = fc.string({ unit: fc.oneof(fc.constantFrom(...breaks), fc.string({ maxLength: 2 })) });
  const property = fc.property(texts, (text) => {
    const lines = formatEvent({ type: 'put', id: '7', data: { text } }).split(new RegExp(breaks.join('|')));
    expect(lines).toEqual(['event: put', expect.stringMatching(/^data: /), 'id: 7', '', '']);
    expect(JSON.parse(lines[1]?.slice('data: '.length) ?? '')).toEqual({ text });
  });
  fc.assert(property, { seed: 1 });
});

it('resumes at another node after every event, even before the first change', async () => {
  let reader = await watch(first, 'prefix=resume/');
  await reader.next();
  reader.close();
  const keys = Array.from({ length: 12 }, (_, n) => `resume/${n}`);
  await Promise.all(keys.map((key) => cluster.client.put(key, '')));
  await cluster.client.atomic().put('resume/{t}1', '').put('resume/{t}2', '').commit();
  keys.push('resume/{t}1', 'resume/{t}2');

  const seen: unknown[] = [];
  const firstId = reader.lastId;
  while (seen.length < keys.length) {
    // A browser repeats its URL, so the header must win.
    reader = await watch(seen.length % 2 === 0 ? second : first, `prefix=resume/&from=${firstId}`, reader.lastId);
    seen.push((await reader.until(is('put'))).at(-1)?.data['key']);
    reader.close();
  }
  expect(seen.sort()).toEqual(keys.sort());
});

it('advances the id in heartbeats while other keys change', async () => {
  const reader = await watch(await serve({ timings: { httpHeartbeatMs: 10 } }), 'key={idle}a');
  await reader.next();
  const { lastId } = reader;
  await cluster.client.put('{idle}b', '');
  expect((await reader.until(() => reader.lastId !== lastId)).at(-1)?.type).toBe('heartbeat');
  await cluster.client.put('{idle}a', 'next');
  const resumed = await watch(second, `key={idle}a&from=${reader.lastId}`);
  expect(await resumed.until(is('put'))).toMatchObject([{ type: 'ready' }, { data: { value: 'next' } }]);
});

it('starts over with a reset from a cursor that does not fit into a header', async () => {
  await cluster.client.put('long/a', '');
  const resumed = await watch(first, 'prefix=long/', idOf('c'.repeat(16_000)));
  expect((await resumed.until(is('synced'))).map(({ type }) => type)).toEqual(['reset', 'ready', 'put', 'synced']);
});

it('resets a reader that reconnects to a new cluster, before and after the restore into it', async () => {
  await cluster.client.put('restored', '1');
  const reader = await watch(first, 'key=restored');
  await reader.next();
  const backup = await Readable.from(cluster.client.backup()).toArray();
  await using other = await startTestCluster({ nodes: 1, partitions: 2 });
  const api = await serveApi(other);
  onTestFinished(() => api.close());
  const typesOf = async (stream: EventReader) => (await stream.until(is('synced'))).map(({ type }) => type);
  expect(await typesOf(await watch(api, 'key=restored', reader.lastId))).toEqual(['reset', 'ready', 'synced']);
  await other.client.restore(() => Readable.from(backup));
  expect(await typesOf(await watch(api, 'key=restored', reader.lastId))).toEqual(['ready', 'reset', 'put', 'synced']);
});

it('answers with JSON if the watch cannot start', async () => {
  const reader = await watch(first, 'key=one');
  await reader.next();
  const refusals = [
    ['', 'bad-request'],
    ['key=a&prefix=b', 'bad-request'],
    ['key=', 'bad-request'],
    ['key=a&from=nonsense', 'bad-cursor'],
    [`key=another&from=${reader.lastId}`, 'bad-cursor'],
  ];
  for (const [query, code] of refusals)
    expect(await first.send('GET', `/v1/watch?${query}`), query).toMatchObject({ status: 400, json: { code } });

  await using other = await startTestCluster({ nodes: 1, partitions: 4 });
  const api = await serveApi(other);
  expect(await api.send('GET', `/v1/watch?key=one&from=${reader.lastId}`)).toMatchObject({
    json: { code: 'bad-cursor' },
  });
  const before = await watch(api, 'key=one');
  await before.next();
  other.kill(1);
  expect(await api.send('GET', '/v1/watch?key=one&timeout=10ms')).toMatchObject({ status: 503 });
  // A reader that has a position waits for the cluster.
  const waiting = await watch(api, 'key=one&timeout=10ms', before.lastId);
  expect([(await waiting.next())?.type, waiting.lastId]).toEqual(['ready', before.lastId]);
  await api.close();
});

it.each([{ accept: 'text/event-stream' }, { 'last-event-id': 'reset' }])(
  'tells an EventSource to reconnect instead of giving it a 503, with %j',
  async (headers) => {
    const api = await serve({ limits: { httpEventStreamsMax: 1 } });
    await watch(api, 'key=k');
    const answer = await api.send('GET', '/v1/watch?key=k', { headers });
    expect(answer).toMatchObject({ status: 200, headers: { 'content-type': 'text/event-stream' } });
    expect(answer.text).toMatch(/^retry: 1000\n: .*limit of 1 event streams.*\n$/);
    expect(await api.send('GET', '/v1/watch?unknown=1', { headers })).toMatchObject({ status: 400 });
  },
);

it('answers 503 beyond the stream limit, and accepts a new stream after a reader disconnects', async () => {
  const api = await serve({ limits: { httpEventStreamsMax: 1 } });
  const reader = await watch(api, 'key=k');
  expect(await api.send('GET', '/v1/watch?key=k')).toMatchObject({ status: 503, json: { code: 'busy' } });
  reader.close();
  await expect.poll(() => statusOf(api), POLL).toBe(200);
});

it(
  'lets one token use all streams, and closes its oldest for tokens that are below their share',
  { tags: 'release' },
  async () => {
    const credentials = ['Bearer a', 'Bearer b', 'Bearer c'];
    const api = await serve({ credentials, limits: { httpEventStreamsMax: 4 } });
    const streams: Response[] = [];
    const open = async (token: string): Promise<number> => {
      const response = await fetch(`${api.url}/v1/watch?key=k`, { headers: { authorization: `Bearer ${token}` } });
      streams.push(response);
      return response.status;
    };
    const statuses: number[] = [];
    for (const token of 'aaaaabbbca') statuses.push(await open(token));
    expect(statuses).toEqual([200, 200, 200, 200, 503, 200, 200, 503, 200, 503]);
    for (const oldest of streams.splice(0, 3)) await expect(oldest.text()).rejects.toThrow('terminated');
    for (const { body } of streams) await body?.cancel();
    for (const token of 'aaaa') await expect.poll(() => open(token), POLL).toBe(200);
  },
);

it('lets callers without a token open streams up to the full limit', async () => {
  const api = await serve({ limits: { httpEventStreamsMax: 2 } });
  await watch(api, 'key=k');
  expect(await statusOf(api)).toBe(200);
});

/** Each becomes an event of 6 MiB, so together they exceed the buffers of a socket. */
async function writeLargeValues(key: string): Promise<void> {
  for (let n = 0; n < 3; n += 1) await cluster.client.put(key, new Uint8Array(2 ** 20));
}

it('disconnects a reader that stalls', async () => {
  const api = await serve({ limits: { httpEventStreamsMax: 1 }, timings: { httpTransferMsMax: 50 } });
  await watch(api, 'key=stalled');
  await writeLargeValues('stalled');
  await expect.poll(() => statusOf(api), POLL).toBe(200);
});

it('disconnects a stalled reader early if others wait for its memory', { tags: 'release' }, async () => {
  const limits = { httpEventStreamsMax: 2, httpBufferedBytesMax: 4 * 2 ** 20 };
  const api = await serve({ limits, timings: { httpTransferMsMax: 3_600_000 } });
  await watch(api, 'key={m}large');
  const healthy = await watch(api, 'key={m}small');
  await writeLargeValues('{m}large');
  let writes = 0;
  const writeAndProbe = async () => {
    await cluster.client.put('{m}small', `${(writes += 1)}`);
    return statusOf(api);
  };
  await expect.poll(writeAndProbe, POLL).toBe(200);
  expect(await healthy.until(({ data }) => data['value'] === `${writes}`)).toHaveLength(1 + writes);
});
