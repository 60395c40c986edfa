/** What the comparison with Redis cannot show about set algebra and random members: costs, limits and fairness. */
import { hasPhrase, hiddenKinds } from '@kvorum/common/internal';
import { beforeAll, expect, it, vi } from 'vitest';
import { requestOf } from '../src/commands/request.ts';
import type { Stored } from '../src/data/draft-host.ts';
import { KEPT_PREFIXES } from '../src/data/names.ts';
import { createServerClock } from '../src/data/server-clock.ts';
import { runBatch } from '../src/execution/run-batch.ts';
import { ordinaryLimits, RESULT_BYTES_MAX } from '../src/limits.ts';
import { LAYOUT, MemoryStore } from './support/memory-store.ts';

const store = new MemoryStore();
const call = (line: string) => store.call(...line.split(' '));
const numbered = (length: number, step = 1) => Array.from({ length }, (_, at) => `${at * step}`.padStart(40, '0'));
/** The keys and heads of collections with long members, without their pages. */
let heavyHeads: Map<string, string>;
const heavy = new MemoryStore();

beforeAll(() => {
  store.call('sadd', 'large', ...numbered(6000));
  store.call('sadd', 'medium', ...numbered(1000));
  store.call('sadd', 'few', ...numbered(5, 1700));

  const members = numbered(1000).map((member) => member.padEnd(3000));
  heavy.call('sadd', 'heavy', ...members);
  heavy.call('zadd', 'ranked', ...members.slice(500).flatMap((member) => ['1', member]));
  heavy.call('sadd', 'other', ...members.map((member) => `-${member}`));
  heavy.call('sadd', 'few', 'member');
  const isPage = (key: string) => key.startsWith(hiddenKinds.attachment) && !key.endsWith('}');
  heavyHeads = new Map([...heavy.keys].filter(([key]) => !isPage(key)));
});

/** Runs a MULTI as the event loop does once it has read everything. The keys `a`, `b` and `c` are absent. */
function runMulti(lines: string[], resultBytesMax = RESULT_BYTES_MAX, keys = store.keys) {
  const reads = new Map<string, Stored | undefined>(['a', 'b', 'c', KEPT_PREFIXES].map((key) => [key, undefined]));
  for (const [key, value] of keys) reads.set(key, { value, version: 1, expiresInMs: undefined });
  const commands = lines.map((line) => line.split(' '));
  const steps = [requestOf(commands, { protocol: 2, database: 0, watched: new Map() })];
  const batch = { steps, reads, nowMs: 7000, clock: createServerClock(), layout: LAYOUT };
  return runBatch({ ...batch, ...ordinaryLimits(resultBytesMax) }, { pageCache: new Map(), hasTime: () => true });
}

it.each([
  'sinter large few',
  'zinterstore result 2 large few',
  'sdiff few large',
  'sdiff absent large',
  'sintercard 2 large medium limit 3',
  'srandmember large 5',
  'srandmember large -5',
])('"%s" reads few of the pages', (line) => {
  using reads = vi.spyOn(store.keys, 'get');
  call(line);
  expect(store.keys.size).toBeGreaterThan(200);
  expect(reads.mock.calls.length).toBeLessThan(16);
});

it('a result that its MULTI deletes writes no pages', () => {
  expect(runMulti(['zunionstore a 2 medium few', 'zcard a', 'del a'])).toMatchObject({
    replies: ['*3\r\n:1004\r\n:1004\r\n:1\r\n'],
    changes: [{ type: 'delete', key: 'a' }],
  });
});

it.each(['sunion large few', 'sinter large large', 'sdiff large few', 'srandmember few -6000'])(
  '"%s" exceeds its time on the event loop, even with all its data loaded',
  (line) => expect(runMulti([line])).toEqual({ type: 'out-of-time' }),
);

it('a union of 240,000 members must run as a large request, which has more time', () => {
  const { message } = runMulti([`sunion${' large'.repeat(40)}`]) as { message: string };
  expect(hasPhrase(message, 'too-many-redis-keys')).toBe(true);
});

