import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it, onTestFinished } from 'vitest';
import { split } from '@kvorum/test-support/split';
import { serveApi } from './support/test-api.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];

it('repeats, renews and releases the locks that were acquired before a split', async () => {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const api = await serveApi(cluster);
  onTestFinished(async () => {
    await api.close();
    await cluster.close();
  });
  const acquire = async (name: string, key: string) => {
    const reply = await api.send('POST', `/v1/locks/${name}?ttl=10m`, { headers: { 'idempotency-key': key } });
    return reply.json as { token: number; lease: string };
  };
  const held = await Promise.all(NAMES.map((name) => acquire(name, name)));
  await split(await cluster.connect(), 4);

  for (const [at, { token, lease }] of held.entries()) {
    const name = NAMES[at] as string;
    expect(await acquire(name, name)).toMatchObject({ token, lease });
    expect((await api.send('POST', `/v1/locks/${name}`)).status).toBe(409);
    expect((await api.send('POST', `/v1/leases/${lease}/renew`)).status).toBe(200);
    expect((await api.send('DELETE', `/v1/leases/${lease}`)).json).toEqual({ existed: true });
    expect((await acquire(name, `next ${name}`)).token).toBeGreaterThan(token);
  }
});
