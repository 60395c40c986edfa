/** What a member has lost without knowing it is found by comparing it with the others. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { removeLast, StateRecord } from '@kvorum/test-support/servers/damage';
import { SMALL } from '@kvorum/test-support/servers/stopped-cluster';

const KEYS = 20;
const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));

it('verify exits with status 3 and names the key that one replica lacks', async () => {
  const cluster = await Cluster.form(testBench(), 3, SMALL);
  const client = cluster.client();
  await Promise.all(Array.from({ length: KEYS }, (_, n) => client.put(`key-${n}`, `${n}`)));
  const verify = async (): Promise<{ status: unknown; out: string }> => {
    const args = [kvorum, 'client', '-s', cluster.node(0).endpoint, 'verify'];
    return new Promise((resolve) =>
      execFile(process.execPath, args, (error, out) => resolve({ status: error?.code ?? 0, out })),
    );
  };
  expect(await verify()).toEqual({ status: 0, out: `OK ${KEYS} keys are the same on all members\n` });
  await cluster.endAll('SIGTERM');
  await removeLast(path.join(cluster.node(0).directory, 'state'), StateRecord.value);
  cluster.startAll();
  await cluster.healthy();
  const { status, out } = await verify();
  expect(status).toBe(3);
  expect(out).toMatch(/^key-\d+, group \d+: .*n1 nothing.*\n1 of \d+ keys differ\n$/);
});
