/** The gateway and a real Redis get the same seeded commands on long values, and must reply with the same bytes. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { pairsOf, seedsUpTo } from '@kvorum/test-support/sample';
import { CHUNK_BYTES } from '../../src/data/chunks.ts';
import { brief, MIB, textOf } from '../support/long-values.ts';
import { RandomCommands } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const ROUNDS = 50;
const ON_ANY = 'type K, exists K, rename K K, copy K K replace, expire K 9999, persist K, del K, strlen K';
/** The first command fills a key, and the second reads it. */
const FAMILIES = {
  string:
    'set K V, get K, set K V nx, set K V xx get, set K V ex 9999, set K V keepttl, setex K 9999 V, getset K V, getdel K, ' +
    'getex K persist, mget K K, mset K V K V, msetnx K V, append K V, append K x, setrange K O V, setrange K O xyz, ' +
    'getrange K O O, getrange K O -1, setbit K B 1, getbit K B, bitcount K O O, bitpos K 1 O, bitop xor K K K, ' +
    'bitfield K incrby u13 B 5 get i64 B, incr K, incrbyfloat K 1, llen K, pfcount K',
  hash:
    'hset K F V F V, hmget K a b c, hset K F V, hset K F 1, hsetnx K F V, hget K F, hdel K F, hstrlen K F, hexists K F, ' +
    'hlen K, hincrby K F 1',
  list:
    'rpush K V V, lrange K 0 3, lpush K V, rpush K x, lpop K, rpop K 2, lindex K I, lset K I V, linsert K before V V, ' +
    'lrem K 0 V, lpos K V, ltrim K I -1, lmove K K left right, blpop K 0.01, blmove K K right left 0.01',
  stream:
    'xadd K 1-* f V, xrange K - + count 3, xadd K maxlen 2 1-* V V, xadd K 1-* f x, xrevrange K + - count 1, xdel K 1-1, ' +
    'xtrim K maxlen 1, xlen K, xread count 2 streams K 0',
};

class LongCommands extends RandomCommands {
  /** One to three commands: alone, in a pipeline, in a MULTI or in scripts. */
  roundOf(lines: readonly string[]): string[][] {
    const { random } = this;
    const commands = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => this.wordsOf(random.pick(lines)));
    const form = random.pick(['plain', 'plain', 'multi', 'script']);
    if (form === 'multi') return [['multi'], ...commands, ['exec']];
    if (form === 'plain' || commands.some(([name]) => name.startsWith('bl'))) return commands;
    return commands.map((words) => ['eval', 'return redis.pcall(unpack(ARGV))', '0', ...words]);
  }

  wordsOf(line: string): string[] {
    const { random } = this;
    const offset = () => CHUNK_BYTES * random.pick([1, 3, 4, 4, 5, 7]) + random.pick([-2, -1, 0, 1]);
    const makers: Record<string, () => string | number> = {
      K: () => random.pick(['k1', 'k2']),
      F: () => random.pick(['a', 'b', 'c']),
      I: () => random.pick([0, 1, -1, -2]),
      O: offset,
      B: () => 8 * offset() + random.pick([0, 7]),
      V: () =>
        textOf(random.pick([1, 2]), random.pick([3, MIB - 17, MIB - 16, MIB, MIB + 1, 1.25 * MIB, 1.5 * MIB + 7])),
    };
    return line.split(' ').map((word) => String(makers[word]?.() ?? word));
  }
}

const cases = pairsOf(Object.entries(FAMILIES), seedsUpTo(3)).map(([[type, grammar], seed]) => ({
  type,
  grammar,
  seed,
}));

it.runIf(hasRedisServer()).each(cases)(
  'replies as Redis does for a $type with seed $seed',
  async ({ grammar, seed }) => {
    await using cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    await using gateway = await serveRedis(cluster);
    await using reference = await startRedisServer();
    using actual = await gateway.open();
    using expected = await reference.open();
    const lines = `${grammar}, ${grammar}, ${ON_ANY}`.split(', ');
    const random = new LongCommands(seed);
    const onBothKeys = (line: string) => ['k1', 'k2'].map((key) => random.wordsOf(line.replace('K', key)));
    async function compare(commands: string[][]): Promise<void> {
      const [ours, theirs] = await Promise.all([actual.pipeline(commands), expected.pipeline(commands)]);
      expect(ours.map(brief), commands.map((words) => words.map(brief).join(' ')).join('\n')).toEqual(
        theirs.map(brief),
      );
    }
    await compare([['select', String(seed % 2)]]);
    for (let round = 0; round < ROUNDS; round += 1) {
      if (round % 25 === 0) await compare(onBothKeys(lines[0]));
      await compare(random.roundOf(lines));
      if (round % 10 === 9) await compare(onBothKeys(lines[1]));
    }
  },
);
