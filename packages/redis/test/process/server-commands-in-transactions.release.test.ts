/** Commands about the server and subscriptions in a MULTI and in scripts: beside a real Redis, and with tokens. */
import { once } from 'node:events';
import { connect } from 'node:tls';
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { frame, RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const SETTING = 'notify-keyspace-events';
const CALL = 'return redis.pcall(unpack(ARGV))';
const SCRIPTS = [CALL, `redis.setresp(3) ${CALL}`];
const COMMANDS = [
  'INFO cluster|info unknown|wait 0 0|wait x 0',
  `config get databases|config set ${SETTING} Ex|config set ${SETTING} q`,
  'pubsub|pubsub unknown|pubsub channels a|pubsub channels a b|pubsub numsub a b|pubsub NUMPAT|pubsub numpat x',
  'pubsub shardchannels a*|pubsub shardnumsub|pubsub shardnumsub a b',
  'sunsubscribe|sunsubscribe b|sunsubscribe a b|unsubscribe|unsubscribe b|punsubscribe',
].flatMap((line) => line.split('|'));
/** Both refuse these in a script, but Redis checks their arguments first. */
const MALFORMED_CONFIGS = ['config', 'config get', 'config unknown'];

/** Returns all bytes that the commands cause, because SUNSUBSCRIBE has a reply for each channel. */
async function transcript(redis: RespClient, commands: readonly string[][]): Promise<string> {
  redis.write([...commands, ['echo', 'the end']].map(frame).join(''));
  let text = '';
  while (!/the end|closed/.test(text)) text += await redis.next();
  return text.replaceAll(/(?<=unknown subcommand 'unknown').*/g, '');
}

async function play(server: { open(): Promise<RespClient> }, protocol: number): Promise<Record<string, string>> {
  using redis = await server.open();
  using subscriber = await server.open();
  const subscriptions = (name: string) => ['subscribe', 'psubscribe', 'ssubscribe'].map((verb) => [verb, name]);
  await subscriber.pipeline(subscriptions('a'));
  await redis.call('hello', protocol);
  const texts: Record<string, string> = {};
  for (const command of [...COMMANDS, ...MALFORMED_CONFIGS]) {
    const words = command.split(' ');
    if (protocol === 3) await redis.pipeline(subscriptions('b'));
    const queued = [['multi'], ['incr', 'n'], words, ['get', 'n'], ['exec']];
    const effects = [
      ['config', 'get', SETTING],
      ['pubsub', 'shardnumsub', 'b'],
    ];
    texts[`${command}, aborted`] = await transcript(redis, [['watch', 'n'], ['incr', 'n'], ...queued, ...effects]);
    texts[`${command}, in MULTI`] = await transcript(redis, [...queued, ...effects]);
    if (MALFORMED_CONFIGS.includes(command)) continue;
    texts[`${command}, in scripts`] = await transcript(
      redis,
      SCRIPTS.map((script) => ['eval', script, '0', ...words]),
    );
  }
  return texts;
}

it.runIf(hasRedisServer()).each([2, 3])('server commands in transactions match Redis in RESP%i', async (protocol) => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster);
  await using redis = await startRedisServer();
  const [actual, expected] = await Promise.all([play(gateway, protocol), play(redis, protocol)]);
  expect(actual).toEqual(expected);
});

it('gives a token with prefixes no more rights in a MULTI or script', { timeout: 3 * WAIT_MS_MAX }, async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { mode: 'secured', partitions: 1 });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const logIn = async (name: string, role: string, prefixes?: string[]) => {
    const { token } = await admin.tokens.create({ name, role, prefixes });
    const socket = connect({ host: HOST, port: ports[0], ca: cluster.security.read('ca.crt') });
    await once(socket, 'secureConnect');
    const redis = new RespClient(socket);
    await redis.call('auth', token);
    return redis;
  };
  using reader = await logIn('reader', 'reader');
  using shop = await logIn('shop', 'writer', ['shop/']);
  const inMulti = (redis: RespClient, command: string) => transcript(redis, [['multi'], command.split(' '), ['exec']]);
  const inScript = (redis: RespClient, command: string) => redis.call('eval', CALL, 0, ...command.split(' '));
  await shop.call('set', 'shop/a', 1);
  for (const call of [inMulti, inScript]) {
    await expect.poll(() => call(reader, 'info keyspace'), { timeout: WAIT_MS_MAX }).toContain('db0:keys=');
    expect(await call(shop, 'info keyspace')).toContain('# Keyspace\r\n\r\n');
    expect(await call(shop, 'pubsub shardnumsub shop/a')).toContain('shop/a\r\n:0');
    expect(await call(shop, 'pubsub shardnumsub other')).toContain('-NOPERM');
    expect(await call(shop, 'pubsub channels')).toContain('-NOPERM');
  }
  for (const redis of [reader, shop]) expect(await inMulti(redis, `config set ${SETTING} Ex`)).toContain('-NOPERM');
  expect(await shop.call('config', 'get', SETTING)).toBe(frame([SETTING, '']));
});
