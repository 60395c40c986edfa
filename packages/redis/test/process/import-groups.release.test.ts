/** An import from a real Redis carries consumer groups, long values and long keys. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startTestCluster } from '@kvorum/testing';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { editFormat3, expectFormat3, writeFormat3 } from '@kvorum/test-support/redis/format-3';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { ioredisAt } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { startImportSource } from '../support/import-source.ts';
import { hasRedisServer } from '../support/redis-server.ts';

const CLIENT = fileURLToPath(new URL('../../../cli/bin/client.js', import.meta.url));
const MIB = 1024 * 1024;
const commands = (text: string) => text.split(', ').map((line) => line.split(' '));
const GROUP = 'xadd x 1 a b, xadd x 2 a b, xadd x 3 a b, xgroup create x g 0, xreadgroup group g c count 2 streams x >';

async function setUp() {
  const source = await startImportSource();
  const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  const gateway = await serveRedis(cluster);
  onTestFinished(async () => {
    vi.restoreAllMocks();
    for (const each of [source, gateway, cluster]) await each[Symbol.asyncDispose]();
  });
  const bench = testBench();
  const target = await gateway.open();
  const send = (text: string) => source.redis.pipeline(commands(text));
  return {
    from: ioredisAt({ bench, port: source.port }),
    to: ioredisAt({ bench, port: gateway.port }),
    send,
    run: (...flags: string[]) => source.importInto(cluster.client, flags).done,
    expectSame: async (text: string) => expect(await target.pipeline(commands(text))).toEqual(await send(text)),
  };
}

/** Passes each call of the import through `handle`. */
function intercept(handle: (line: string, call: () => Promise<unknown>) => Promise<unknown>): void {
  const { callBuffer } = Redis.prototype;
  vi.spyOn(Redis.prototype, 'callBuffer').mockImplementation(function (...words) {
    return handle(words.flat().join(' '), () => callBuffer.apply(this, words));
  });
}

describe.skipIf(!hasRedisServer())('an import from Redis', { timeout: 200_000 }, () => {
  it('copies all values of format 3, finds them unchanged in a second run, and notices later edits', async () => {
    const { from, to, run } = await setUp();
    await writeFormat3(from, '');
    await expectFormat3(from, '');
    expect(await run()).toEqual({ status: 0, out: 'OK 13 keys imported from redis\n', err: '' });
    expect((await run()).out).toBe('OK 0 keys imported from redis, 13 unchanged\n');
    await expectFormat3(to, '');
    await editFormat3(to, '');
    for (const key of ['small-groups', 'string', 'hash', 'list', 'stream'])
      expect((await run()).err).toContain(`"${key}"`);
    expect((await run('--overwrite')).status).toBe(0);
    await expectFormat3(to, '');
  });

  it('copies values around 1 MiB and of 8 MiB, and leaves out longer ones and long members', async () => {
    const { from, to, run } = await setUp();
    const sizes = [MIB - 17, MIB - 16, MIB - 15, MIB, MIB + 1, 8 * MIB];
    for (const size of [...sizes, 8 * MIB + 1]) {
      await from.set(`s${size}`, Buffer.alloc(size, 'abc'));
      await from.rpush(`l${size}`, Buffer.alloc(size, 'abc'));
    }
    await from.sadd('member', Buffer.alloc(2 * MIB));
    await from.hset('field', Buffer.alloc(2 * MIB), 1);
    expect(await run()).toMatchObject({ status: 3, out: '12 keys imported from redis, 4 left out\n' });
    for (const size of sizes)
      for (const copy of [await to.getBuffer(`s${size}`), await to.lpopBuffer(`l${size}`)])
        expect(copy?.equals(Buffer.alloc(size, 'abc')), `${size} bytes`).toBe(true);
  });

  it('copies empty and binary names, the greatest id, and pending entries of an emptied stream', async () => {
    const { send, run, expectSame } = await setUp();
    const last = `${2n ** 64n - 1n}-${2n ** 64n - 1n}`;
    await send(`${GROUP}, xadd x ${last} a b, xgroup create x  0, xreadgroup group  \xff\0 streams x >`);
    await send('xreadgroup group g  streams x >, xtrim x maxlen 0');
    expect(await run()).toMatchObject({ status: 0, err: '' });
    await expectSame('xinfo groups x, xpending x g, xpending x , xreadgroup group g c streams x 0');
  });

  it('gives a group its lag if the replies lack the counters, as before Redis 7.0', async () => {
    const { send, run, expectSame } = await setUp();
    await send(GROUP);
    const isNew = (name: unknown) => /^(entries-|max-deleted|recorded-|lag$)/.test(String(name));
    const old = (fields: unknown[]) => fields.filter((_, at) => !isNew(fields[at - (at % 2)]));
    intercept(async (line, call) => {
      const reply = (await call()) as unknown[][];
      if (line.startsWith('xinfo stream')) return old(reply);
      return line.startsWith('xinfo groups') ? reply.map(old) : reply;
    });
    expect(await run()).toMatchObject({ status: 0, err: '' });
    await expectSame('xinfo groups x, xpending x g, xreadgroup group g d streams x >, xinfo groups x');
  });

  it.each(['xgroup destroy x g', 'xclaim x g other 0 2', 'xack x g 1, xgroup setid x g 0'])(
    'names the stream as changed after "%s" during its copy',
    async (change) => {
      const { send, run } = await setUp();
      await send(GROUP);
      intercept(async (line, call) => {
        if (line.startsWith('xpending')) await send(change);
        return call();
      });
      expect(await run()).toMatchObject({ status: 3, err: expect.stringContaining('not exact: "x"') });
    },
  );

  it('copies the entries, and warns of the groups, if the source denies XPENDING', async () => {
    const { send, run, to } = await setUp();
    await send(`${GROUP}, acl setuser default -xpending`);
    expect(await run()).toMatchObject({ status: 3, err: expect.stringMatching(/left out.*XPENDING.*"x"/) });
    expect([await to.xlen('x'), await to.xinfo('GROUPS', 'x')]).toEqual([3, []]);
  });

  it('copies three groups of 100,000 pending entries with a heap of 80 MB', async () => {
    await using source = await startImportSource();
    const { cluster, ports } = await formRedisCluster(testBench(), 1, { partitions: 2 });
    const script = `for i = 1, 1e5 do redis.call('xadd', 'x', i, 'field', i) end
      for g = 1, 3 do
        redis.call('xgroup', 'create', 'x', g, 0)
        for i = 1, 1e4 do redis.call('xreadgroup', 'group', g, i % 97, 'count', 10, 'streams', 'x', '>') end
      end`;
    await source.redis.call('eval', script, 0);
    const words = ['--max-old-space-size=80', CLIENT, '-s', cluster.endpoints[0], 'import', source.url];
    expect((await promisify(execFile)(process.execPath, words)).stdout).toBe('OK 1 key imported from redis\n');
    using target = await RespClient.open(ports[0]);
    expect(await target.call('xpending', 'x', 3)).toContain(':100000\r\n');
    const calls = commands(
      'xinfo groups x, xack x 2 1 50000 100000, xpending x 2, xreadgroup group 3 5 streams x 90000',
    );
    expect(await target.pipeline(calls)).toEqual(await source.redis.pipeline(calls));
  });
});
