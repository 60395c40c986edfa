/** The gateway and a real Redis get the same commands, and must reply with the same bytes. */
import { createHash } from 'node:crypto';
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient } from '@kvorum/test-support/redis/resp-client';
import { pairsOf, sampleOf, seedsUpTo, thinned } from '@kvorum/test-support/sample';
import { asStored } from '@kvorum/client/internal';
import { dataCommands } from '../../src/commands/table.ts';
import { parseItems } from '../../src/data/items.ts';
import { headKeyOf } from '../../src/data/pages.ts';
import { decodeLink } from '../../src/data/value.ts';
import { inPairs } from '../../src/resp/encode-reply.ts';
import { fromBytes, toBytes } from '../../src/resp/reply.ts';
import { ComparableReplies, partsOf } from '../support/comparable-reply.ts';
import { GEO_GRAMMAR } from '../support/geo-commands.ts';
import { GROUP_GRAMMAR } from '../support/group-commands.ts';
import { GrowingCollection, SHAPES, TYPES } from '../support/growing-collection.ts';
import {
  DIFFERING_SCRIPTS,
  DIGITS,
  EDGE_NUMBERS,
  MEDDLERS,
  NUMBER_SCRIPTS,
  OBSERVER,
  SCRIPTS,
} from '../support/lua-scripts.ts';
import type { Round, Words } from '../support/random-commands.ts';
import { DATABASES, GRAMMAR, KEYS, mayBlock, RandomCommands } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const COMMANDS_PER_SEED = 500;
const seeds = sampleOf(thinned(seedsUpTo(40), 5), 8);
const collections = sampleOf(
  pairsOf(seedsUpTo(3), pairsOf(TYPES, SHAPES)).map(([seed, [type, shape]]) => ({ seed, type, shape })),
  2,
);

interface Server {
  open(): Promise<RespClient>;
}

/** A command, and its reply. */
type Exchange = readonly [Words, string];

/** Follows the cursor to its end, since the pages are open. */
async function scanAll(client: RespClient, words: Words, cursorAt: number): Promise<string> {
  const found = new Set<string>();
  let cursor = '0';
  do {
    const reply = await client.call(...words.with(cursorAt, cursor));
    const [next, page] = partsOf(reply)[1];
    if (next === undefined || page === undefined) return reply;
    const items = partsOf(page)[1];
    for (const row of /^[hz]/i.test(words[0] ?? '') ? inPairs(items) : items) found.add(String(row));
    cursor = next.split('\r\n')[1] ?? '';
  } while (cursor !== '0');
  return [...found].sort().join('');
}

/** With `afterRound`, collections may be large. */
async function play(
  server: Server,
  protocol: number,
  rounds: readonly Round[],
  afterRound?: () => Promise<void>,
): Promise<Exchange[]> {
  using first = await server.open();
  using second = await server.open();
  const isLarge = afterRound !== undefined;
  const replies = [new ComparableReplies(isLarge), new ComparableReplies(isLarge)] as const;
  await first.pipeline([['flushall'], ['script', 'flush'], ['hello', protocol]]);
  await second.call('hello', protocol);
  const exchanges: Exchange[] = [];
  for (const { connection, commands } of rounds) {
    const [client, head = []] = [connection === 0 ? first : second, commands[0]];
    const cursorAt = isLarge ? 2 : 1;
    const isScan = (isLarge ? /^.scan$/i : /^scan$/i).test(head[0] ?? '') && head[cursorAt] === '0';
    const raw = isScan ? [await scanAll(client, head, cursorAt)] : await client.pipeline(commands);
    commands.forEach((words, index) => exchanges.push([words, replies[connection].of(words, raw[index] ?? '')]));
    await afterRound?.();
  }
  return exchanges;
}

/** Returns what a subscriber receives after each command. A second connection sends PUBLISH and PUBSUB. */
async function listen(server: Server, protocol: number, commands: readonly Words[]): Promise<string[][]> {
  using subscriber = await server.open();
  using publisher = await server.open();
  await Promise.all([subscriber, publisher].map((client) => client.call('hello', protocol)));
  const received: string[][] = [];
  for (const words of commands) {
    const frames: string[] = [];
    if (/^s?pub/i.test(words[0] ?? '')) {
      const reply = await publisher.call(...words);
      const count = /^s?publish$/i.test(words[0] ?? '') ? Number(reply.slice(1)) : 0;
      while (frames.length < count) frames.push(await subscriber.next());
      frames.sort().push(...(/channels$/i.test(words[1] ?? '') ? partsOf(reply)[1].sort() : [reply]));
    } else {
      frames.push(...(await subscriber.pipeline([words, ['ping', 'the end']])));
      while (!/the end|^closed/.test(frames.at(-1) ?? '')) frames.push(await subscriber.next());
    }
    // Without names, the subscriptions end in any order.
    const endsAll = words.length === 1 && /unsubscribe/i.test(words[0] ?? '');
    received.push([words.join(' '), ...(endsAll ? frames.flatMap((frame) => partsOf(frame).flat()).sort() : frames)]);
  }
  await subscriber.pipeline([['reset']]);
  return received;
}

