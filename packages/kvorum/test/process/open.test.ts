import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { eventually, openIn, ownerOf, runUnclosed } from './support/openers.ts';

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

test('openers share a server, which gets a Redis port on demand and ends with the last of them', async () => {
  const bench = testBench();
  const directory = bench.directory('new/data');
  const first = await openIn(bench, directory);
  const server = ownerOf(directory);
  await first.put('city', 'Lund');
  expect(first).not.toHaveProperty('redisUrl');
  expect(readFileSync(path.join(directory, '.gitignore'), 'utf8')).toContain('*');
  const watched = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /\.(?:json|[cm]?js)$/.test(name),
  );
  expect(watched, 'files that make nodemon restart').toEqual([]);

  const second = await openIn(bench, directory, { redis: true });
  await first.close();
  const redis = new Redis(second.redisUrl as string);
  bench.atEnd(() => redis.disconnect());
  await redis.select(0);
  expect(await redis.get('city')).toBe('Lund');
  expect(ownerOf(directory)).toBe(server);
  await redis.quit();
  expect(await runUnclosed(directory), 'the last step of a program that never closes').toBe('outage');

  await second.close();
  expect(existsSync(path.join(directory, 'LOCK'))).toBe(false);
  await eventually('end of the server', () => !isRunning(server));
});
