/**
 * Libraries that the checkout cannot have as dependencies: their manifests ask for Node.js 22, or for other major
 * versions of Keyv and ioredis. The test installs them in a temporary project.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, expect } from 'vitest';
import type { Program } from '@kvorum/test-support/redis/library';
import { ioredisAt, TTL_S, urlOf } from '@kvorum/test-support/redis/library';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { testLibraries } from '../process/support/library-tests.ts';
import { BINARY, expectFresh, useConnectRedis, useKeyv } from '../process/support/node-libraries.ts';

const dependencies = {
  '@keyv/redis': '6.2.0',
  'connect-redis-10': 'npm:connect-redis@10.0.0',
  'connect-redis-11': 'npm:connect-redis@11.0.0',
  ioredis: '5.11.1',
  keyv: '6.2.0',
  unstorage: '1.17.6',
};
const EXPORTS = `
  export { default as KeyvRedis } from '@keyv/redis';
  export { RedisStore as SessionStore10 } from 'connect-redis-10';
  export { RedisStore as SessionStore11 } from 'connect-redis-11';
  export { default as Keyv } from 'keyv';
  export { createStorage } from 'unstorage';
  export { default as redisDriver } from 'unstorage/drivers/redis';`;

const project = sharedBench().directory('project');
const entryPoint = path.join(project, 'index.mjs');
const installed = () => import(pathToFileURL(entryPoint).href);

beforeAll(async () => {
  mkdirSync(project);
  writeFileSync(path.join(project, 'package.json'), JSON.stringify({ private: true, dependencies }));
  writeFileSync(entryPoint, EXPORTS);
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
  await promisify(execFile)('npm', ['install', ...flags], { cwd: project });
});

const keyv6: Program = async (place) => {
  const { Keyv, KeyvRedis } = await installed();
  return useKeyv(place, Keyv, KeyvRedis);
};

const unstorage: Program = async (place) => {
  const { createStorage, redisDriver } = await installed();
  const open = (name: string, options: object) => {
    const driver = redisDriver({ url: urlOf(place), base: place.prefix + name, retryStrategy: () => null, ...options });
    const storage = createStorage({ driver });
    place.bench.atEnd(() => storage.dispose());
    return storage;
  };
  // The driver escapes the brackets and the star in its SCAN patterns.
  const [kept, cleared] = [open('kept', { ttl: TTL_S }), open('[cleared]*', { scanCount: 2 })];
  const redis = ioredisAt(place);
  return async (n) => {
    expect(await kept.getItem('last')).toEqual(n === 1 ? null : { n: n - 1 });
    await kept.setItem('last', { n });
    expectFresh(await redis.pttl(`${place.prefix}kept:last`));
    await kept.setItemRaw('bytes', BINARY, { ttl: 2 * TTL_S });
    expect(Buffer.from(await kept.getItemRaw('bytes'))).toEqual(BINARY);
    await kept.setMeta('last', { round: n });
    expect(await kept.getMeta('last')).toEqual({ round: n });

    await cleared.setItems(['a', 'b', 'in:c', 'in:d'].map((key) => ({ key, value: n })));
    await cleared.removeItem('b');
    expect([await cleared.hasItem('a'), await cleared.hasItem('b')]).toEqual([true, false]);
    expect(await cleared.getItems(['a', 'b'])).toEqual([
      { key: 'a', value: n },
      { key: 'b', value: null },
    ]);
    expect((await cleared.getKeys()).sort()).toEqual(['a', 'in:c', 'in:d']);
    expect((await cleared.getKeys('in')).sort()).toEqual(['in:c', 'in:d']);
    await cleared.clear();
    expect(await cleared.getKeys()).toEqual([]);
    await kept.removeMeta('last');
    expect(await kept.getMeta('last')).toEqual({});
  };
};

testLibraries([
  { name: 'Keyv 6', program: keyv6 },
  { name: 'connect-redis 10', program: async (place) => useConnectRedis(place, (await installed()).SessionStore10) },
  { name: 'connect-redis 11', program: async (place) => useConnectRedis(place, (await installed()).SessionStore11) },
  { name: 'unstorage', program: unstorage },
]);