it.each(['sunionstore a heavy few', 'zunionstore a 2 ranked few', 'zrangestore a ranked 0 -1', 'copy ranked a'])(
  '"%s" becomes a large request before it reads a page, because its result needs a commit in parts',
  (line) => {
    const { message } = runMulti([line], RESULT_BYTES_MAX, heavyHeads) as { message: string };
    expect(hasPhrase(message, 'too-many-redis-keys')).toBe(true);
  },
);

it.each([
  ['sinterstore a heavy heavy', true],
  ['sdiffstore a heavy few', true],
  ['zinterstore a 2 ranked ranked', true],
  ['zdiffstore a 2 ranked few', true],
  ['sinterstore a heavy other', false],
  ['sdiffstore a heavy heavy', false],
  ['zinterstore a 2 ranked other', false],
  ['zdiffstore a 2 ranked ranked', false],
])('the result of "%s" decides whether it is a large request: %s', (line, isLarge) => {
  const outcome = runMulti([line], RESULT_BYTES_MAX, heavy.keys) as { type: string; message?: string };
  if (isLarge) expect(hasPhrase(outcome.message ?? '', 'too-many-redis-keys')).toBe(true);
  else expect(outcome.type).toBe('done');
});

it('results that exceed the budget together are refused, unless they replace each other', () => {
  const storeIn = (...keys: string[]) =>
    runMulti(
      keys.map((key) => `sunionstore ${key} medium`),
      250_000,
    );
  expect(storeIn('a', 'b', 'c')).toMatchObject({ type: 'failed', code: 'too-large' });
  expect(storeIn('a', 'a', 'a').type).toBe('done');
});

it.each([
  ['a huge negative count', 'srandmember large -9223372036854775807', 'ask for less'],
  ['a union of too many bytes', `sunionstore a${' large'.repeat(200)}`, 'ask for less'],
  ['a huge offset', 'setrange a 9223372036854775807 x', 'exceeds maximum allowed size'],
])('%s is refused before any page is read', (_, line, error) => {
  using reads = vi.spyOn(store.keys, 'get');
  expect(() => call(line)).toThrow(error);
  expect(new Set(reads.mock.calls.flat()).size).toBeLessThanOrEqual(3);
});

it.each([10, -10])('a count of %i draws each field equally often from pages of uneven sizes', (count) => {
  const fields = numbered(20);
  store.call('hset', 'uneven', ...fields.flatMap((field, at) => [field, at < 4 ? 'x'.repeat(3000) : '']));
  const samples = Array.from({ length: 1000 }, () => call(`hrandfield uneven ${count}`) as string[]);
  expect(samples.every((sample) => new Set(sample).size === 10)).toBe(count > 0);
  const drawn = samples.flat();
  // The bound is more than seven standard deviations.
  for (const field of fields) expect(Math.abs(drawn.filter((each) => each === field).length - 500)).toBeLessThan(160);
});

it.each([5, 500])('random members of %i come with their own scores and values', (size) => {
  const own = new MemoryStore();
  own.call('zadd', 'z', ...numbered(size).flatMap((member) => [member, member]));
  own.call('hset', 'h', ...numbered(size).flatMap((field) => [field, `of ${field}`]));
  const [member, score] = (own.call('zrandmember', 'z', '2', 'withscores') as { items: unknown[] }).items;
  const [field, value] = (own.call('hrandfield', 'h', '-2', 'withvalues') as { items: string[] }).items;
  expect([score, value]).toEqual([{ type: 'double', value: Number(member) }, `of ${field}`]);
});

it('EXPIRETIME and PEXPIRETIME return the deadline that was set', () => {
  expect(runMulti(['set a 1 pxat 9600', 'expiretime a', 'pexpiretime a'])).toMatchObject({
    replies: ['*3\r\n+OK\r\n:10\r\n:9600\r\n'],
  });
});
