/** An interrupted restore outlasts a crash of the cluster, and is completed through a pipe. */
import { execFile } from 'node:child_process';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { connect } from '@kvorum/client';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const KEYS = 5000;

function run(cluster: Cluster, words: readonly string[], input?: Uint8Array): Promise<Buffer> {
  const args = [kvorum, 'client', '-s', cluster.node(0).endpoint, '--timeout', `${2 ** 32}`, ...words];
  const running = promisify(execFile)(process.execPath, args, { encoding: 'buffer' });
  running.child.stdin?.end(input);
  return running.then(({ stdout }) => stdout);
}

it('an interrupted restore shows in status, and resumes after a crash', async () => {
  const bench = testBench();
  const from = await Cluster.form(bench, 1, { partitions: 2 });
  const to = await Cluster.form(bench, 3, { partitions: 3 });
  await using source = await connect({ servers: from.endpoints, timeoutMs: 30_000 });
  await using target = await connect({ servers: to.endpoints, timeoutMs: 30_000 });
  await Promise.all(Array.from({ length: KEYS }, (_, n) => source.put(`key-${n}`, 'saved')));
  const backup = await run(from, ['backup', '-']);

  const stop = new AbortController();
  const restoring = target.restore(() => Readable.from([backup]), {
    signal: stop.signal,
    onProgress: () => stop.abort(),
  });
  await expect(restoring).rejects.toMatchObject({ code: 'cancelled', outcome: 'unknown' });
  await to.endAll('SIGKILL');
  to.startAll();
  await to.healthy();

  await expect(target.count()).rejects.toMatchObject({ code: 'unavailable' });
  const present = JSON.parse((await run(to, ['status', '--json'])).toString()).restore.restored;
  expect(present).toBeLessThan(KEYS);
  expect((await run(to, ['status'])).toString()).toContain(`unfinished, ${present} of ${KEYS} keys written`);
  expect(JSON.parse((await run(to, ['status', '--json'])).toString())).toMatchObject({
    restore: { keys: KEYS, restored: present, resumable: true, clusterId: source.layout?.clusterId },
  });
  const another = await buffer(source.backup());
  await expect(run(to, ['restore', '-'], another)).rejects.toThrow('its unfinished restore is of another backup');
  await expect(run(to, ['restore', '-'], backup.subarray(0, -1))).rejects.toThrow('corrupt backup');
  await expect(target.put('key-0', 'new')).rejects.toMatchObject({ code: 'unavailable' });

  expect((await run(to, ['restore', '-'], backup)).toString()).toBe(`OK ${KEYS} keys, from a snapshot\n`);
  expect(await target.count()).toBe(KEYS);
  expect(await target.verify()).toMatchObject({ keys: KEYS, differing: 0 });
  expect((await run(to, ['status'])).toString()).not.toContain('restore');
  await expect(run(to, ['restore', '-'], backup)).rejects.toThrow(`has ${KEYS} keys already`);
});
