import { readFileSync } from 'node:fs';
import { startTestCluster } from '@kvorum/testing';
import fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { runsOf, sampleOf } from '@kvorum/test-support/sample';
import { asStored } from '@kvorum/client/internal';
import { Dictionary } from '../src/data/dictionary.ts';
import { SortedSet } from '../src/data/sorted-set.ts';
import type { Entry } from '../src/data/tree.ts';
import { nodeOf, Tree } from '../src/data/tree.ts';
import type { Value } from '../src/data/value.ts';
import { decodeLink, decodeValue, encodeValue } from '../src/data/value.ts';
import { STREAM_ID_BYTES, streamOf } from '../src/data/stream.ts';
import { encodeReply } from '../src/resp/encode-reply.ts';
import { fromBytes, toBytes } from '../src/resp/reply.ts';
import { FIXTURE_COMMANDS } from './support/fixture-commands.ts';
import { MemoryStore } from './support/memory-store.ts';

const MARKER = '\xff\0kvorum-redis-1:';
const LINK = '\xff\0kvorum:a{0123456789abcdef}redis-2:list';
const fixed = { seed: 1, numRuns: runsOf(2000) };

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateway = await serveRedis(cluster);
afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

const fixture = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../fixtures/${name}`, import.meta.url), 'utf8')) as Record<string, string>;
const treeOf = (entries: Entry[]): Tree => new Tree(nodeOf(0, entries));
const listOf = (items: string[]): Value => ({ type: 'list', entries: treeOf(items.map((item) => ['', item])) });
const hashOf = (pairs: Entry[]): Value => ({ type: 'hash', fields: new Dictionary(new Map(pairs)) });
const setOf = (members: string[]): Value => ({
  type: 'set',
  fields: new Dictionary(new Map(members.map((member) => [member, '']))),
});

function sortedSetOf(pairs: readonly (readonly [string, number])[]): SortedSet {
  const sorted = new SortedSet();
  for (const [member, score] of pairs) sorted.set(member, score);
  return sorted;
}

/** Equality would ignore private fields. */
function contentsOf(value: Value): unknown {
  if (typeof value === 'string') return value;
  if (value.type === 'zset') return [value.type, value.slice()];
  return [value.type, ('fields' in value ? value.fields : value.entries).slice(), 'lastId' in value && value.lastId];
}

const byte = fc.nat(255).map((code) => String.fromCharCode(code));
const bytes = fc.string({ unit: fc.oneof(byte, fc.constantFrom(MARKER, ':', '0', '1', '1:', 'list:', 'string:')) });
const some = <Item>(item: fc.Arbitrary<Item>) => fc.array(item, { minLength: 1 });
/** No command stores -0. */
const score = fc.double({ noNaN: true }).map((value) => value + 0);
const id = fc.string({ unit: byte, minLength: STREAM_ID_BYTES, maxLength: STREAM_ID_BYTES });
const values = fc.oneof<fc.Arbitrary<Value>[]>(
  bytes,
  bytes.map((text) => MARKER + text),
  bytes.map((text) => LINK + text),
  some(bytes).map(listOf),
  some(bytes).map(setOf),
  some(fc.tuple(bytes, bytes)).map(hashOf),
  some(fc.tuple(bytes, score)).map(sortedSetOf),
  fc
    .tuple(id, fc.array(fc.array(fc.tuple(id, bytes)).map(treeOf), { maxLength: 4 }))
    .map((parts) => streamOf(...parts)),
);

describe('stored values', () => {
  it('decode to what was encoded', () => {
    const property = fc.property(values, (value) => {
      expect(contentsOf(decodeValue(encodeValue(value)))).toEqual(contentsOf(value));
      expect(decodeLink(encodeValue(value))).toBeUndefined();
    });
    fc.assert(property, fixed);
  });

  it('are the string itself for a string that does not begin with the marker', () => {
    for (const text of ['', '42', '\xff\0', MARKER.slice(0, -1), `a${MARKER}`]) expect(encodeValue(text)).toBe(text);
  });

  it('decode after any mutation, to a value that can be stored again', () => {
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), fc.oneof(byte, fc.constantFrom('', '0', '9', ':', '-'))), {
      minLength: 1,
      maxLength: 3,
    });
    const property = fc.property(values, edits, (value, changes) => {
      const stored = changes.reduce(
        (text, [place, cut, added]) =>
          text.slice(0, place % (text.length + 1)) + added + text.slice((place % (text.length + 1)) + cut),
        encodeValue(value),
      );
      const decoded = decodeValue(stored);
      expect(contentsOf(decodeValue(encodeValue(decoded)))).toEqual(contentsOf(decoded));
    });
    fc.assert(property, fixed);
  });

  it.each([
    '',
    'list',
    'list:',
    'list:2:a',
    'list:1:ab',
    'list:a',
    'list:-1:',
    'list:99999999:a',
    'stream:1:a1:b',
    'hash:1:a',
    'zset:1:a1:x',
    'string:1:a1:b',
  ])('are a string if "%s" follows the marker', (rest) => expect(decodeValue(MARKER + rest)).toBe(MARKER + rest));
});

describe('the fixture of format 1', () => {
  const hex = fixture('redis-values-1.json');
  const expected: Record<string, Value> = {
    string: 'plain \xff\0 text',
    'escaped string': `${MARKER}list:1:a`,
    list: listOf(['a', '', 'a', '3:b\r\n\0\xff45678']),
    set: setOf(['b', '', 'a']),
    hash: hashOf(Object.entries({ name: 'Ada', '': '\xff' })),
    zset: sortedSetOf(Object.entries({ high: Infinity, huge: 1e21, b: 0.1, a: 0.1, tiny: 1e-7, low: -Infinity })),
  };

  it.each(Object.entries(expected))('has the bytes of the %s', (name, value) => {
    const stored = Buffer.from(hex[name] ?? '', 'hex').toString('latin1');
    expect(contentsOf(decodeValue(stored))).toEqual(contentsOf(value));
    expect(encodeValue(value)).toBe(stored);
  });
});

describe('a large collection that release 0.3 stored as one value', () => {
  const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`.padStart(6, '0'));
  const store = (key: string, type: string, items: string[]) =>
    cluster.client.put(key, toBytes(`${MARKER}${type}:${items.map((item) => `${item.length}:${item}`).join('')}`));
  const isInPages = async (key: string) =>
    decodeLink(fromBytes((await cluster.client.get(key, asStored({}))).value)) !== undefined;

  const collections = [
    ['list', 130_000, [], 'rpush old new', 'llen old', 'lindex old 54321', '054321'],
    ['set', 130_000, [], 'sadd old new', 'scard old', 'sismember old 054321', 1],
    ['hash', 95_000, ['7'], 'hset old new 1', 'hlen old', 'hget old 054321', '7'],
    ['zset', 55_000, ['7'], 'zadd old 8 new', 'zcard old', 'zrank old 054321', 54_321],
  ];

  it.each(sampleOf(collections, 4))(
    'moves into pages at its first change: a %s of %i',
    async (type, count, rest, write, size, read, found) => {
      using redis = await gateway.open();
      await store(
        'old',
        type,
        names(count).flatMap((name) => [name, ...rest]),
      );
      expect(await redis.call(...read.split(' '))).toBe(encodeReply(found, 2));
      expect(await redis.call(...write.split(' '))).toMatch(/^:/);
      expect(await isInPages('old')).toBe(true);
      expect(await redis.pipeline([size.split(' '), read.split(' ')])).toEqual([
        `:${count + 1}\r\n`,
        encodeReply(found, 2),
      ]);
    },
  );

  it('stays one value if its pages would exceed a transaction', { tags: 'release' }, async () => {
    using redis = await gateway.open();
    await store(
      'full',
      'zset',
      names(95_000).flatMap((name) => [name, '7']),
    );
    expect(await redis.call('zadd', 'full', 8, 'new')).toBe(':1\r\n');
    expect(await isInPages('full')).toBe(false);
  });

  it('stays one value in a transaction that has already moved many others', { tags: 'release' }, async () => {
    using redis = await gateway.open();
    const keys = names(1000).map((name) => `{job}${name}`);
    const writes = keys.map((key) => ['hset', key, 'data', 'x'.repeat(1800), 'result', 'y'.repeat(300)]);
    await redis.pipeline(writes.map((words) => words.slice(0, 4)));
    const replies = await redis.pipeline([['multi'], ...writes.map((words) => words.toSpliced(2, 2)), ['exec']]);
    expect(replies.at(-1)).toBe(`*1000\r\n${':1\r\n'.repeat(1000)}`);
    expect([await isInPages(keys[0]), await isInPages(keys[999])]).toEqual([true, false]);
  });
});

