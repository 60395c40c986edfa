/** What Redis clients have begun before a split goes on after it. The clusters and gateways run in virtual time. */
import { Readable } from 'node:stream';
import { asStored } from '@kvorum/client/internal';
import { groupOfKey, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it, onTestFinished } from 'vitest';
import { SimulatedGateways } from './support/simulated-gateways.ts';

const NAMES = Array.from({ length: 12 }, (_, at) => `key${at}`);
const ITEMS = Array.from({ length: 8 }, (_, at) => `${at}`.padEnd(1000, '.'));
/** Long enough for the sweeps that settle a deleted collection. */
const SWEEPS_MS = 25_000;
/** Longer than INFO reuses its counts. */
const COUNT_PAUSE_MS = 6000;

function start() {
  const cluster = new SimulatedGateways({ partitions: 1 });
  const { time } = cluster;
  const client = cluster.clientAt(0);
  // A time slice that has not ended in virtual time would hold up the scans of the next test.
  onTestFinished(() => time.pass(1));
  return {
    cluster,
    time,
    client,
    redis: cluster.redisAt(0),
    other: cluster.redisAt(1),
    split: (count: number) => time.until(client.cluster.change({ type: 'partitions', count })),
    forEachName: <Result>(act: (name: string) => Promise<Result>) => time.until(Promise.all(NAMES.map(act))),
    count: (kind: keyof typeof hiddenKinds) => time.until(client.count({ prefix: mapKeyToBytes(hiddenKinds[kind]) })),
  };
}

it('continues a SCAN, and counts and flushes every key', async () => {
  const { time, redis, other, split } = start();
  const names = Array.from({ length: 300 }, (_, at) => `key${at}`);
  await time.until(redis.mset(names.flatMap((name) => [name, 'value'])));
  await time.pass(COUNT_PAUSE_MS);
  expect(await time.until(redis.info('keyspace'))).toContain('db0:keys=300,');
  let [cursor, seen] = await time.until(redis.scan(0, 'COUNT', 50));
  for (const count of [2, 6]) {
    await split(count);
    const [next, page] = await time.until(other.scan(cursor, 'COUNT', 50));
    [cursor, seen] = [next, [...seen, ...page]];
    await time.pass(COUNT_PAUSE_MS);
    expect(await time.until(redis.info('keyspace'))).toContain('db0:keys=300,');
  }
  while (cursor !== '0') {
    const [next, page] = await time.until(redis.scan(cursor, 'COUNT', 50));
    [cursor, seen] = [next, [...seen, ...page]];
  }
  expect(seen).toEqual(names.toSorted());
  expect(await time.until(other.dbsize())).toBe(300);
  await time.until(other.flushdb());
  expect(await time.until(redis.keys('*'))).toEqual([]);
});

it('wakes blocked clients, and keeps the promise of a WATCH', async () => {
  const { cluster, time, redis, other, split, forEachName } = start();
  await forEachName((name) => redis.xgroup('CREATE', `stream/${name}`, 'group', '$', 'MKSTREAM'));
  const pops = NAMES.map((name) => cluster.redisAt(2).blpop(name, 0));
  const reads = NAMES.map((name) =>
    cluster.redisAt(2).xreadgroup('GROUP', 'group', 'consumer', 'BLOCK', 0, 'STREAMS', `stream/${name}`, '>'),
  );
  const watched = NAMES.map((name) => `watched/${name}`);
  await time.until(redis.mset(watched.flatMap((name) => [name, 0])));
  const [kept, broken] = [cluster.redisAt(0), cluster.redisAt(1)];
  await time.until(Promise.all([kept.watch(...watched), broken.watch(...watched)]));
  await split(4);

  await forEachName((name) => other.multi().rpush(name, name).xadd(`stream/${name}`, '1-1', 'field', name).exec());
  expect(await time.until(Promise.all(pops))).toEqual(NAMES.map((name) => [name, name]));
  expect(await time.until(Promise.all(reads))).toEqual(
    NAMES.map((name) => [[`stream/${name}`, [['1-1', ['field', name]]]]]),
  );
  expect(await time.until(kept.multi().incr('watched/key7').exec())).toEqual([[null, 1]]);
  expect(await time.until(broken.multi().incr('watched/key0').exec())).toBeNull();
});

it('delivers messages and keyspace events to subscribers that reconnect once', async () => {
  const { cluster, time, redis, split, forEachName } = start();
  await time.until(redis.config('SET', 'notify-keyspace-events', 'Ex'));
  const received: string[] = [];
  async function subscribe() {
    const subscriber = cluster.redisAt(1).on('message', (_, message: string) => received.push(message));
    await time.until(subscriber.subscribe('news', '__keyevent@0__:expired'));
    return subscriber;
  }
  const first = await subscribe();
  await split(4);
  await time.pass(2000);
  if (first.status !== 'ready') await subscribe();
  expect(await time.until(redis.publish('news', 'message'))).toBe(1);
  await forEachName((name) => redis.set(name, '', 'PX', 100));
  await time.pass(2000);
  expect(received.sort()).toEqual([...NAMES, 'message'].sort());
});

it('keeps pages beside their key through splits to counts that divide 96', async () => {
  const { time, client, redis, split, forEachName } = start();
  await forEachName((name) => redis.rpush(name, ...ITEMS));
  await split(12);
  const layout = await time.until(client.ready());
  const records = await time.until(Readable.from(client.scan({ prefix: mapKeyToBytes(hiddenKinds.owner) })).toArray());
  expect(records).toHaveLength(NAMES.length);
  for (const { key, value } of records) expect(groupOfKey(layout, key)).toBe(groupOfKey(layout, value));
});

it('edits, retains, reverts and frees collections whose pages a split has parted from their key', async () => {
  const { time, client, redis, other, split, forEachName, count } = start();
  await forEachName((name) => redis.rpush(name, ...ITEMS));
  const versions = await forEachName(async (name) => (await client.get(name, asStored({})))?.version as number);
  const awaitRetention = async (): Promise<void> => {
    await time.pass(SWEEPS_MS);
    expect(await count('owner')).toBe(0);
  };
  const expectReverts = async (): Promise<void> => {
    await awaitRetention();
    await forEachName((name) => client.revert(name, versions[NAMES.indexOf(name)] as number));
    expect(await forEachName((name) => other.lrange(name, 0, -1))).toEqual(NAMES.map(() => ITEMS));
  };
  await time.until(redis.del(NAMES));
  await awaitRetention();
  await split(5);
  await expectReverts();

  // Only the partitions of the keys see these deletes.
  await time.pass(SWEEPS_MS);
  await time.until(redis.del(NAMES));
  await expectReverts();

  expect(await forEachName((name) => redis.rpush(name, 'last'))).toEqual(NAMES.map(() => ITEMS.length + 1));
  await time.until(redis.del(NAMES));
  await time.until(client.cluster.purgeHistory({ wait: false }));
  expect(await count('attachment')).toBe(0);
});
