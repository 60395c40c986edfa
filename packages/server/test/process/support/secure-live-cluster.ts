/** Secures an open cluster by the documented steps, while a recorded load runs. */
import type { Client } from '@kvorum/client';
import { checkHistory } from '@kvorum/linearizability';
import { expect } from 'vitest';
import { WAIT_MS_MAX } from './elastic-cluster.ts';
import type { LoadClient } from './recorded-load.ts';
import { loadClient, RecordedLoad } from './recorded-load.ts';
import { Release } from './release.ts';
import type { SecuredCluster } from './secured-cluster.ts';

const WORKERS = 4;
const OPERATIONS_PER_STEP = 100;

/** The load begins on `plain`, an anonymous client without TLS, and moves to a writer's token before enforcement. Returns that token. */
export async function secureLiveCluster(cluster: SecuredCluster, plain: Client): Promise<string> {
  let current = loadClient(plain);
  const application: LoadClient = { get: (key) => current.get(key), put: (key, value) => current.put(key, value) };
  const load = new RecordedLoad(new Array<LoadClient>(WORKERS).fill(application), { keys: 16, pauseMs: 5 });
  cluster.bench.atEnd(() => load.stop());
  const progress = () => load.progress(OPERATIONS_PER_STEP, WAIT_MS_MAX);
  await progress();

  for (const port of cluster.ports) {
    await cluster.restart(port, 'transitional');
    await progress();
  }
  const anonymous = await Release.current.kvorum('token', 'list', '-s', cluster.addresses.join());
  expect(anonymous, 'token management without a token').toMatchObject({ status: 5 });
  const token = await cluster.createToken('app', 'writer');
  current = loadClient(await cluster.connect(token));
  await progress();

  await cluster.admin('security', 'enforce');
  for (const port of cluster.ports)
    expect(await cluster.status(port)).toMatchObject({ security: { mode: 'secured', enforced: true } });
  await progress();
  await load.stop();
  expect(load.unanswered).toBe(0);
  expect(checkHistory(load.calls).verdict).toBe('linearizable');
  await expect(plain.put('after', 'enforcement', { timeoutMs: 1000 })).rejects.toThrow();
  return token;
}