const shortened = (_: string, value: unknown): unknown =>
  typeof value === 'string' && value.length > 400 ? `${value.slice(0, 400)}... (${value.length} bytes)` : value;
const inOneWrite = (commands: readonly Words[]): Round => ({ connection: 0, commands });
const split = (line: string): Words => line.split(' ').map((word) => (word === "''" ? '' : word));
const sha1 = (source: string): string => createHash('sha1').update(source, 'latin1').digest('hex');

it('the generator knows every data command', () => {
  expect(
    [
      ...Object.keys({ ...GRAMMAR, ...GROUP_GRAMMAR, ...GEO_GRAMMAR }),
      'eval',
      'evalsha',
      'eval_ro',
      'evalsha_ro',
    ].sort(),
  ).toEqual([...dataCommands.keys()].sort());
});

// C leaves `long double` and the conversion of large numbers to the processor. The gateway follows x86.
const canCompare = process.arch === 'x64' && (process.env['CI'] !== undefined || hasRedisServer());

describe.runIf(canCompare)('the gateway replies as redis-server does', () => {
  let redis: Server;
  let gateway: Awaited<ReturnType<typeof serveRedis>>;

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
  async function mismatches(
    protocol: number,
    rounds: readonly Round[],
    afterRound?: () => Promise<void>,
  ): Promise<string[]> {
    const [expected, actual] = await Promise.all([
      play(redis, protocol, rounds, afterRound && (() => Promise.resolve())),
      play(gateway, protocol, rounds, afterRound),
    ]);
    return expected.flatMap(([words, reply], index) => {
      const got = actual[index]?.[1];
      if (got === reply) return [];
      const key = words.find((word) => KEYS.includes(word)) ?? 'multi';
      const before = expected.slice(0, index).filter(([earlier]) => words[0] === 'exec' || earlier.includes(key));
      return JSON.stringify(
        {
          words,
          redis: reply,
          gateway: got,
          before: before.slice(-8).map(([each]) => each.join(' ')),
        },
        shortened,
      );
    });
  }

  /** The levels of the tallest tree in pages; 0 for one value, and undefined for an absent key. */
  async function levelsOf(key: string): Promise<number | undefined> {
    const stored = await gateway.client.get(key, asStored({}));
    const link = stored && decodeLink(fromBytes(stored.value));
    if (link === undefined) return stored && 0;
    const head = await gateway.client.get(toBytes(headKeyOf(link.id)));
    const tops = inPairs(parseItems(fromBytes(head?.value ?? new Uint8Array()))?.slice(3) ?? []);
    return 1 + Math.max(...tops.map(([height]) => Number(height)));
  }

  it.for(collections)(
    'to a $type that grows and shrinks with $shape.name, seed $seed',
    async ({ seed, type, shape }) => {
      const rounds = new GrowingCollection(seed, type, shape).rounds();
      const levels: number[] = [];
      const observe = async () => void levels.push((await levelsOf(GrowingCollection.KEY)) ?? NaN);
      expect((await mismatches(2 + (seed % 2), rounds, observe))[0]).toBeUndefined();
      expect(levels.some((count) => count >= shape.levels)).toBe(true);
      expect(levels.slice(levels.findIndex((count) => count > 0))).toContain(0);
    },
  );

  it('to scripts with large numbers, or refuses a number beyond 64 bits', async () => {
    const commands = NUMBER_SCRIPTS.flatMap((script) => EDGE_NUMBERS.map((number) => ['eval', script, '0', number]));
    const rounds = EDGE_NUMBERS.map((number) => inOneWrite(commands.filter((words) => words[3] === number)));
    const [expected, actual] = await Promise.all([play(redis, 3, rounds), play(gateway, 3, rounds)]);
    const differing = actual.flatMap(([[, script = '', , number], reply], at) => {
      const size = Math.abs(Number(number));
      const mayRefuse = !(size < (script.includes('%c') ? 2 ** 31 : 2 ** 63));
      if (reply === expected[at]?.[1] || (mayRefuse && /^-ERR .*bad argument/.test(reply))) return [];
      return JSON.stringify([script.split('result = ')[1], number, reply, expected[at]?.[1]]);
    });
    expect(differing).toEqual([]);
  });

  it('to tonumber with a base', async () => {
    const script =
      "local all = {} for at, base in ipairs({2, 8, 10, 16, 36}) do local n = tonumber(ARGV[1], base) all[at] = n and ('%.17g'):format(n) or 'nil' end return all";
    expect(await mismatches(2, [inOneWrite(DIGITS.map((text) => ['eval', script, '0', text]))])).toEqual([]);
  });

  it('and lets no script change what a later one sees', async () => {
    using client = await gateway.open();
    await client.call('set', 's', 'in database 0');
    const before = await client.call('eval', OBSERVER, 0);
    expect(before).toContain('in database 0');
    for (const script of MEDDLERS) {
      await client.call('eval', script, 0);
      expect(await client.call('eval', OBSERVER, 0), script).toBe(before);
    }
  });

  it.each(Object.entries(DIFFERING_SCRIPTS))('except to %j', async (script, start) => {
    using real = await redis.open();
    using client = await gateway.open();
    expect((await client.call('eval', script, 0)).slice(0, start.length)).toBe(start);
    expect((await real.call('eval', script, 0)).slice(0, start.length)).not.toBe(start);
  });

  it('and stops a script that returns a cyclic table, discarding its writes', async () => {
    using client = await gateway.open();
    const script = "redis.call('set', 'cyclic', 1) local t = {} t[1] = t return t";
    expect(await client.call('eval', script, 0)).toMatch(/^-ERR .*nested too deeply/);
    expect(await client.call('eval', "return redis.call('exists', 'cyclic')", 0)).toBe(':0\r\n');
  });

  describe.each([2, 3])('in RESP%i', (protocol) => {
    it.for(seeds)('to the random commands of seed %i', async (seed) => {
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
        'xrange _ - +',
      ];
      const readAll = KEYS.flatMap((key) => reads.map((read) => split(read).with(1, key)));
      rounds.push(...DATABASES.map((database) => inOneWrite([['select', database], ...readAll])));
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
      [
        'lexical ranges of an index',
        'zadd z -inf 1 -1 10 0 100 0 2 1.5 3 2 _ inf ~',
        'zrange z <lex> <lex> bylex [rev] [limit <integer> <integer>]',
        'zlexcount z <lex> <lex>',
        'zremrangebylex z <lex> <lex>',
        'zscan z 0',
      ],
      ['increments', 'incrbyfloat f <increment>', 'incrbyfloat f <increment>', 'hincrbyfloat h a <increment>', 'del f'],
      [
        'bits',
        'set s <value>',
        ...['bitfield', 'bitcount', 'bitpos', 'bitop'].map((name) => `${name} ${GRAMMAR[name]}`),
      ],
      ['stream ids', 'xadd x <newId> a 1', 'xadd x <id> a 2', 'xrange x <from> <to>', 'xtrim x <trimming>', 'del x'],
    ])('to many %s', async (_, ...forms) => {
      const random = new RandomCommands(protocol);
      const commands = seedsUpTo(1200).flatMap(() => forms.map((form) => random.expand(form)));
      expect((await mismatches(protocol, [inOneWrite(commands)])).slice(0, 5)).toEqual([]);
    });

    it('to every number of arguments', async () => {
      const names = [...dataCommands.keys(), ...split('dbsize flushdb flushall watch unwatch discard exec')];
      const rounds = names.flatMap((name) => {
        const commands = [0, 1, 2, 3, 4, 5, 6].map((count) => [name, ...Array<string>(count).fill('0')]);
        // A timeout of 0 would never end outside a MULTI.
        const sent = mayBlock([name]) ? commands.flatMap((words) => [['multi'], words, ['exec']]) : commands;
        return [inOneWrite(sent), inOneWrite([['del', '0']])];
      });
      expect(await mismatches(protocol, rounds)).toEqual([]);
    });

    it('to the timeout arguments of blocking commands that need not wait', async () => {
      const timeouts = split("0 -0 1 1.5 0x10 1e3 1e15 9223372036854775 1e16 1e309 1e-400 inf -inf -0.0001 1x ''");
      const commands = timeouts.flatMap((timeout) => [
        ...['rpush l a', 'xadd x 1-* a 1', 'zadd z 1 a'].map(split),
        ['blpop', 'l', timeout],
        ['bzmpop', timeout, '1', 'z', 'min'],
        ['xread', 'block', timeout, 'streams', 'x', '0'],
        ['multi'],
        ['brpoplpush', 'absent', 'l', timeout],
        ['bzpopmax', 'absent', timeout],
        ['xread', 'block', timeout, 'streams', 'x', '$'],
        ['exec'],
      ]);
      expect(await mismatches(protocol, [inOneWrite(commands)])).toEqual([]);
    });

    it('to new stream ids, and to approximate trimming of small entries', async () => {
      const max = 2n ** 64n - 1n;
      const ids = ['9000000000000-5', '*', '*', `9000000000000-${max}`, '*', `${max}-*`, '*'];
      const trims = ['maxlen ~ 1000', 'maxlen ~ 950', 'maxlen ~ 0 limit 250', 'minid ~ 450', 'maxlen ~ 1 limit 0'];
      const lines = [
        ...[...ids, `${max}-${max}`, '*', '1-*'].map((id) => `xadd late ${id} a 1`),
        ...seedsUpTo(1250).map((ms) => `xadd x maxlen ~ 1000 ${ms} a 1`),
        ...[...trims, 'maxlen ~ 0', 'maxlen ~', 'maxlen ~ 0 limit -1'].flatMap((trim) => [`xtrim x ${trim}`, 'xlen x']),
        ...['type x', 'xadd x 1250 a 1', 'xadd x 1250-* a 1', 'xadd x limit 1 2000 a 1'],
      ];
      expect(await mismatches(protocol, [inOneWrite(lines.map(split))])).toEqual([]);
    });

    it('in each of the 16 databases', async () => {
      const inEach = (...lines: string[]): Round[] =>
        seedsUpTo(16).map((next) =>
          inOneWrite(['select N', ...lines].map((line) => split(line.replaceAll('N', `${next - 1}`)))),
        );
      const rounds = [
        ...inEach('set shared N', 'rpush ownN a'),
        inOneWrite(['select 10', 'flushdb', 'select 0', 'flushdb'].map(split)),
        ...inEach('get shared', 'keys *', 'dbsize', 'rename ownN moved', 'lrange moved 0 -1'),
        inOneWrite([['flushall']]),
        ...inEach('dbsize'),
      ];
      expect(await mismatches(protocol, rounds)).toEqual([]);
    });

    it('to subscribers', { tags: 'release' }, async () => {
      const [channel, pattern] = ['a|b|ab|<member>', '*|a*|?|<glob>'];
      const forms = [
        ...[`subscribe [${channel}] {${channel}}`, `psubscribe [${pattern}] {${pattern}}`],
        ...['subscribe a b', 'psubscribe a*', `unsubscribe {${channel}}`, `punsubscribe {${pattern}}`],
        ...['publish a <value>', 'publish ab <value>', 'publish <member> <value>'],
        ...[`pubsub numsub {${channel}}`, 'pubsub numpat', `pubsub channels [${pattern}]`],
        ...[
          `ssubscribe [${channel}] {${channel}}`,
          'ssubscribe a',
          'spublish a <value>',
          'spublish <member> <value>',
          `pubsub shardnumsub {${channel}}`,
        ],
        ...[`pubsub shardchannels [${pattern}]`, `sunsubscribe {${channel}}`],
        ...['ping [<value>]', 'get s', 'select 1', 'multi x'],
      ];
      const random = new RandomCommands(protocol);
      const commands = [
        ...seedsUpTo(10).flatMap(() => forms.map((form) => random.expand(form))),
        ['reset'],
        ['get', 's'],
      ];
      const listenTo = (server: Server) => play(server, protocol, []).then(() => listen(server, protocol, commands));
      expect(await listenTo(gateway)).toEqual(await listenTo(redis));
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

    it('to the commands on the script cache', { tags: 'release' }, async () => {
      const [good, bad] = ['return{KEYS,ARGV}', 'return('];
      const uses = (sha: string): string[] => [
        `script exists ${sha} ${sha.toUpperCase()} x`,
        ...['0', '1 a b', '2 a', '-1', 'x', ''].map((rest) => `evalsha ${sha} ${rest}`.trim()),
        `evalsha ${sha.toUpperCase()} 0`,
        `evalsha_ro ${sha} 1 a`,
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
      const writing = "redis.call('del','a')";
      lines.push(`eval_ro ${writing} 0`, `evalsha_ro ${sha1(writing)} 0`, `evalsha ${sha1(writing)} 0`);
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
          'client info',
          'client getname',
          'get a',
          'reset',
          'client getname',
          'get a',
          'reset x',
          'hello 2 x',
          'hello 2 x\0y',
          'expire k 1 x\0y',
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
          'client info',
          'select -1',
          'select 2147483648',
          'select x',
          'select 0',
          'scan x',
          'scan',
          "flushdb ''",
          'multi x',
        ],
        ...['set a 1', 'multi', 'select 1', 'exec x', 'get a', 'multi', 'select 1', 'discard', 'get a'],
        ...['set a 1', 'watch a', 'flushall', 'multi', 'exec', 'set a 1', 'watch a', 'del a', 'reset', 'multi', 'exec'],
        ...['set a 1', 'watch a', 'del a', 'exec', 'discard', 'multi', 'exec', 'multi', 'set a 1', 'quit'],
      ];
      expect(await mismatches(protocol, [inOneWrite(lines.map(split))])).toEqual([]);
    });
  });
});
