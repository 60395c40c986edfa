/** Real ioredis and BullMQ with the result of `redisOptions`, on a directory, one node and a secured cluster. */
import { writeFileSync } from 'node:fs';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { describe, expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import type { Bench } from '@kvorum/test-support/servers/bench';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST, isPosix } from '@kvorum/test-support/servers/platform';
import type { RedisConnectionOptions } from '../../src/local.ts';
import { redisOptions } from '../../src/local.ts';
import { eventually, openIn, ownerOf } from './support/openers.ts';

type Source = Parameters<typeof redisOptions>[0];

const LOOPS = 8;
const STEPS_PER_PHASE = 40;
const ignore = (): void => undefined;

function redisWith(bench: Bench, options: RedisConnectionOptions): Redis {
  const redis = new Redis(options).on('error', ignore);
  bench.atEnd(() => redis.disconnect());
  return redis;
}

/** Adds jobs and increments counters through the fault. Nothing may be lost, applied twice or wrongly failed. */
async function expectWorkThrough(bench: Bench, source: Source, fault: () => unknown, prefix = 'bull'): Promise<void> {
  const connection = await redisOptions(source, { prefix });
  const redis = redisWith(bench, connection);
  const queue = new Queue('{jobs}', { connection, prefix }).on('error', ignore);
  const worker = new Worker('{jobs}', async () => undefined, {
    connection,
    prefix,
    concurrency: LOOPS,
    // A job whose delivery was lost returns after these times.
    lockDuration: 4000,
    stalledInterval: 1000,
    maxStalledCount: 10,
  }).on('error', ignore);
  bench.atEnd(() => Promise.all([worker.close(true), queue.close()]));

  const added: number[] = [];
  const counts = new Set<number>();
  let next = 0;
  let isRunning = true;
  const repeat = async (step: (id: number) => Promise<unknown>): Promise<void> => {
    while (isRunning) await step(next++).catch((error: Error) => expect(error.name).toBe('AbortError'));
  };
  const loops = Array.from({ length: LOOPS }).flatMap(() => [
    repeat((id) => queue.add('job', id).then(() => added.push(id))),
    repeat(async (id) => counts.add(await redis.incr(`${prefix}:count:${id}`))),
  ]);
  const progress = (from = added.length) => eventually('more jobs', () => added.length >= from + STEPS_PER_PHASE);
  await progress();
  await fault();
  await progress();
  isRunning = false;
  await Promise.all(loops);

  await until('an empty queue', WAIT_MS_MAX, async () => (await queue.getJobCountByTypes('waiting', 'active')) === 0);
  const completed = (await queue.getCompleted()).map(({ data }) => data);
  expect(await queue.getFailed()).toEqual([]);
  expect(completed).toEqual(expect.arrayContaining(added));
  expect(new Set(completed).size).toBe(completed.length);
  expect([...counts]).toEqual([1]);
  await worker.close();
  await queue.close();
}

describe.runIf(isPosix)('a directory', () => {
  it('needs no option of open, and survives a kill of its server', async () => {
    const bench = testBench();
    const directory = bench.directory('data');
    await expectWorkThrough(bench, await openIn(bench, directory), () => process.kill(ownerOf(directory), 'SIGKILL'));
  });

  it('is followed to another port', async () => {
    const bench = testBench();
    const directory = bench.directory('data');
    const options = await redisOptions(await openIn(bench, directory));
    const redis = redisWith(bench, options);
    await redis.set('city', 'Lund');
    // Without this file, the next server chooses another port and another password.
    writeFileSync(`${directory}/PORTS`, '');
    process.kill(ownerOf(directory), 'SIGKILL');
    await new Promise((resolve) => redis.once('ready', resolve));
    expect(await redis.get('city')).toBe('Lund');
    expect(redis.options.password).not.toBe(options.password);
  });

  it('is held for its path until the process ends, and lets that process end', async () => {
    const bench = testBench();
    const script = bench.directory('program.mjs');
    writeFileSync(
      script,
      `import { redisOptions } from '${new URL('../../bundle/library/local.js', import.meta.url).href}';
       import { Redis } from '${new URL('../../../../node_modules/ioredis/built/index.js', import.meta.url).href}';
       const redis = new Redis(await redisOptions(${JSON.stringify(bench.directory('data'))}));
       console.log('count', await redis.incr('count'));
       await redis.quit();`,
    );
    const program = bench.startScript(script);
    expect(await program.exit()).toMatchObject({ code: 0 });
    expect(program.output).toContain('count 1');
  });
});

it("one node's options have its advertised address and its Sentinel name, and survive its restart", async () => {
  const bench = testBench();
  const port = await freePort();
  const flags = ['--redis-port', `${port}`, '--redis-advertise', 'localhost', '--redis-sentinel-name', 'shop'];
  const cluster = await Cluster.plan(bench, 1, { partitions: 'default' });
  cluster.start(0, { flags });
  await cluster.healthy();
  const url = `kvorum://${cluster.endpoints.join()}`;
  expect(await redisOptions(url)).toMatchObject({ name: 'shop', sentinels: [{ host: 'localhost', port }] });
  await expectWorkThrough(bench, url, async () => {
    await cluster.node(0).kill();
    cluster.start(0, { flags });
  });
});

describe.runIf(isPosix)('a secured cluster', () => {
  const form = (bench: Bench, size: number) =>
    formRedisCluster(bench, size, { mode: 'secured', partitions: 'default' });

  it.each(['SIGKILL', 'SIGSTOP'] as const)('fails over after %s of the primary', async (signal) => {
    const bench = testBench();
    const { cluster, ports } = await form(bench, 3);
    const admin = await cluster.connectWith(cluster.security.adminToken);
    const { token } = await admin.tokens.create({ name: 'shop', role: 'writer', prefixes: ['shop/'] });
    const url = `kvorums://${token}@${cluster.endpoints.join()}/shop?ca=${cluster.security.file('ca.crt')}`;
    await expect(redisOptions(url)).rejects.toMatchObject({ message: expect.not.stringContaining(token) });

    const signalPrimary = async (): Promise<void> => {
      const { redisPrimary } = await cluster.server(0).status();
      const primary = cluster.server(ports.findIndex((port) => redisPrimary === `${HOST}:${port}`));
      const { sentinels } = await redisOptions(url, { prefix: 'shop/' });
      expect(`${HOST}:${sentinels?.at(-1)?.port}`).toBe(redisPrimary);
      primary.signal(signal);
      bench.atEnd(() => primary.end('SIGKILL'));
    };
    await expectWorkThrough(bench, url, signalPrimary, 'shop/bull');
  });

  it('follows a replaced token file, and refuses a certificate without a token', async () => {
    const bench = testBench();
    const { cluster } = await form(bench, 1);
    const { security } = cluster;
    const admin = await cluster.connectWith(security.adminToken);
    const [tokenFile, caFile] = [bench.directory('app.token'), security.file('ca.crt')];
    const issue = async (name: string) =>
      writeFileSync(tokenFile, (await admin.tokens.create({ name, role: 'writer' })).token);
    await issue('first');
    const redis = redisWith(bench, await redisOptions(await cluster.connect({ tls: { caFile }, tokenFile })));
    await redis.set('city', 'Lund');
    await issue('second');
    await Promise.all([new Promise((resolve) => redis.once('ready', resolve)), admin.tokens.revoke('first')]);
    expect(await redis.get('city')).toBe('Lund');

    const node = await cluster.connect({ tls: { caFile, ...security.nodeCertificate } });
    await expect(redisOptions(node)).rejects.toMatchObject({ code: 'unauthenticated' });
  });
});
