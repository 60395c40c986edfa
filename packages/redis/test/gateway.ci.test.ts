/** Order, contention, limits and runaway scripts, on a gateway in this process. */
import type { TransactionParts } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';
import { sampleOf } from '@kvorum/test-support/sample';
import { shaOf } from '../src/commands/scripts.ts';
import { ReadBudget } from '../src/execution/transaction/read-budget.ts';
import { STALL_MS_MAX } from '../src/limits.ts';

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;
const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
const gateway = await serveRedis(cluster);
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** Runs `action` before the gateway's first read of the key. */
function beforeRead(key: string, action: () => Promise<unknown>): void {
  const parts = Object.getPrototypeOf(transactionPartsOf(client)) as TransactionParts;
  let acted: Promise<unknown> | undefined;
  const read = Reflect.get(parts, 'read');
  const spy = vi.spyOn(parts, 'read').mockImplementation(async function (this: TransactionParts, ...args) {
    if (Buffer.from(args[0]).toString() === key) await (acted ??= action());
    return read.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
}

/** Counts the transactions that the read budget has stopped and started again. */
function countRestarts(): { count: number } {
  const restarts = { count: 0 };
  const run = Reflect.get(ReadBudget.prototype, 'run');
  const spy = vi.spyOn(ReadBudget.prototype, 'run').mockImplementation(function (account, deadlineMs, work) {
    let hasStarted = false;
    return run.call(this, account, deadlineMs, (hold) => {
      if (hasStarted) restarts.count += 1;
      hasStarted = true;
      return work(hold);
    });
  });
  onTestFinished(() => spy.mockRestore());
  return restarts;
}

describe('keys', () => {
  it('and their TTLs are shared with the native client', async () => {
    using redis = await gateway.open();
    await redis.call('set', 'shared', 'from redis', 'px', 400 * DAY_MS);
    expect((await client.get('shared'))?.text).toBe('from redis');
    expect((await client.ttl('shared'))?.expiresInMs).toBeGreaterThan(399 * DAY_MS);
    await client.put('shared', 'native');
    expect(
      await redis.pipeline([
        ['get', 'shared'],
        ['pttl', 'shared'],
      ]),
    ).toEqual(['$6\r\nnative\r\n', ':-1\r\n']);
  });

  it('get a new version from EXPIRE, which WATCH notices, and none from a touch', async () => {
    using redis = await gateway.open();
    using other = await gateway.open();
    const { version } = await client.put('watched', '1');
    await client.touch('watched', DAY_MS);
    expect((await client.get('watched'))?.version).toBe(version);
    await redis.call('watch', 'watched');
    await other.call('expire', 'watched', 1000);
    expect((await redis.pipeline([['multi'], ['incr', 'watched'], ['exec']])).at(-1)).toBe('*-1\r\n');
  });

  it.each([
    [['get', 'token'], '*-1\r\n'],
    [['eval', "return redis.call('get', 'token')", 0], '*-1\r\n'],
    [['get', 'another'], '*1\r\n+OK\r\n'],
  ])('that are created and deleted after a WATCH decide the EXEC if %j has seen them', async (read, expected) => {
    using redis = await gateway.open();
    using other = await gateway.open();
    await redis.call('watch', 'token');
    await other.call('set', 'token', 'once');
    await redis.call(...read);
    await other.call('del', 'token');
    expect((await redis.pipeline([['multi'], ['set', 'redeemed', 1], ['exec']])).at(-1)).toBe(expected);
  });

  it('are all deleted by one DEL of 1,500 keys', async () => {
    using redis = await gateway.open();
    const keys = upTo(1500).map((number) => `many/${number}`);
    await redis.pipeline(keys.map((key) => ['set', key, '']));
    expect(await redis.call('del', ...keys)).toBe(':1500\r\n');
  });
});

describe('a connection', () => {
  it('keeps the order of a pipeline across partitions', async () => {
    using redis = await gateway.open();
    const commands = upTo(300).flatMap((number) => [
      ['set', `order/${number % 7}`, number],
      ['incr', `order/${number % 7}`],
    ]);
    expect(await redis.pipeline(commands)).toEqual(upTo(300).flatMap((number) => ['+OK\r\n', `:${number + 1}\r\n`]));
  });

  it('answers the pending commands of a client that has half-closed its socket', async () => {
    using redis = await gateway.open();
    redis.socket.end('SET half open\r\nGET half\r\n');
    expect([await redis.next(), await redis.next(), await redis.next()]).toEqual([
      '+OK\r\n',
      '$4\r\nopen\r\n',
      'closed',
    ]);
  });

  it('survives a script that returns NOAUTH', async () => {
    using redis = await gateway.open();
    expect(await redis.call('eval', "return redis.error_reply('NOAUTH mine')", 0)).toBe('-NOAUTH mine\r\n');
    expect(await redis.call('ping')).toBe('+PONG\r\n');
  });

  it('gets its reply when large reads of several connections exceed their budget', { tags: 'release' }, async () => {
    const keys = upTo(20).map((number) => `budget/${number}`);
    for (const key of keys) await client.put(key, 'x'.repeat(MIB));
    const connections = await Promise.all(upTo(4).map(() => gateway.open()));
    const restarts = countRestarts();
    const replies = await Promise.all(connections.map((redis) => redis.call('exists', ...keys)));
    for (const redis of connections) redis[Symbol.dispose]();
    expect(replies).toEqual(upTo(4).map(() => ':20\r\n'));
    expect(restarts.count).toBeGreaterThan(0);
  });

  it('completes its MULTIs beside native writers of the same keys', async () => {
    using redis = await gateway.open();
    const keys = upTo(6).map((number) => `contended/${number}`);
    let [isDone, added] = [false, 0];
    const keepAdding = async (key: string) => {
      for (; !isDone && added < 100_000; added += 1) await client.add(key, 1);
    };
    const writers = [...keys, ...keys].map(keepAdding);
    const replies = [];
    for (let left = 3; left > 0; left -= 1)
      replies.push((await redis.pipeline([['multi'], ...keys.map((key) => ['incr', key]), ['exec']])).at(-1));
    isDone = true;
    await Promise.all(writers);
    expect(replies).toEqual(upTo(3).map(() => expect.stringMatching(/^\*6\r\n:/)));
    expect((await client.getMany(keys)).reduce((sum, found) => sum + Number(found?.text), 0)).toBe(added + 18);
  });

  it('shares commits with other pipelines of SETs', async () => {
    const connections = await Promise.all(upTo(16).map(() => gateway.open()));
    await Promise.all(connections.map((redis) => redis.call('ping')));
    const setsOf = (at: number) => upTo(4).map((number) => ['set', `{blind}/${at}/${number}`, '']);
    await Promise.all(connections.map((redis, at) => redis.pipeline(setsOf(at))));
    for (const redis of connections) redis[Symbol.dispose]();
    const versions = [];
    for await (const { version } of client.keys({ prefix: '{blind}/' })) versions.push(version);
    expect(versions).toHaveLength(64);
    expect(new Set(versions).size).toBeLessThan(16);
  });

  it('shares commits with others on a hot key', async () => {
    const connections = await Promise.all(upTo(32).map(() => gateway.open()));
    const script = "return redis.call('incr', KEYS[1])";
    const replies = await Promise.all(connections.map((redis) => redis.call('eval', script, 1, 'hot')));
    for (const redis of connections) redis[Symbol.dispose]();
    expect(new Set(replies)).toEqual(new Set(upTo(32).map((count) => `:${count}\r\n`)));
    let commits = 0;
    for await (const { type } of client.history({ key: 'hot' })) commits += Number(type === 'put');
    expect(commits).toBeLessThan(32);
  });
});

describe('bad input', () => {
  it('fails alone in its pipeline', async () => {
    using redis = await gateway.open();
    const half = 'x'.repeat(0.6 * MIB);
    const replies = await redis.pipeline([
      ['hset', 'large', 'first', half],
      ['hset', 'large', half + half, 'long name'],
      ['set', 'oversized', 'x'.repeat(8 * MIB + 1)],
      ['get', ''],
      ['lcs'],
      ['hlen', 'large'],
    ]);
    expect(replies.join('')).toMatch(
      /^:1\r\n-ERR an element of the collection would have .*\r\n-ERR an argument has .*\r\n-ERR a key must .*\r\n-ERR .*unsupported.*\r\n:1\r\n$/,
    );
  });

  it('gets an error if it is a pattern that is too long or too slow to match', async () => {
    using redis = await gateway.open();
    const run = 'a'.repeat(2000);
    await redis.call('sadd', 'letters', run.repeat(10));
    const scan = (pattern: string) => redis.call('sscan', 'letters', 0, 'match', pattern);
    expect(await scan(`*${run}b*`)).toMatch(/^-ERR the pattern takes too long/);
    expect([await scan(`*${run}b`), await scan(`*[${run}]b*`)]).toEqual(Array(2).fill('*2\r\n$1\r\n0\r\n*0\r\n'));
    expect(await scan(`*${run}`)).toContain(run);
    expect(await redis.call('keys', run.repeat(3))).toMatch(/^-ERR the pattern has 6000 bytes/);
    expect(await redis.call('config', 'get', run, run, run)).toMatch(/^-ERR the pattern has 6000 bytes/);
  });

  it('aborts a MULTI that exceeds the size limit, and writes nothing', async () => {
    using redis = await gateway.open();
    const sets = upTo(60).map((number) => ['set', `endless/${number}`, 'x'.repeat(1_000_000)]);
    const replies = await redis.pipeline([['multi'], ...sets, ['exec'], ['exists', 'endless/1']]);
    expect(replies.filter((reply) => reply.startsWith('-ERR the MULTI exceeds'))).toHaveLength(1);
    expect(replies.slice(-2).join('')).toMatch(/^-EXECABORT .*\r\n:0\r\n$/);
  });

  it.each(['POST / HTTP/1.1\r\n\r\n', 'GET / HTTP/1.1\r\n', '*1\r\n$x\r\n'])(
    '%j closes the connection',
    async (head) => {
      using redis = await gateway.open();
      redis.write(`${head}SET smuggled 1\r\n`);
      expect(await redis.next()).toMatch(/^-ERR Protocol error/);
      expect([await redis.next(), await client.get('smuggled')]).toEqual(['closed', undefined]);
    },
  );

  it('stops the commands of a client that reads nothing, and then closes it', async () => {
    using redis = await gateway.open();
    using bystander = await gateway.open();
    await redis.call('set', 'unread', 'x'.repeat(MIB));
    const { setTimeout } = globalThis;
    const timers = vi
      .spyOn(globalThis, 'setTimeout')
      .mockImplementation((callback, ms, ...args) => setTimeout(callback, ms === STALL_MS_MAX ? 200 : ms, ...args));
    onTestFinished(() => timers.mockRestore());
    redis.socket.pause();
    redis.write(frame(['get', 'unread']).repeat(500) + frame(['set', 'reached', '1']));
    await expect.poll(() => bystander.call('info', 'clients'), { timeout: 100_000 }).toContain('connected_clients:1\r');
    expect(await bystander.call('exists', 'reached')).toBe(':0\r\n');
  });
});

describe('a script', () => {
  it('draws different random numbers on each node', { tags: 'release' }, async () => {
    const draw = async () => {
      await using node = await serveRedis(cluster);
      using redis = await node.open();
      return await redis.call('eval', 'return math.random(1e9)', 0);
    };
    expect(await draw()).not.toBe(await draw());
  });

  it('that waits for a read does not hold up another script', async () => {
    using redis = await gateway.open();
    using other = await gateway.open();
    let reply: string | undefined;
    await client.put('stuck', 'late');
    beforeRead('stuck', async () => (reply = await other.call('eval', "return redis.call('incr', 'passing')", 0)));
    expect(await redis.call('eval', "return redis.call('get', 'stuck')", 0)).toBe('$4\r\nlate\r\n');
    expect(reply).toBe(':1\r\n');
  });

  it.each(['while a ~= b do end', 'assert(a == b)', ''])(
    'that sees half a transaction runs again: %j',
    async (test) => {
      // On a busy machine, the CPU time until the loop is stopped could outlast the time for retries.
      const cpu = vi
        .spyOn(process, 'cpuUsage')
        .mockImplementation(() => ({ user: 1000 * performance.now(), system: 0 }));
      onTestFinished(() => cpu.mockRestore());
      using redis = await gateway.open();
      const setBoth = (value: string) => client.atomic().put('torn/a', value).put('torn/b', value).commit();
      await setBoth('1');
      beforeRead('torn/b', () => setBoth('2'));
      const script = `local a = redis.call('get', 'torn/a') local b = redis.call('get', 'torn/b') ${test} return a .. b`;
      expect(await redis.call('eval', script, 0)).toBe('$2\r\n22\r\n');
    },
  );

  it('lists the keys of its database, with its own changes', async () => {
    using redis = await gateway.open();
    await client.put('listed/zero', '');
    const script = `redis.call('del', 'listed/gone') redis.call('set', 'listed/new', 1)
      local names = redis.call('keys', 'listed/*') table.sort(names) return table.concat(names, ' ')`;
    await redis.call('select', 2);
    await redis.call('mset', 'listed/gone', 1, 'listed/kept', 1, 'unlisted', 1);
    expect(await redis.call('eval', script, 0)).toBe('$22\r\nlisted/kept listed/new\r\n');
  });

  it(
    'stays cached through 20 MB of other EVALs if it was loaded or called by its SHA-1',
    { tags: 'release' },
    async () => {
      using redis = await gateway.open();
      const calls = ['return 1', 'return 2'].map((source) => ['evalsha', shaOf(source), 0]);
      await redis.pipeline([['script', 'load', 'return 1'], ['eval', 'return 2', 0], ...calls.slice(1)]);
      for (const number of upTo(20)) await redis.call('eval', `return ${number} --${'x'.repeat(1_000_000)}`, 0);
      expect(await redis.pipeline(calls)).toEqual([':1\r\n', ':2\r\n']);
    },
  );
});

describe('a runaway script', () => {
  const loops = [
    'while true do pcall(function() while true do end end) end',
    "local t = {} while true do t[#t + 1] = string.rep('x', 1e6) .. #t end",
    'local t = {} t[1] = t return t',
    "for i = 1, 1e5 do redis.pcall('rpush', 'grown', string.rep('x', 1e6)) end",
  ];

  it.each(sampleOf(loops, 4))('writes nothing, and the next one runs: %s', async (loop) => {
    using redis = await gateway.open();
    const replies = await redis.pipeline([
      ['eval', `redis.call('set', KEYS[1], 1) ${loop}`, 1, 'runaway'],
      ['eval', "return redis.call('exists', 'runaway')", 0],
    ]);
    expect(replies.join('')).toMatch(/^-ERR the script or transaction was stopped, and wrote nothing: .*\r\n:0\r\n$/);
  });
});

describe('a refused SELECT', () => {
  const REFUSED = /^-ERR SELECT 16 was refused/;
  const words = (lines: string): string[][] => lines.split(', ').map((line) => line.split(' '));

  it('blocks the commands on keys, and no others', async () => {
    using redis = await gateway.open();
    await client.put('db', 'kept');
    const onKeys = words(
      'set db x, get db, del db, flushdb, flushall, scan 0, keys *, dbsize, watch db, eval return 0',
    );
    const [selected, ...replies] = await redis.pipeline([['select', 16], ...onKeys]);
    expect(selected).toBe('-ERR DB index is out of range\r\n');
    for (const reply of replies) expect(reply).toMatch(REFUSED);
    for (const reply of await redis.pipeline(words('ping, info, time, client setname a, hello 2')))
      expect(reply).not.toMatch(/^-/);
    expect((await client.get('db'))?.text).toBe('kept');
  });

  it.each([
    ['select 16, select 0', true],
    ['select 16, reset', true],
    ['select 16, hello 3', false],
    ['select 16, multi, set db x, exec', false],
    ['select 16, multi, select 0, set db x, exec', false],
    ['select 16, multi, select 0, discard', false],
    ['multi, set db x, select 16, set db x, exec', false],
    ['multi, select 16, set db x, select 0, exec', true],
    ['multi, select 16, discard', true],
  ])('"%s" writes nothing; keys are served afterwards: %s', async (lines, isServed) => {
    using redis = await gateway.open();
    await client.put('db', 'kept');
    const replies = await redis.pipeline(words(`${lines}, get db`));
    expect(replies.at(-1)).toMatch(isServed ? '$4\r\nkept\r\n' : REFUSED);
    expect((await client.get('db'))?.text).toBe('kept');
  });

  it('that a script catches blocks the rest of that script', async () => {
    using redis = await gateway.open();
    await client.put('db', 'kept');
    const start = "redis.pcall('select', 16)";
    expect(await redis.call('eval', `${start} return redis.call('del', 'db')`, 0)).toMatch(REFUSED);
    expect(await redis.call('eval', `${start} redis.call('select', 0) return redis.call('exists', 'db')`, 0)).toBe(
      ':1\r\n',
    );
    expect(await redis.call('exists', 'db')).toBe(':1\r\n');
  });
});

describe('TIME', () => {
  const microsecondsIn = (reply: string): number[] =>
    Array.from(reply.matchAll(/\*2\r\n\$\d+\r\n(\d+)\r\n\$\d\r\n(\d+)/g), ([, s, us]) => Number(s) * 1e6 + Number(us));
  const expectRising = (times: number[], count: number): void => {
    expect(new Set(times).size).toBe(count);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
  };

  it('rises through pipelines, MULTIs and scripts, and while the wall clock goes back', async () => {
    using redis = await gateway.open();
    const round = [['time'], ['multi'], ['time'], ['time'], ['exec'], ['eval', "return redis.call('time')", 0]];
    const replies = await redis.pipeline(upTo(50).flatMap(() => round));
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - DAY_MS);
    replies.push(await redis.call('time').finally(() => now.mockRestore()));
    expectRising(microsecondsIn(replies.join('')), 201);
  });

  it('follows the order of the scripts on a key, through two gateways', async () => {
    await using other = await serveRedis(cluster);
    const script = "local t = redis.call('time') return redis.call('rpush', KEYS[1], t[1] * 1e6 + t[2])";
    const connections = await Promise.all([gateway, gateway, other, other].map((each) => each.open()));
    await Promise.all(connections.map((redis) => redis.pipeline(upTo(25).map(() => ['eval', script, 1, 'times']))));
    for (const redis of connections) redis[Symbol.dispose]();
    using redis = await gateway.open();
    expectRising((await redis.call('lrange', 'times', 0, -1)).match(/\d{16}/g)?.map(Number) ?? [], 100);
  });
});