describe('the fixture of format 2', () => {
  const stored = Object.entries(fixture('redis-values-2.json'));
  const [a, b, c] = ['a', 'b', 'c'].map((letter) => letter.repeat(700));

  it('opens, and can be changed', async () => {
    using redis = await gateway.open();
    // The links come first, so that no page is ever an orphan.
    for (const [key, value] of stored.toSorted(([first], [second]) => (first < second ? -1 : 1)))
      await cluster.client.put(toBytes(key), toBytes(value));
    const exchanges = [
      [
        ['xrange', 'small stream', '-', '+'],
        [
          ['1-2', ['field', 'value', '', '\xff']],
          ['1767225600123-0', ['a', '1']],
        ],
      ],
      [['xadd', 'empty stream', '7-*', 'a', '1'], '7-8'],
      [['get', 'escaped link'], LINK],
      [
        ['lrange', 'list', 0, -1],
        ['', a, b, c, '1:\0\xff'],
      ],
      [
        ['hmget', 'hash', '', 'aa', 'bb', 'cc'],
        ['empty', a, b, c],
      ],
      [
        ['zrange', 'zset', 0, -1],
        ['low', c, b, a, 'high'],
      ],
      [
        ['zmscore', 'zset', 'low', c, b, a, 'high'],
        ['-inf', '-1.5', '0', '0.10000000000000001', '1e+21'],
      ],
      [['xrange', 'stream', '-', '+'], [a, b, c].map((text, at) => [`5-${at}`, ['text', text]])],
      [['xadd', 'stream', '5-*', 'a', '1'], '5-3'],
      [['smembers', 'set'], ['1', '2', '3', '4'].map((digit) => digit.padStart(1030, '.'))],
      [['srem', 'set', '3'.padStart(1030, '.')], 1],
      [['scard', 'set'], 3],
    ];
    for (const [words, reply] of exchanges) expect(await redis.call(...words)).toBe(encodeReply(reply, 2));
  });

  /** The fixture's stream was split in half. A split now fills the first page, which thus takes the second entry. */
  function withStreamSplitAsToday(): [string, string][] {
    const keys = new Map(stored);
    const edit = (key: string, change: (text: string) => string) => keys.set(key, change(keys.get(key) as string));
    const head = (keys.get('stream') as string).replace('redis-2:stream', '');
    const idOf = (sequence: string) => `16:\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0${sequence}`;
    const second = `${idOf('\x01')}710:4:text700:${b}`;
    edit(`${head}1`, (text) => text + second);
    edit(`${head}2`, (text) => text.replace(second, ''));
    edit(head, (text) => text.replace(/14:1,.*/s, `15:1,T6Qfu_,2,1460${idOf('\x02')}14:2,T6Qfu_,1,730`));
    return [...keys];
  }

  it('has the bytes that its commands write today, besides ids and stamps', () => {
    const withoutRandom = (keys: [string, string][]): string[] =>
      keys.flatMap(([key, value]) => {
        // From format 3 on, a stream counts its removed entries.
        if (key === 'empty stream') return [];
        const page = /\}\w+$/.test(key) ? value.slice(6) : value;
        return `${key}=${page}`.replaceAll(/\{[\w-]{16}\}/g, '{id}').replaceAll(/,[\w-]{6},/g, ',stamp,');
      });
    const store = new MemoryStore();
    for (const words of FIXTURE_COMMANDS) store.call(...words);
    expect(withoutRandom([...store.keys])).toEqual(withoutRandom(withStreamSplitAsToday()));
  });
});
