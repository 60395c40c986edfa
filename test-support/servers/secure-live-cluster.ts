/** Secures an open cluster by the documented steps, while a recorded load runs. */
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import type { Cluster } from './cluster.ts';
import type { LoadClient } from './load.ts';
import { Load, loadClient, sharedKeys } from './load.ts';
import { outputOf, Release } from './release.ts';

const WORKERS = 4;
const OPERATIONS_PER_STEP = 100;

/**
 * The load begins on `plain`, an anonymous client without TLS, and moves to a writer's token before enforcement.
 * Returns that token.
 */
export async function secureLiveCluster(cluster: Cluster, plain: Client): Promise<string> {
  let current = loadClient(plain);
  const application: LoadClient = { get: (key) => current.get(key), put: (key, value) => current.put(key, value) };
  const load = new Load(cluster.bench, new Array<LoadClient>(WORKERS).fill(application), { keyOf: sharedKeys(16) });
  const progress = () => load.progress(OPERATIONS_PER_STEP);
  await cluster.security.init();
  await progress();

  for (const place of cluster.nodes.keys()) {
    await cluster.restart(place, { mode: 'transitional' });
    await progress();
  }
  const anonymous = await Release.current.kvorum('token', 'list', '-s', cluster.endpoints.join());
  expect(anonymous, 'token management without a token').toMatchObject({ status: 5 });
  const token = await cluster.node(0).createToken('app', 'writer');
  current = loadClient(await cluster.connectWith(token));
  await progress();

  await outputOf(cluster.node(0).kvorum('security', 'enforce'));
  for (const status of await cluster.statuses())
    expect(status).toMatchObject({ security: { mode: 'secured', enforced: true } });
  await progress();
  await load.check(application);
  await expect(plain.put('after', 'enforcement', { timeoutMs: 1000 })).rejects.toThrow();
  return token;
}
