/** The gateway and a real Redis get the same commands, and must reply with the same bytes. */
import { createHash } from 'node:crypto';
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, describe, expect, it } from 'vitest';
import { sampleOf, seedsUpTo } from '../../../../simulations/test/sample.ts';
import { dataCommands } from '../../src/commands/table.ts';
import { ComparableReplies, partsOf } from '../support/comparable-reply.ts';
import { serveRedis } from '../support/gateway.ts';
import { DIFFERING_SCRIPTS, SCRIPTS } from '../support/lua-scripts.ts';
import type { Round, Words } from '../support/random-commands.ts';
import { GRAMMAR, KEYS, RandomCommands } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';
import type { RespClient } from '../support/resp-client.ts';

const COMMANDS_PER_SEED = 500;
const seeds = sampleOf('seeds', seedsUpTo(40), { quick: 8, change: 2 });

interface Server {
  open(): Promise<RespClient>;
}

/** A command, and its reply. */
type Exchange = readonly [Words, string];

/** Follows the cursor to its end, since the pages are open. */
async function scanAll(client: RespClient, [name = '', , ...options]: Words): Promise<string> {
  const keys = new Set<string>();
  let cursor = '0';
  do {
    const reply = await client.call(name, cursor, ...options);
    const [next, page] = partsOf(reply)[1];
    if (next === undefined || page === undefined) return reply;
    for (const key of partsOf(page)[1]) keys.add(key);
    cursor = next.split('\r\n')[1] ?? '';
  } while (cursor !== '0');
  return [...keys].sort().join('');
}

async function play(server: Server, protocol: number, rounds: readonly Round[]): Promise<Exchange[]> {
  using first = await server.open();
  using second = await server.open();
  const replies = [new ComparableReplies(), new ComparableReplies()] as const;
  await first.pipeline([['flushall'], ['script', 'flush'], ['hello', protocol]]);
  await second.call('hello', protocol);
  const exchanges: Exchange[] = [];
  for (const { connection, commands } of rounds) {
    const [client, head = []] = [connection === 0 ? first : second, commands[0]];
    const isScan = head[0]?.toLowerCase() === 'scan' && head[1] === '0';
    const raw = isScan ? [await scanAll(client, head)] : await client.pipeline(commands);
    commands.forEach((words, index) => exchanges.push([words, replies[connection].of(words, raw[index] ?? '')]));
  }
  return exchanges;
}

const inOneWrite = (commands: readonly Words[]): Round => ({ connection: 0, commands });
const split = (line: string): Words => line.split(' ').map((word) => (word === "''" ? '' : word));
const sha1 = (source: string): string => createHash('sha1').update(source, 'latin1').digest('hex');

it('the generator knows every data command', () => {
  expect([...Object.keys(GRAMMAR), 'eval', 'evalsha'].sort()).toEqual([...dataCommands.keys()].sort());
});

