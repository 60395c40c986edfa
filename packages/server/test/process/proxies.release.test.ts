/**
 * The configurations of docs/operations/network.md, in real nginx and HAProxy in front of real servers. Skipped without
 * those programs, unless `CI` is set.
 */
import { once } from 'node:events';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect as connectTcp, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from '@kvorum/client';
import type { Address } from '@kvorum/common';
import { defaultLimits, formatAddress, identityHeaders } from '@kvorum/common';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { EventReader } from '@kvorum/test-support/event-reader';
import { freePort, sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { pause, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import type { Proxy } from '@kvorum/test-support/servers/proxies';
import { hasProxies, openConfig, PROXIES, securedConfig, startProxy } from '@kvorum/test-support/servers/proxies';
import { RawClient } from '@kvorum/test-support/servers/raw';
import { Release } from '@kvorum/test-support/servers/release';
import { bearer } from '@kvorum/test-support/servers/security-directory';

const POLL = { timeout: WAIT_MS_MAX, interval: 20 };
const THINK_MS = 5;
const isEnabled = Boolean(process.env['CI']) || hasProxies();

interface Sent {
  readonly body?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly signal?: AbortSignal;
}

/** Sends a request such as `GET /v1/kv/a`. Unlike `fetch`, it leaves the path as it is. */
async function send(to: Address, line: string, { body, ...options }: Sent = {}) {
  const [method, path] = line.split(' ');
  const sent = request({ ...to, method, path, agent: false, ...options }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

async function json(to: Address, line: string): Promise<Record<string, string>> {
  return JSON.parse((await send(to, line)).body) as Record<string, string>;
}

describe.runIf(isEnabled)('an open cluster', () => {
  const bench = sharedBench();
  const proxies = {} as Record<Proxy, Address>;
  let cluster: Cluster;
  let ports: number[];

  beforeAll(async () => {
    const flags = ['--allowed-host', 'db.example', '--shutdown-delay', '3s', '--http-keep-alive', '11m'];
    cluster = await Cluster.form(bench, 3, { flags, partitions: 2 });
    ({ ports } = cluster);
    for (const proxy of PROXIES) proxies[proxy] = await startProxy(bench, proxy, openConfig(proxy), ports);
  }, 2 * WAIT_MS_MAX);

  it('announces the time of --http-keep-alive', async () => {
    expect((await cluster.server(0).http('/livez')).headers.get('keep-alive')).toBe('timeout=660');
  });

  describe.each(PROXIES)('behind %s', (proxy) => {
    it('preserves keys with percent signs, dot segments and special characters', async () => {
      const keys = ['%2F', './b', '/b', 'a b+ö?', 'x/../b'].map((name) => `${proxy}/${name}`);
      for (const key of keys) await send(proxies[proxy], `PUT /v1/kv/${encodeURI(key).replace('?', '%3F')}`);
      expect(await json(proxies[proxy], `GET /v1/kv?prefix=${proxy}/`)).toMatchObject({
        entries: keys.map((key) => ({ key })),
      });
    });

    it('takes the largest bodies and headers, and an h2c offer', async () => {
      const body = 'v'.repeat(defaultLimits.valueBytesMax);
      const headers = { connection: 'Upgrade', upgrade: 'h2c', 'last-event-id': 'i'.repeat(14_000) };
      expect(await send(proxies[proxy], 'PUT /v1/kv/large', { body, headers })).toMatchObject({ status: 200 });
      expect((await send(proxies[proxy], 'GET /v1/kv/large')).body === body).toBe(true);
      const padded = '{"operations":[{"type":"delete","key":"large"}]}'.padEnd(defaultLimits.httpJsonBytesMax);
      expect(await send(proxies[proxy], 'POST /v1/txn', { body: padded })).toMatchObject({ status: 200 });
    });

    it('accepts a same-origin write, and refuses a foreign Origin or Host', async () => {
      const statusOf = async (host: string, origin: string) =>
        (await send(proxies[proxy], 'POST /v1/add/n', { headers: { host, origin } })).status;
      expect(await statusOf('db.example:8080', 'http://db.example:8080')).toBe(200);
      expect(await statusOf('db.example:8080', 'http://other.example')).toBe(403);
      expect(await statusOf('other.example', 'http://other.example')).toBe(421);
    });

    it('connects WebSocket clients, and relays them to every node', async () => {
      await using client = await connect({ servers: [formatAddress(proxies[proxy])], timeoutMs: WAIT_MS_MAX });
      await client.put('socket', proxy);
      for (const status of await cluster.statuses()) {
        const relayed = await RawClient.open(bench, proxies[proxy], { headers: identityHeaders(status) });
        expect(await relayed.request({ type: 'layout' })).toMatchObject({ type: 'layout' });
        relayed.socket.terminate();
      }
    });

    it('lets a caller wait for a lock, and leave the queue by disconnecting', async () => {
      const [at, lock] = [proxies[proxy], `/v1/locks/${proxy}`];
      const waiting = (count: number) =>
        expect.poll(() => json(at, `GET ${lock}`), POLL).toMatchObject({ waiting: count });
      const { lease } = await json(at, `POST ${lock}?ttl=1h`);
      const leaving = new AbortController();
      const left = send(at, `POST ${lock}?ttl=1h&wait=1h`, { signal: leaving.signal }).catch(() => undefined);
      await waiting(1);
      const staying = send(at, `POST ${lock}?wait=1h`);
      await waiting(2);
      leaving.abort();
      await Promise.all([left, waiting(1)]);
      await send(at, `DELETE /v1/leases/${lease}`);
      expect(await staying).toMatchObject({ status: 200 });
      const minutes = /(?:proxy_read_timeout|timeout server) (\d+)m/.exec(openConfig(proxy))?.[1];
      expect(Number(minutes)).toBeGreaterThan(60);
    });
  });

  it('applies a write once if nginx repeats it after a lost response', async () => {
    let losses = 0;
    const lossy = createServer((socket) => {
      const upstream = connectTcp(cluster.address(0)).on('error', () => undefined);
      socket.on('error', () => undefined).pipe(upstream);
      upstream.once('data', () => {
        losses += 1;
        for (const each of [socket, upstream]) each.destroy();
      });
    });
    await once(lossy.listen(0, HOST), 'listening');
    onTestFinished(() => void lossy.close());
    const upstreams = [(lossy.address() as AddressInfo).port, ...ports];
    const nginx = await startProxy(testBench(), 'nginx', openConfig('nginx'), upstreams);
    const answer = await send(nginx, 'PUT /v1/kv/once', { headers: { 'if-none-match': '*' } });
    expect([answer.status, losses]).toEqual([200, 1]);
  });

  it("explains a proxy's own errors on the command line", async () => {
    const own = testBench();
    const plain = openConfig('nginx').replaceAll(/proxy_(http_version|set_header (Upgrade|Connection)).*/g, '');
    const cases = [
      [await startProxy(own, 'nginx', plain, ports), 'a proxy dropped the WebSocket upgrade'],
      [
        await startProxy(own, 'nginx', openConfig('nginx'), [await freePort()]),
        'a proxy answered with HTTP status 502',
      ],
    ] as const;
    for (const [at, message] of cases)
      expect((await Release.current.kvorum('client', '-s', formatAddress(at), 'get', 'k')).output).toContain(message);
  });

  it('fails no write and loses no event in a rolling restart', async () => {
    let isRestarting = true;
    const clients = PROXIES.map(async (proxy) => {
      const url = `http://${formatAddress(proxies[proxy])}/v1/watch?key=rolling-${proxy}`;
      const first = await EventReader.open(url);
      await first.next();
      let reader = first;
      let streams = 1;
      for (let count = 0; isRestarting; count += 1) {
        await pause(THINK_MS);
        const answer = await send(proxies[proxy], `PUT /v1/kv/rolling-${proxy}?timeout=30s`, { body: `${count}` });
        expect(answer.status, `${proxy}: ${answer.body}`).toBe(200);
        // As an EventSource does.
        for (let event = await reader.next(); ; event = await reader.next()) {
          if (event?.type === 'put') {
            expect(event.data['value']).toBe(`${count}`);
            break;
          }
          if (event !== undefined) continue;
          const { lastId } = reader;
          reader = Object.assign(await EventReader.open(url, lastId), { lastId });
          expect(reader.response.statusCode, proxy).toBe(200);
          streams += 1;
        }
      }
      reader.close();
      expect(streams).toBeGreaterThan(1);
    });
    const restart = async (): Promise<void> => {
      for (const place of ports.keys()) await cluster.restart(place);
    };
    await Promise.all([...clients, restart().finally(() => (isRestarting = false))]);
  });
});

describe.runIf(isEnabled)('a secured cluster', () => {
  const bench = sharedBench();
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.plan(bench, 1, { partitions: 3, mode: 'secured' });
    await cluster.security.init('--alt-names', 'db.example');
    cluster.startAll();
    await cluster.healthy();
  }, 2 * WAIT_MS_MAX);

  it.each(PROXIES)('serves the holders of tokens behind %s', async (proxy) => {
    const files = {
      ca: cluster.security.file('ca.crt'),
      cert: cluster.security.file(HOST, 'node.crt'),
      key: cluster.security.file(HOST, 'node.key'),
    };
    const { port } = await startProxy(cluster.bench, proxy, securedConfig(proxy, files), cluster.ports);
    const { adminToken: token } = cluster.security;
    await using client = await connect({ servers: [`${HOST}:${port}`], tls: { caFile: files.ca }, token });
    await client.put('k', proxy);
    expect(await cluster.security.https(port, '/v1/kv/k', bearer(token))).toMatchObject({ status: 200, body: proxy });
    expect(await cluster.security.https(port, '/v1/kv/k')).toMatchObject({ status: 401 });
  });
});
