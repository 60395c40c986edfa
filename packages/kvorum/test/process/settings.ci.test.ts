/** Sizes and the short forms of `kvorum cluster set`, against a real server. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';

const KVORUM = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));

it('quota and history work with and without "set", and name the flag that a limit lacks', async () => {
  const bench = testBench();
  const port = await freePort();
  bench.start(
    ...['-p', `${port}`, '--data-dir', bench.directory('node'), '--memory', '512M'],
    ...['--cluster-size', '1', '--replication', '1', '--partitions', '1'],
  );
  const cluster = async (line: string): Promise<string> => {
    const args = [KVORUM, 'cluster', '-s', `127.0.0.1:${port}`, '--timeout', '20s', ...line.split(' ')];
    return (await promisify(execFile)(process.execPath, args)).stdout;
  };

  await expect(cluster('set quota logs/ 16GiB')).rejects.toThrow('Write a limit as --size 16GiB');
  await expect(cluster('set history 4G')).rejects.toThrow('--size');
  expect(await cluster('quota logs/ --size 16G')).toContain('0 B of 16 GiB');
  expect(await cluster('quota logs/ off --dry-run')).toMatch(/dry run/i);
  expect(await cluster('set quota logs/ off --dry-run')).toMatch(/dry run/i);
  expect(await cluster('quota')).toMatch(/logs\/ +0 B of 16 GiB/);
  expect(await cluster('history --size 512Mi --yes')).toMatch(/size +512 MiB/);
});