describe.runIf(process.env['CI'] !== undefined || hasRedisServer())('the gateway replies as redis-server does', () => {
  let redis: Server;
  let gateway: Server;

  beforeAll(async () => {
    const real = (redis = await startRedisServer());
    return () => real[Symbol.asyncDispose]();
  });

  beforeAll(async () => {
    const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    const served = (gateway = await serveRedis(cluster));
    return () => served[Symbol.asyncDispose]().finally(() => cluster.close());
  }, 60_000);

  /** Each with the earlier commands on its key. */
  async function mismatches(protocol: number, rounds: readonly Round[]): Promise<string[]> {
    const [expected, actual] = await Promise.all([play(redis, protocol, rounds), play(gateway, protocol, rounds)]);
    return expected.flatMap(([words, reply], index) => {
      const got = actual[index]?.[1];
      if (got === reply) return [];
      const key = words.find((word) => KEYS.includes(word)) ?? 'multi';
      const before = expected.slice(0, index).filter(([earlier]) => words[0] === 'exec' || earlier.includes(key));
      return JSON.stringify({
        words,
        redis: reply,
        gateway: got,
        before: before.slice(-8).map(([each]) => each.join(' ')),
      });
    });
  }

  it.each(Object.entries(DIFFERING_SCRIPTS))('except to %j', async (script, start) => {
    using real = await redis.open();
    using client = await gateway.open();
    expect((await client.call('eval', script, 0)).slice(0, start.length)).toBe(start);
    expect((await real.call('eval', script, 0)).slice(0, start.length)).not.toBe(start);
  });

  it('and stops a script whose result has no end, without its writes', async () => {
    using client = await gateway.open();
    const script = "redis.call('set', 'cyclic', 1) local t = {} t[1] = t return t";
    expect(await client.call('eval', script, 0)).toMatch(/^-ERR .*nested too deeply/);
    expect(await client.call('eval', "return redis.call('exists', 'cyclic')", 0)).toBe(':0\r\n');
  });

  describe.each([2, 3])('in RESP%i', (protocol) => {
    it.for(seeds.chosen)('to the random commands of seed %i', { meta: seeds.meta }, async (seed) => {
      const random = new RandomCommands(2 * seed + protocol);
      const rounds: Round[] = [];
      while (rounds.flatMap(({ commands }) => commands).length < COMMANDS_PER_SEED) rounds.push(...random.next());
      const reads = [
        'type _',
        'pttl _',
        'get _',
        'hgetall _',
        'smembers _',
        'zrange _ 0 -1 withscores',
        'lrange _ 0 -1',
      ];
      rounds.push(inOneWrite(KEYS.flatMap((key) => reads.map((read) => split(read).with(1, key)))));
      // Later ones may only follow from the first.
      expect((await mismatches(protocol, rounds))[0]).toBeUndefined();
    });

    it.each([
      ['patterns', 'hset h <member> 1 <key> 1 <glob> 1', 'hscan h 0 match <glob>', 'del h'],
      [
        'scores',
        'zincrby z <score> a',
        'zadd z <score> a',
        'zscore z a',
        'zscan z 0',
        'zcount z <bound> <bound>',
        'del z',
      ],
      ['ranges', 'zadd z 1 a 2 b 2 c <score> d', 'zrange z <range> [rev] [limit <integer> <integer>] [withscores]'],
    ])('to many %s', async (_, ...forms) => {
      const random = new RandomCommands(protocol);
      const commands = seedsUpTo(1500).flatMap(() => forms.map((form) => random.expand(form)));
      expect((await mismatches(protocol, [inOneWrite(commands)])).slice(0, 5)).toEqual([]);
    });

    it('to every number of arguments', async () => {
      const names = [...dataCommands.keys(), ...split('keys dbsize flushdb flushall watch unwatch discard exec')];
      const rounds = names.map((name) =>
        inOneWrite([0, 1, 2, 3, 4, 5, 6].map((count) => [name, ...Array<string>(count).fill('0')])),
      );
      expect(
        await mismatches(
          protocol,
          rounds.flatMap((round) => [round, inOneWrite([['del', '0']])]),
        ),
      ).toEqual([]);
    });

    it('to scripts', async () => {
      const rounds = SCRIPTS.map((script) =>
        inOneWrite([
          ...['del n', 'set s text', 'hset h f v'].map(split),
          ['eval', script, '2', 's', 'h', '', '12', 'a\0\xff'],
          ['get', 's'],
          ['script', 'exists', sha1(script)],
        ]),
      );
      expect(await mismatches(protocol, rounds)).toEqual([]);
    });

    it('to the commands on the script cache', async () => {
      const [good, bad] = ['return{KEYS,ARGV}', 'return('];
      const uses = (sha: string): string[] => [
        `script exists ${sha} ${sha.toUpperCase()} x`,
        ...['0', '1 a b', '2 a', '-1', 'x', ''].map((rest) => `evalsha ${sha} ${rest}`.trim()),
        `evalsha ${sha.toUpperCase()} 0`,
      ];
      const lines = [good, bad].flatMap((source) =>
        [`script load ${source}`, `eval ${source} 0`, `eval ${source} 2 a`, `eval ${source} x`].flatMap((line) => [
          'script flush',
          ...uses(sha1(source)),
          line,
          ...uses(sha1(source)),
        ]),
      );
      const others = [
        '',
        'load',
        'load a b',
        "load ''",
        'exists',
        'flush async',
        'flush SYNC',
        'flush x',
        "flush ''",
        'flush sync x',
        'x',
      ];
      const inMulti = ['script flush', 'multi', `eval ${good} 0`, `evalsha ${sha1(good)} 0`, `eval ${bad} 0`, 'exec'];
      const all = [...lines, ...others.map((rest) => `script ${rest}`.trim()), ...inMulti];
      expect(
        await mismatches(
          protocol,
          all.map((line) => inOneWrite([split(line)])),
        ),
      ).toEqual([]);
      expect(await mismatches(protocol, [inOneWrite(all.map(split))])).toEqual([]);
    });

    it('to the commands on the connection', async () => {
      const lines = [
        ...[
          'hello',
          'hello 3 setname a',
          'client getname',
          'get a',
          'reset',
          'client getname',
          'get a',
          'reset x',
          'hello 2 x',
        ],
        ...[
          'auth a',
          'auth default a',
          'auth',
          'auth default a b',
          'client',
          'client x',
          'client setname',
          "client setname ''",
          'client getname x',
        ],
        ...[
          'select 1',
          'select -1',
          'select 2147483648',
          'select x',
          'select 0',
          'scan x',
          'scan',
          "flushdb ''",
          'multi x',
        ],
        ...['set a 1', 'watch a', 'flushall', 'multi', 'exec', 'set a 1', 'watch a', 'del a', 'reset', 'multi', 'exec'],
        ...['set a 1', 'watch a', 'del a', 'exec', 'discard', 'multi', 'exec', 'multi', 'set a 1', 'quit'],
      ];
      expect(await mismatches(protocol, [inOneWrite(lines.map(split))])).toEqual([]);
    });
  });
});
