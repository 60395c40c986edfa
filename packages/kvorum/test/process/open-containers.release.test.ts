/** `open` in containers that share a volume. Each has its own process ids, loopback interface and mount point. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { beforeEach, expect, test } from 'vitest';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { testBench } from '@kvorum/test-support/servers/bench';
import { findEndpoint } from '../../../client/src/embedded/endpoint.ts';

const COUNTER = fileURLToPath(new URL('support/counter.js', import.meta.url));
const ISOLATED = ['--pid', '--fork', '--kill-child', '--mount-proc', '--net'];

beforeEach(({ skip }) => {
  const { status } = spawnSync('unshare', [...ISOLATED, 'ip', 'link', 'set', 'lo', 'up']);
  skip(status !== 0, 'containers need root on Linux, unshare and ip');
});

/** The program runs as process 1 and without `flock`, as in a distroless image, unless `start` says otherwise. */
function startContainer(bench: Bench, name: string, start = 'PATH=/nowhere exec') {
  const [volume, mountPoint] = [bench.directory('volume'), bench.directory(name)];
  for (const directory of [volume, mountPoint]) mkdirSync(directory, { recursive: true });
  const script = `ip link set lo up && mount --bind "$1" "$2" && ${start} "$3" "$4" "$2"`;
  const args = [...ISOLATED, 'sh', '-c', script, 'sh', volume, mountPoint, process.execPath, COUNTER];
  const child = spawn('unshare', args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  bench.atEnd(kill);
  const count = async () => {
    child.stdin.write('\n');
    const [total, url] = String((await lines.next()).value).split(' ');
    return { total: Number(total), url };
  };
  return { count, kill };
}

test('containers share a directory, and keep their Redis URLs when the one with the server dies', async () => {
  const bench = testBench();
  const first = startContainer(bench, 'first');
  expect(await first.count()).toMatchObject({ total: 2 });
  // This path is too long for a socket.
  const second = startContainer(bench, 'x'.repeat(120));
  const third = startContainer(bench, 'third');
  const before = [await second.count(), await third.count()];
  expect(before).toMatchObject([{ total: 4 }, { total: 6 }]);

  await first.kill();
  expect([await second.count(), await third.count()]).toEqual([
    { ...before[0], total: 8 },
    { ...before[1], total: 10 },
  ]);
});

test('a directory that can have no socket is served at the fallback', async () => {
  const bench = testBench();
  // Without /proc/self/fd, as on macOS, no socket can have a long path. Node.js needs /proc/self/stat.
  const start =
    's=$(cat /proc/self/stat) && mount -t tmpfs none /proc && mkdir /proc/self && echo $s >/proc/self/stat &&';
  const container = startContainer(bench, 'x'.repeat(120), start);
  expect(await container.count()).toMatchObject({ total: 2 });
  expect(findEndpoint(bench.directory('volume'))?.fallback).toHaveProperty('port');
});
