/** The keyspace event `expired`, between gateways in this process. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { skippableTime } from '@kvorum/test-support/skippable-time';

const SETTING = 'notify-keyspace-events';
const EXPIRED = '__keyevent@0__:expired';
const skipping = skippableTime();
const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const near = await serveRedis(cluster);
const far = await serveRedis(cluster);
const redis = await near.open();
beforeEach(() => redis.pipeline([['reset'], ['config', 'set', SETTING, 'KEx']]));
afterAll(async () => {
  for (const each of [near, far, cluster]) await each[Symbol.asyncDispose]();
});

async function subscriberAt(gateway: typeof near, command: string, name: string) {
  const subscriber = await gateway.open();
  onTestFinished(() => void subscriber.socket.destroy());
  expect(await subscriber.call(command, name)).toBe(`*3${frame([command, name]).slice(2)}:1\r\n`);
  return subscriber;
}

it.each([0, 15])('announces an expired key of database %i once at each gateway', async (database) => {
  const byEvent = await subscriberAt(near, 'subscribe', `__keyevent@${database}__:expired`);
  const byPattern = await subscriberAt(far, 'psubscribe', '*');
  await redis.call('select', database);
  for (const key of ['first', 'second\xff']) {
    await redis.pipeline([
      ['rpush', key, 'x'.repeat(5000)],
      ['pexpire', key, 1],
    ]);
    expect(await skipping(byEvent.next())).toBe(frame(['message', `__keyevent@${database}__:expired`, key]));
    expect(await byPattern.next()).toBe(frame(['pmessage', '*', `__keyspace@${database}__:${key}`, 'expired']));
    expect(await byPattern.next()).toBe(frame(['pmessage', '*', `__keyevent@${database}__:expired`, key]));
  }
});

it('serves the channel of the longest key, although it exceeds the limit for channels', async () => {
  const key = 'k'.repeat(1024);
  const subscriber = await subscriberAt(far, 'subscribe', `__keyspace@0__:${key}`);
  await redis.call('set', key, '', 'px', 1);
  expect(await skipping(subscriber.next())).toBe(frame(['message', `__keyspace@0__:${key}`, 'expired']));
});

it('delivers exactly the expiries after CONFIG SET, also at a gateway that hears of it late', async () => {
  const expire = async (key: string) => {
    await redis.call('set', key, '', 'px', 1);
    await skipping(cluster.client.waitFor(key, (entry) => entry === undefined));
  };
  await redis.call('config', 'set', SETTING, '');
  await using late = await serveRedis(cluster);
  const subscriber = await subscriberAt(late, 'subscribe', EXPIRED);
  await expire('before');
  cluster.partition([late.own]);
  await redis.call('config', 'set', SETTING, 'Ex');
  await expire('after');
  cluster.heal();
  expect(await skipping(subscriber.next())).toBe(frame(['message', EXPIRED, 'after']));
});

it('refuses other events and settings by name, and keeps the setting through that and FLUSHALL', async () => {
  expect(await redis.call('config', 'set', SETTING, 'Egx$')).toMatch(
    /^-ERR .*'g' \(generic\), '\$' \(string\).*use 'Ex'/,
  );
  expect(await redis.call('config', 'set', SETTING, '', 'hz', 1)).toMatch(/^-ERR .*'hz'.*unsupported/);
  await redis.call('flushall');
  using other = await far.open();
  expect(await other.call('config', 'get', 'notify*')).toBe(frame([SETTING, 'xKE']));
});

it('accepts and reports the flag for evictions', async () => {
  const subscriber = await subscriberAt(far, 'subscribe', EXPIRED);
  for (const [flags, reported] of Object.entries({ Ee: 'eE', Eex: 'xeE' })) {
    expect(await redis.call('config', 'set', SETTING, flags)).toBe('+OK\r\n');
    expect(await redis.call('config', 'get', SETTING)).toBe(frame([SETTING, reported]));
  }
  await redis.call('set', 'brief', '', 'px', 1);
  expect(await skipping(subscriber.next())).toBe(frame(['message', EXPIRED, 'brief']));
});
