import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

interface Held {
  readonly token: number;
  readonly lease: string;
}

const POLL = { timeout: 30_000, interval: 10 };

let cluster: TestCluster;
let api: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  api = await serveApi(cluster);
});
afterAll(async () => {
  await api.close();
  await cluster.close();
});

const grant = async (query: string, at = api) =>
  ((await at.send('POST', `/v1/leases?${query}`)).json as { id: string }).id;
const acquire = async (target: string, at = api) => (await at.send('POST', `/v1/locks/${target}`)).json as Held;
const get = async (path: string) => (await api.send('GET', `/v1/${path}`)).json;

describe('a lease', () => {
  it('is described, listed, renewed and revoked by its id', async () => {
    const id = await grant('ttl=1m');
    await cluster.client.put('leased', '', { lease: id });
    expect(await get(`leases/${id}`)).toMatchObject({ id, ttlMs: 60_000, keyCount: 1 });
    expect(await get('leases')).toMatchObject({ leases: [{ id }] });
    expect((await api.send('POST', `/v1/leases/${id}/renew`)).json).toEqual({ id, ttlMs: 60_000, remainingMs: 60_000 });

    expect((await api.send('DELETE', `/v1/leases/${id}`)).json).toEqual({ existed: true });
    expect(await cluster.client.get('leased')).toBeUndefined();
    expect((await api.send('DELETE', `/v1/leases/${id}`)).json).toEqual({ existed: false });
    expect(await get(`leases/${id}`)).toMatchObject({ code: 'not-found' });
    expect((await api.send('POST', `/v1/leases/${id}/renew`)).json).toMatchObject({ code: 'lease-expired' });
  });
});

/** A holder that came over HTTP without a label, as a listing shows it. */
const listed = ({ token, lease }: Held) => ({
  token,
  lease,
  label: 'HTTP 127.0.0.1',
  ageMs: expect.any(Number) as number,
});

describe('a lock', () => {
  it('admits as many holders as it has permits', async () => {
    const holders = [await acquire('a/b?permits=2'), await acquire('a/b?permits=2')];
    for (const query of ['permits=2', 'permits=2&wait=20ms'])
      expect(await api.send('POST', `/v1/locks/a/b?${query}`)).toMatchObject({
        status: 409,
        json: { code: 'conflict' },
      });
    expect(await acquire('a/b')).toMatchObject({ code: 'permits-mismatch' });
    await expect.poll(() => get('locks/a/b'), POLL).toEqual({ holders: holders.map(listed), waiting: 0 });
  });

  it('passes to the waiter when its lease is revoked, and skips a waiter that has disconnected', async () => {
    const held = await acquire('queue?ttl=1h');
    const controller = new AbortController();
    const left = fetch(`${api.url}/v1/locks/queue?wait=1h&ttl=1h`, { method: 'POST', signal: controller.signal });
    await expect.poll(() => get('locks/queue'), POLL).toMatchObject({ waiting: 1 });
    const waiter = acquire('queue?wait=1h');
    await expect.poll(() => get('locks/queue'), POLL).toMatchObject({ waiting: 2 });
    controller.abort();
    await expect(left).rejects.toThrow();
    await expect.poll(() => get('locks/queue'), POLL).toMatchObject({ waiting: 1 });

    await api.send('DELETE', `/v1/leases/${held.lease}`);
    const next = await waiter;
    expect(await get('locks/queue')).toEqual({ holders: [listed(next)], waiting: 0 });
  });

  it("shows the value of an election's leader", async () => {
    await using leader = await cluster.client.election('primary', { label: 'ann' }).campaign('10.0.0.7');
    const holder = { ...listed({ token: leader.token, lease: leader.lease.id }), label: 'ann', value: '10.0.0.7' };
    expect(await get('locks/primary')).toEqual({ holders: [holder], waiting: 0 });
  });

  it('is listed in pages, with its name and label as they were given', async () => {
    const [first, second] = [await acquire('list/a?label=007'), await acquire('list/%FF')];
    const page = (await get('locks?prefix=list/&limit=1')) as { next: string };
    expect(page).toEqual({
      locks: [{ name: 'list/a', permits: 1, holders: [{ ...listed(first), label: '007' }], waiting: 0 }],
      next: expect.any(String) as string,
    });
    expect(await get(`locks?prefix=list/&page=${page.next}`)).toEqual({
      locks: [{ nameBase64: 'bGlzdC//', permits: 1, holders: [listed(second)], waiting: 0 }],
    });
  });

  it('is broken only with a fencing token, so a repeated request spares the next holder', async () => {
    const held = await acquire('stuck?ttl=1h');
    const waiter = acquire('stuck?wait=1h');
    expect((await api.send('DELETE', '/v1/locks/stuck')).status).toBe(400);
    const breakIt = async () => (await api.send('DELETE', `/v1/locks/stuck?token=${held.token}`)).json;
    expect(await breakIt()).toEqual({ broken: true, holder: listed(held) });
    const next = await waiter;
    expect(await breakIt()).toEqual({ broken: false });
    expect(await get('locks/stuck')).toEqual({ holders: [listed(next)], waiting: 0 });
  });
});

