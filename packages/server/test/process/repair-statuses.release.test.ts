/** Fails each write of `kvorum server repair`, and compares the exit status with the data directory. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { copyData } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { preload } from '@kvorum/test-support/servers/planted';
import { Release } from '@kvorum/test-support/servers/release';
import { SMALL } from '@kvorum/test-support/servers/stopped-cluster';

function repair(directory: string, failingWrite = Infinity) {
  const fault = preload(`
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    let writes = 0;
    for (const name of ['write', 'renameSync', 'mkdirSync']) {
      const call = fs[name];
      fs[name] = (...args) => {
        const isPreallocation = name === 'write' && !args[1].some(Boolean);
        if (isPreallocation || ++writes !== ${failingWrite}) return call(...args);
        const error = Object.assign(new Error('EIO: i/o error'), { code: 'EIO', errno: -5, syscall: name });
        if (name !== 'write') throw error;
        setImmediate(args.at(-1), error);
      };
    }
    syncBuiltinESMExports();`);
  const words = [...fault, ...Release.current.server, 'repair', directory, '--force'];
  return spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 30_000 });
}

test('a repair that fails after it began exits with 4, and can be repeated', { timeout: 120_000 }, async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, SMALL);
  await Promise.all([0, 1, 2].map((place) => cluster.server(place).end('SIGTERM')));
  const statuses = new Set<number | null>();
  for (let write = 1; !statuses.has(0); write += 1) {
    const directory = bench.directory(`copy-${write}`);
    copyData(cluster.node(2).directory, directory);
    const { status, stderr } = repair(directory, write);
    statuses.add(status);
    if (status === 1) {
      expect(stderr).toContain('was not repaired');
      expect(existsSync(path.join(directory, 'damaged-1'))).toBe(false);
    } else if (status !== 0) {
      expect([status, stderr]).toEqual([4, expect.stringContaining('repeat the repair with --force')]);
      expect(repair(directory).status).toBe(0);
    }
  }
  expect(statuses).toContain(4);
});
