/** Set algebra against a real Redis, on inputs of mixed sizes, and the list of missing commands against Redis's own. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { beforeAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { pairsOf, seedsUpTo } from '@kvorum/test-support/sample';
import { ALTERNATIVES } from '../../src/commands/alternatives.ts';
import { allCommands } from '../../src/session/table.ts';
import { ALGEBRA_GRAMMAR } from '../support/algebra-grammar.ts';
import { ComparableReplies, partsOf } from '../support/comparable-reply.ts';
import type { Words } from '../support/random-commands.ts';
import { CALLING_SCRIPTS, RandomCommands } from '../support/random-commands.ts';
import { hasRedisServer, startRedisServer } from '../support/redis-server.ts';

const FORMS = [
  ...Object.entries(ALGEBRA_GRAMMAR).map((entry) => entry.join(' ')),
  'zrangestore <zset> <equal> <lex> <lex> bylex [rev] [limit <integer> <integer>]',
];
const FILLINGS = [
  ['sadd', 'set', '<member>'],
  ['zadd', 'zset', '<quarter> <member>'],
  ['zadd', 'equal', '0 <member>'],
  ['hset', 'hash', '<member> <value>'],
] as const;

class Operands extends RandomCommands {
  readonly #members: number;

  constructor(seed: number, members: number) {
    super(seed);
    this.#members = members;
  }

  /** Fills the keys anew, and sends each form alone, in a MULTI or in a script. */
  pipelines(): Words[][] {
    const { random } = this;
    const fillings = FILLINGS.flatMap(([name, type, element]) =>
      [3, this.#members / 2, 2 * this.#members].flatMap((length, at) => [
        ['del', `${type}${at}`],
        [name, `${type}${at}`, ...Array.from({ length }, () => this.expand(element)).flat()],
        this.expand(`expire ${type}${at} <ex>`),
      ]),
    );
    const tests = random.shuffle(FORMS).flatMap((form) => {
      const words = this.expand(form);
      const script = ['eval', random.pick(CALLING_SCRIPTS), '0', ...words];
      const written = words.slice(1, form.startsWith('smove') ? 3 : /^(?:\w+store|setrange)/.test(form) ? 2 : 1);
      return [random.pick([[words], [words], [['multi'], words, ['exec']], [script]]), ...written.map(readsOf)];
    });
    return [fillings, ...tests];
  }

  protected override draw(name: string): string {
    const { random } = this;
    if (name === 'member') return `${random.int(0, this.#members)}`.padStart(60, '.');
    if (name === 'quarter') return random.chance(0.1) ? random.pick(['inf', '-inf']) : `${random.int(-9, 20) / 4}`;
    if (name === 'equal') return `equal${random.int(0, 2)}`;
    const types = ['set', 'zset', 'hash', 'string'];
    if (name !== 'key' && !types.includes(name)) return super.draw(name);
    return `${name === 'key' || random.chance(0.05) ? random.pick(types) : name}${random.pick([0, 1, 1, 2, 2, 2, 3])}`;
  }
}

function readsOf(key: string): Words[] {
  return [
    ['ttl', key],
    ['get', key],
    ['smembers', key],
    ['zrange', key, '0', '-1', 'withscores'],
  ];
}

/** Redis stores a score of -0 only in a large sorted set, and the gateway never does. */
const withoutNegativeZero = (reply: string): string =>
  reply.replaceAll('$2\r\n-0\r', '$1\r\n0\r').replaceAll(',-0\r', ',0\r');

describe.runIf(process.arch === 'x64' && hasRedisServer())('compared with redis-server', () => {
  let redis: Awaited<ReturnType<typeof startRedisServer>>;
  let gateway: Awaited<ReturnType<typeof serveRedis>>;

  beforeAll(async () => {
    redis = await startRedisServer();
    return () => redis[Symbol.asyncDispose]();
  });

  beforeAll(async () => {
    const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
    gateway = await serveRedis(cluster);
    return () => gateway[Symbol.asyncDispose]().finally(() => cluster.close());
  }, 60_000);

  const sizes = [
    { members: 8, rounds: 30 },
    { members: 300, rounds: 10 },
    { members: 4000, rounds: 2 },
  ];

  it.for(pairsOf(seedsUpTo(2), sizes).map(([seed, size]) => ({ seed, ...size })))(
    'inputs of up to $members members give the same replies and results, seed $seed',
    { timeout: 120_000 },
    async ({ seed, members, rounds }) => {
      const operands = new Operands(seed, members);
      using real = await redis.open();
      using own = await gateway.open();
      const comparable = new ComparableReplies(true);
      const start = [['flushall'], ['hello', `${2 + (seed % 2)}`], ['select', `${seed - 1}`]];
      let previous: Words[] = [];
      for (const commands of [start, ...seedsUpTo(rounds).flatMap(() => operands.pipelines())]) {
        const [expected, actual] = (await Promise.all([real.pipeline(commands), own.pipeline(commands)])).map(
          (replies) =>
            replies.map((reply, at) =>
              comparable.of(commands[at]!, members > 128 ? withoutNegativeZero(reply) : reply),
            ),
        );
        expect(actual, JSON.stringify({ commands, previous }).slice(0, 600)).toEqual(expected);
        previous = commands;
      }
    },
  );

  it('COMMAND INFO gives the same arities and key positions', async () => {
    using real = await redis.open();
    using own = await gateway.open();
    const [expected, actual] = await Promise.all(
      [real, own].map(async (client) => {
        const [, rows] = partsOf(await client.call('command', 'info', ...Object.keys(ALGEBRA_GRAMMAR)));
        return rows.map((row) => partsOf(row)[1].slice(0, 6).toSpliced(2, 1).join(''));
      }),
    );
    expect(actual).toEqual(expected);
  });

  it('every command and subcommand is served or has an alternative', async () => {
    using real = await redis.open();
    const listed = new Set(ALTERNATIVES.flatMap(([commands]) => commands.toLowerCase().split(', ')));
    const names = partsOf(await real.call('command', 'list'))[1].map((item) => item.split('\r\n')[1]!);
    const forgotten = names.filter((fullName) => {
      const [name = '', sub] = fullName.split('|');
      const command = allCommands.get(name);
      if (command === undefined) return !listed.has(name);
      return sub !== undefined && !command.subcommands?.includes(sub) && !listed.has(`${name} ${sub}`);
    });
    expect(names).toContain('sort');
    expect(forgotten).toEqual([]);
  });

  it('a union of 100,000 members is returned and stored alike', { timeout: 120_000 }, async () => {
    using real = await redis.open();
    using own = await gateway.open();
    const additions = seedsUpTo(20).flatMap((part) => {
      const members = seedsUpTo(5000).map((at) => `member:${20 * at + part}`);
      return [
        ['sadd', `s${part % 2}`, ...members],
        ['zadd', `z${part % 2}`, ...members.flatMap((member, at) => [`${at}`, member])],
      ];
    });
    const lines = [
      'sunionstore s s0 s1',
      'zunionstore z 2 z0 z1',
      'zintercard 2 s z',
      'zrange z 70000 70009 withscores',
    ];
    const counted = "return {#redis.call('sunion', 's0', 's1'), #redis.call('zunion', 2, 'z0', 'z1')}";
    for (const words of [['flushall'], ...additions, ...lines.map((line) => line.split(' ')), ['eval', counted, '0']])
      expect(await own.call(...words), words[0]).toBe(await real.call(...words));
  });
});