describe('the node that granted leases and locks', () => {
  const grantAll = async (ttl: string, at: TestApi) => [
    await grant(`ttl=${ttl}`, at),
    (await acquire(`tried-${ttl}?ttl=${ttl}`, at)).lease,
    (await acquire(`waited-${ttl}?ttl=${ttl}&wait=1m`, at)).lease,
  ];
  const exist = (ids: string[]) =>
    Promise.all(ids.map(async (id) => (await cluster.client.leases.get(id)) !== undefined));

  it('does not revoke them when it closes', async () => {
    const other = await serveApi(cluster);
    const ids = await grantAll('1h', other);
    await other.close();
    expect(await exist(ids)).toEqual([true, true, true]);
  });

  it.each(['leases', 'locks/tried', 'locks/waited?wait=1m'])('lets another node replay POST /v1/%s', async (path) => {
    const other = await serveApi(cluster);
    const sent = { headers: { 'idempotency-key': path } };
    const first = await other.send('POST', `/v1/${path}`, sent);
    await other.close();
    const { id, lease = id } = first.json as Record<string, string>;
    expect((await api.send('DELETE', `/v1/leases/${lease}`)).json).toEqual({ existed: true });
    expect(await api.send('POST', `/v1/${path}`, sent)).toMatchObject({ status: 200, json: first.json });
  });

  it('does not renew them', async () => {
    const ids = await grantAll('1s', api);
    await expect.poll(() => exist(ids), POLL).toEqual([false, false, false]);
  });
});

it.each([
  'leases?ttl=10',
  'leases?ttl=1ms',
  'leases/xyz/renew',
  'locks/',
  'locks/a?permits=0',
  'locks/a?wait=2h',
  'locks/a?label=%FF',
  'locks/a?label=a%0Ab',
])('refuses POST /v1/%s', async (path) => {
  expect(await api.send('POST', `/v1/${path}`)).toMatchObject({ status: 400, json: { code: 'bad-request' } });
});

describe('a caller that hangs up between its grant and the reply', () => {
  /** Delays the last step of the request until the node has seen the caller's end. Returns the lease. */
  async function abandon(path, headers = '') {
    const socket = connect({ port: api.port, host: '127.0.0.1', allowHalfOpen: true });
    const reply = text(socket);
    let granted;
    const hangUp = async (lease) => {
      socket.end();
      await once(socket, 'end');
      granted = lease;
    };
    const delayed =
      (method) =>
      async (...args) => {
        const result = await method(...args);
        await hangUp(result.lease ?? result);
        return result;
      };
    const { client } = api;
    const [lease, semaphore] = [client.lease.bind(client), client.semaphore.bind(client)];
    const spies = [
      vi.spyOn(client, 'lease').mockImplementation(delayed(lease)),
      vi.spyOn(client, 'semaphore').mockImplementation((...args) => {
        const lock = semaphore(...args);
        return { ...lock, tryAcquire: delayed(lock.tryAcquire), acquire: delayed(lock.acquire) };
      }),
    ];
    socket.write(`POST /v1/${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n${headers}\r\n`);
    expect(await reply).toBe('');
    for (const spy of spies) spy.mockRestore();
    // The node has revoked the lease, or handed it over.
    await vi.waitUntil(() => granted?.signal.aborted, POLL);
    return granted.id;
  }

  it.each([
    'locks/gone?ttl=1h',
    'locks/gone-waiter?ttl=1h&wait=1h',
    'locks/gone-permit?ttl=1h&permits=3',
    'leases?ttl=1h',
  ])('holds nothing after %s', async (path) => {
    const id = await abandon(path);
    await expect.poll(() => cluster.client.leases.get(id), POLL).toBeUndefined();
  });

  it('keeps a claim with an idempotency key for its repeat', async () => {
    const id = await abandon('locks/gone-once?ttl=1h', 'Idempotency-Key: gone-once\r\n');
    const { json } = await api.send('POST', '/v1/locks/gone-once?ttl=1h', {
      headers: { 'idempotency-key': 'gone-once' },
    });
    expect(json).toMatchObject({ lease: id });
    expect(await get('locks/gone-once')).toMatchObject({ holders: [{ lease: id }] });
  });
});
