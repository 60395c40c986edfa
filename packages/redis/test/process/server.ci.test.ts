/** The Redis port of real servers: TLS, tokens, and the start and end of the process. */
import { once } from 'node:events';
import { get } from 'node:https';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import type { Client } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { encodeUtf8 } from '@kvorum/common';
import { keyOfId, linkOf } from '@kvorum/common/internal';
import { beforeAll, describe, expect, it } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { frame, RespClient } from '@kvorum/test-support/redis/resp-client';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { shaOf } from '../../src/commands/scripts.ts';

describe('a secured server', () => {
  const shared = sharedBench();
  let port: number;
  let ca: string;
  let admin: Client;
  let endpoint: string;
  let connectWith: (token: string) => Promise<Client>;

  beforeAll(async () => {
    const { cluster, ports } = await formRedisCluster(shared, 1, { mode: 'secured', partitions: 2 });
    [port, ca] = [ports[0] as number, cluster.security.read('ca.crt')];
    endpoint = cluster.endpoints[0];
    connectWith = (token) => cluster.connectWith(token);
    admin = await connectWith(cluster.security.adminToken);
    // Usually in time for the first count of keys.
    await admin.put('counted', '');
  }, 2 * WAIT_MS_MAX);

  async function open(): Promise<RespClient> {
    const socket = connect({ host: '127.0.0.1', port, ca });
    await once(socket, 'secureConnect');
    return new RespClient(socket);
  }

  async function logIn(name: string, role: 'reader' | 'writer', prefixes?: string[]): Promise<RespClient> {
    const { token } = await admin.tokens.create({ name, role, prefixes });
    const redis = await open();
    expect(await redis.call('auth', token)).toBe('+OK\r\n');
    return redis;
  }

  /** Each row is the first word of a reply, and its command. */
  async function expectReplies(redis: RespClient, rows: [string, ...Word[]][]): Promise<void> {
    for (const [expected, ...words] of rows)
      expect.soft((await redis.call(...words)).split(/\s/)[0], words.join(' ').slice(0, 80)).toBe(expected);
  }

  it('needs TLS and a token, applies its role and prefixes, and closes an idle connection when it is revoked', async () => {
    const shop = await admin.tokens.create({ name: 'shop', role: 'writer', prefixes: ['shop/'] });
    const viewer = await admin.tokens.create({ name: 'viewer', role: 'reader' });
    await admin.put('secret', 'hidden');

    using plain = await RespClient.open(port);
    expect(await plain.call('auth', shop.token)).toMatch(/^-ERR this server requires TLS/);

    using redis = await open();
    const replies = await redis.pipeline([
      ['get', 'shop/a'],
      ['auth', 'wrong'],
      ['auth', viewer.token],
      ['mget', 'secret', 'absent'],
      ['set', 'shop/a', '0'],
      ['auth', 'default', shop.token],
      ['set', 'shop/a', '1'],
      ['set', 'other', '1'],
      ['eval', "redis.call('incr', 'shop/a') return redis.pcall('get', 'sec' .. 'ret')", 0],
      ['keys', '*'],
      ['incr', 'shop/a'],
    ]);
    expect(replies.map((reply) => reply.split(/\s/)[0]).join(' ')).toBe(
      '-NOAUTH -WRONGPASS +OK *2 -NOPERM +OK +OK -NOPERM -NOPERM -NOPERM :2',
    );

    await admin.tokens.revoke('shop');
    expect(await redis.next()).toBe('closed');
  });

  it("applies a token's prefixes to channels and patterns, and lets a reader subscribe", async () => {
    using writer = await logIn('publisher', 'writer', ['news/']);
    using reader = await logIn('subscriber', 'reader', ['news/']);
    await expectReplies(reader, [
      ['-NOPERM', 'publish', 'news/a', 'refused'],
      ['-NOPERM', 'subscribe', 'news/a', 'other'],
      ['-NOPERM', 'psubscribe', '*'],
      ['-NOPERM', 'psubscribe', 'news?*'],
      ['-NOPERM', 'pubsub', 'numsub', 'other'],
      ['-NOPERM', 'pubsub', 'channels'],
      ['*0', 'pubsub', 'channels', 'news/*'],
      ['*3', 'subscribe', 'news/a'],
      ['*3', 'psubscribe', 'news/b*'],
    ]);
    await expectReplies(writer, [
      ['-NOPERM', 'publish', 'other', 'refused'],
      ['-NOPERM', 'eval', "redis.call('publish', 'news/a', 'refused') redis.call('publish', 'other', 'refused')", 0],
      [':1', 'publish', 'news/a', 'first'],
      [':1', 'publish', 'news/b', 'second'],
    ]);
    expect(await reader.next()).toBe(frame(['message', 'news/a', 'first']));
    expect(await reader.next()).toBe(frame(['pmessage', 'news/b*', 'news/b', 'second']));

    await admin.tokens.revoke('subscriber');
    expect(await reader.next()).toBe('closed');
  });

  it('lets only a token that may write every key flush the scripts of others', async () => {
    using owner = await logIn('script-owner', 'writer');
    using limited = await logIn('script-limited', 'writer', ['app/']);
    using reader = await logIn('script-reader', 'reader');
    await expectReplies(owner, [['$40', 'script', 'load', 'return 1']]);
    for (const redis of [limited, reader])
      await expectReplies(redis, [
        ['$40', 'script', 'load', 'return 2'],
        [':2', 'evalsha', shaOf('return 2'), 0],
        ['+OK', 'script', 'flush'],
        ['-NOSCRIPT', 'evalsha', shaOf('return 2'), 0],
        [':1', 'evalsha', shaOf('return 1'), 0],
      ]);
    await expectReplies(reader, [['$40', 'script', 'load', 'return 2']]);
    await expectReplies(owner, [
      ['+OK', 'script', 'flush'],
      ['-NOSCRIPT', 'evalsha', shaOf('return 2'), 0],
    ]);
  });

  it.each([0, 5])("applies a token's role and prefixes to large collections in database %i", async (database) => {
    using owner = await logIn(`owner-${database}`, 'writer');
    using writer = await logIn(`writer-${database}`, 'writer', ['app/']);
    using reader = await logIn(`reader-${database}`, 'reader', ['app/']);
    const elements = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(100));
    for (const redis of [owner, writer, reader]) await expectReplies(redis, [['+OK', 'select', database]]);
    await expectReplies(owner, [[':200', 'rpush', 'foreign', ...elements]]);
    await expectReplies(writer, [
      [':200', 'rpush', 'app/list', ...elements],
      ['+OK', 'rename', 'app/list', 'app/renamed'],
      ['*2', 'blpop', 'app/renamed', 0],
      ['*1', 'keys', 'app/*'],
      ['-NOPERM', 'get', 'other'],
      ['-NOPERM', 'set', 'other', 1],
      ['-NOPERM', 'lrange', 'foreign', 0, -1],
      ['-NOPERM', 'rpush', 'foreign', 'refused'],
      ['-NOPERM', 'blpop', 'app/empty', 'foreign', 0],
      ['-NOPERM', 'blpop', 'absent', 0],
      ['-NOPERM', 'rename', 'foreign', 'app/taken'],
      ['-NOPERM', 'rename', 'app/renamed', 'other'],
      ['-NOPERM', 'eval', "return redis.call('lindex', 'for' .. 'eign', 100)", 0],
      ['-NOPERM', 'copy', 'foreign', 'app/taken'],
      ['-NOPERM', 'copy', 'app/renamed', 'other', 'db', 2],
      ['-NOPERM', 'memory', 'usage', 'foreign'],
      ['-NOPERM', 'keys', '*'],
      ['-NOPERM', 'scan', 0],
      ['-NOPERM', 'dbsize'],
      ['-NOPERM', 'flushdb'],
      ['-NOPERM', 'flushall'],
    ]);
    await expectReplies(reader, [
      ['*199', 'lrange', 'app/renamed', 0, -1],
      ['-NOPERM', 'lset', 'app/renamed', 100, 'refused'],
      ['-NOPERM', 'blpop', 'app/renamed', 0],
    ]);
    await expectReplies(owner, [
      [':200', 'llen', 'foreign'],
      [':199', 'llen', 'app/renamed'],
    ]);
  });

  it.each([
    ['list', 'rpush', Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(100))],
    ['string', 'set', ['x'.repeat(1_200_000)]],
  ])('gives the pages of a renamed %s only to the tokens of its present name', async (type, command, values) => {
    const [from, to] = [`old-${type}/`, `new-${type}/`];
    const [oldToken, newToken] = await Promise.all(
      [from, to].map((prefix) =>
        admin.tokens.create({ name: prefix.slice(0, -1), role: 'writer', prefixes: [prefix] }),
      ),
    );
    const former = await connectWith(oldToken.token);
    const present = await connectWith(newToken.token);
    using owner = await logIn(`renamer-${type}`, 'writer');
    using redis = await open();
    await redis.call('auth', oldToken.token);
    await redis.call(command, `${from}key`, ...values);
    const link = await transactionPartsOf(former).pages.get(encodeUtf8(`${from}key`));
    const id = linkOf(link.value);
    const [head, record] = [keyOfId('attachment', id), keyOfId('owner', id)];
    const collect = (entries: AsyncIterable<unknown>) => Readable.from(entries).toArray();
    const page = (await collect(admin.keys({ prefix: head }))).at(-1).key;
    const uses = (client: Client, name: string) => [
      () => client.get(head),
      () => client.get(page, { level: 'sequential' }),
      () => client.getMany([page, record]),
      () => collect(client.scan({ prefix: head })),
      () => collect(client.scan({ prefix: head, snapshot: true })),
      () => client.count({ prefix: head }),
      () => client.atomic().get(page).commit(),
      () => client.put(record, name),
      // Some of these transactions have their home in another partition than the pages.
      ...['a', 'b', 'c', 'd'].map(
        (other) => () =>
          client
            .atomic()
            .put(name + other, '')
            .put(record, name)
            .commit(),
      ),
    ];
    for (const use of uses(former, `${from}key`)) await use();

    await expectReplies(owner, [['+OK', 'rename', `${from}key`, `${to}key`]]);
    const removals = [() => former.delete(page), () => former.deletePrefix(head)];
    for (const use of [...uses(former, `${from}key`), ...removals])
      await expect(use(), String(use)).rejects.toMatchObject({ code: 'forbidden' });
    await expect(former.watch({ prefix: head }).ready).rejects.toMatchObject({ code: 'forbidden' });
    for (const use of uses(present, `${to}key`)) await use();

    // A copy of the link is void.
    await former.put(`${from}copy`, link.value);
    await former.du({ prefix: from });
    await expectReplies(redis, [
      [':0', 'exists', `${from}copy`],
      [':1', 'rpush', `${from}copy`, 'own'],
    ]);
    await expectReplies(owner, [[`+${type}`, 'type', `${to}key`]]);
  });

  it("applies a token's role, its prefixes and a full quota to HyperLogLogs", async () => {
    using writer = await logIn('visits-writer', 'writer', ['visits/']);
    using reader = await logIn('visits-reader', 'reader', ['visits/']);
    await expectReplies(writer, [
      [':1', 'pfadd', 'visits/today', 'a', 'b'],
      ['-NOPERM', 'pfcount', 'visits/today', 'other'],
      ['-NOPERM', 'pfmerge', 'visits/today', 'other'],
      ['-NOPERM', 'pfmerge', 'other', 'visits/today'],
    ]);
    await expectReplies(reader, [
      ['-NOPERM', 'pfadd', 'visits/today', 'c'],
      [':2', 'pfcount', 'visits/today'],
    ]);
    await admin.cluster.setQuota('visits/', { bytes: 1 });
    await expectReplies(writer, [
      ['-OOM', 'pfadd', 'visits/today', 'c'],
      [':0', 'pfadd', 'visits/today', 'a'],
      [':2', 'pfcount', 'visits/today'],
    ]);
  });

  it('shows key counts only to a token without prefixes', async () => {
    using whole = await logIn('exporter', 'reader');
    using limited = await logIn('limited-exporter', 'reader', ['app/']);
    await expect
      .poll(() => whole.call('info'), { timeout: WAIT_MS_MAX })
      .toMatch(/^db\d+:keys=\d+,expires=0,avg_ttl=0\r$/m);
    expect(await limited.call('info')).not.toContain('keys=');
    expect(await limited.call('client', 'info')).toContain(` laddr=127.0.0.1:${port} `);
  });

  it('lets a token with prefixes import and measure collections under a quota, but write no page without an owner', async () => {
    await admin.cluster.setQuota('own/', { bytes: 1_000_000 });
    using redis = await logIn('tenant-redis', 'writer', ['own/']);
    const { token } = await admin.tokens.create({ name: 'tenant', role: 'writer', prefixes: ['own/'] });
    const client = await connectWith(token);
    const run = (command: string[], input = '') =>
      start(command, { client, input: Readable.from([Buffer.from(input)]) }).done;
    const push = ['rpush', 'own/list', 'x'.repeat(5000)];
    await redis.pipeline([['select', 9], push, ['select', 0], push]);
    const { out } = await run(['export', 'own/']);
    await redis.call('del', 'own/list');
    for (const flags of [[], [], ['--overwrite']])
      expect(await run(['import', '-', ...flags], out)).toMatchObject({ status: 0 });
    await expectReplies(redis, [['$5000', 'lindex', 'own/list', 0]]);
    const { keys, bytes } = await client.du();
    await expect.poll(() => client.cluster.quotas(), { timeout: WAIT_MS_MAX }).toMatchObject([{ keys, bytes }]);
    expect(await client.du()).toMatchObject({ keys: 2, bytes });
    const page = keyOfId('attachment', '{0123456789abcdef}');
    await expect(client.put(page, 'v')).rejects.toThrow('need an owner');
  });

  it('shows a token with prefixes only the quotas that overlap them', async () => {
    const visible = ['se', 'seen"/', 'seen"/below/'];
    for (const prefix of [...visible, 'secret/']) await admin.cluster.setQuota(prefix, { keys: 9 });
    const { token } = await admin.tokens.create({ name: 'seer', role: 'reader', prefixes: ['seen"/'] });
    const client = await connectWith(token);
    expect((await client.cluster.quotas()).map(({ prefix }) => prefix)).toEqual(visible);
    const options = { ca, headers: { authorization: `Bearer ${token}` } };
    const pages = ['status', 'metrics', 'ui/api/cluster'].map(async (path) =>
      text((await once(get(`https://${endpoint}/${path}`, options), 'response'))[0]),
    );
    for (const page of [
      JSON.stringify(await client.inspect(client.layout.nodes[0].address)),
      ...(await Promise.all(pages)),
    ])
      expect([page.includes('/below/'), page.includes('secret/')]).toEqual([true, false]);
  });
});

it('answers every write that it has applied before it shuts down, and names a port that is taken', async () => {
  const bench = testBench();
  const { cluster, ports, start } = await formRedisCluster(bench, 1, { partitions: 2 });
  const [port = 0] = ports;
  const second = bench.start('-p', '0', '--data-dir', bench.directory('second'), '--redis-port', `${port}`);
  expect(await second.exited).toMatchObject({ code: 1 });
  expect(second.raw.join()).toContain('choose another port with --redis-port');

  using redis = await RespClient.open(port);
  let last = await redis.call('incr', 'count');
  const ended = cluster.server(0).end('SIGTERM');
  for (let reply = last; reply !== 'closed'; reply = await redis.call('incr', 'count')) last = reply;
  expect(await ended).toMatchObject({ code: 0 });
  start(0);
  await cluster.healthy();
  using again = await RespClient.open(port);
  expect(await again.call('incrby', 'count', 0)).toBe(last);
});
