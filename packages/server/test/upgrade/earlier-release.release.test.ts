/** Real servers of the release before the last one: their data raises itself, and their nodes are refused. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fingerprint } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { admin, form, formats, restart, seed, start, status } from './procedure.ts';

const { current } = Release;
const PATIENT = { timeoutMs: WAIT_MS_MAX / 2 };
/** The flush of such a value makes a value file. */
const LARGE = 'large'.repeat(100_000);

describe('release 0.7', () => {
  it('serves on while one upgraded node waits, takes that node back, and is raised after a stop', async () => {
    const old = await Release.of('0.7');
    const cluster = await form(old, old, old);
    const oldClient = await cluster.connect(PATIENT, old);
    const { version } = await oldClient.put('before', LARGE);
    const [format] = formats(cluster);

    await cluster.server(2).end('SIGKILL');
    const waiting = start(cluster, 2, current);
    await waiting.logged(/of release 0.7, and this node of release 0.9 waits/);
    await cluster.server(0).logged(/runs release 0.9, and .* no node of release 0.7/);
    expect(await waiting.healthy()).toBe(false);
    await oldClient.put('during', 'the wait');
    await restart(cluster, 2, old);
    expect(formats(cluster)).toEqual([format, format, format]);
    expect(await oldClient.verify()).toMatchObject({ keys: 2, differing: 0 });

    await cluster.endAll('SIGKILL');
    for (const place of [1, 2]) start(cluster, place, current);
    const client = await cluster.connect(PATIENT);
    expect(await client.get('before')).toMatchObject({ text: LARGE, version });
    expect(formats(cluster)).toEqual([format, 11, 11]);

    // The raised cluster refuses the old node. The node's release still opens its directory.
    await start(cluster, 0, old).logged(/runs release 0.9, and .* no node of release 0.7/);
    expect(formats(cluster)[0]).toBe(format);
    await restart(cluster, 0, current);
    expect(await client.verify()).toMatchObject({ keys: 2, differing: 0 });

    // The old release leaves a raised directory as it is, and the last release serves it.
    await cluster.endAll('SIGTERM');
    const tree = () => fingerprint(path.join(cluster.node(0).directory, 'state'));
    const before = tree();
    expect(await start(cluster, 0, old).exit()).toMatchObject({ code: 1 });
    expect(tree()).toBe(before);
    cluster.startAll({ program: (await Release.of('0.8')).server });
    await cluster.healthy();
    expect(await client.get('during')).toMatchObject({ text: 'the wait' });
  });

  it('is refused by a new cluster, with both releases named', async () => {
    const cluster = await Cluster.plan(testBench(), 3);
    start(cluster, 0, current);
    await start(cluster, 1, await Release.of('0.7')).logged(/runs release 0.9, .* node of release 0.7; upgrade it/);
    expect(readFileSync(path.join(cluster.node(1).directory, 'FORMAT'), 'utf8')).not.toBe('11\n');
  });
});

describe('a cluster of 0.8 that was never finalized', () => {
  async function unfinalized() {
    const [old, last] = [await Release.of('0.7'), await Release.of('0.8')];
    const cluster = await form(old, old, old);
    await cluster.endAll('SIGTERM');
    cluster.startAll({ program: last.server });
    await cluster.healthy();
    const lastClient = await cluster.connect(PATIENT, last);
    await lastClient.put('kept', 'yes');
    return { cluster, last, lastClient };
  }

  it('serves only the status and the finalize to a client of this release', async () => {
    const { cluster } = await unfinalized();
    const client = await cluster.connect();
    await expect(client.get('kept')).rejects.toMatchObject({
      code: 'unsupported-version',
      message: expect.stringMatching(/cluster version 7.*release 0\.9.*kvorum cluster finalize/) as string,
    });
    expect(await status(cluster)).toMatchObject({ clusterVersion: 7, upgrade: 'ready' });
    expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 8\n' });
    expect(await client.get('kept')).toMatchObject({ text: 'yes' });
  });

  it('serves on while one upgraded node waits, and is raised by a second one', async () => {
    const { cluster, last, lastClient } = await unfinalized();
    await cluster.server(2).end('SIGTERM');
    await start(cluster, 2, current).logged(/run 0.8 on every node and finalize first/);
    await Promise.all(Array.from({ length: 20 }, (_, at) => lastClient.put(`during/${at}`, 'the wait')));
    expect((await last.kvorum('cluster', 'status', '-s', seed(cluster))).output).toContain('release 0.9 waits');
    expect(formats(cluster)).toEqual([10, 10, 10]);

    await restart(cluster, 1, current);
    await until('the raise on n1', WAIT_MS_MAX, async () => (await cluster.server(0).status()).clusterVersion === 8);
    expect(await lastClient.verify()).toMatchObject({ keys: 21, differing: 0 });
    await restart(cluster, 0, current);
    expect(await outputOf(admin(cluster, 'finalize'))).toContain('is now 9');
  });
});
