/** The parts of values that the dashboard shows. */
import { describe, expect, it } from 'vitest';
import { previewValue } from '../src/preview/preview-value.ts';
import { MIB } from './support/long-values.ts';
import { MemoryStore } from './support/memory-store.ts';

const nameOf = (number: number): string => `m${String(number).padStart(4, '0')}`;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, number) => number);

async function preview(store: MemoryStore, start = 0, count = 20, beforeRead = (_reads: number): unknown => undefined) {
  const read = { keys: 0, bytes: 0 };
  const found = await previewValue('k', { from: '', start, count }, (key) => {
    beforeRead(read.keys);
    read.keys += 1;
    read.bytes += store.keys.get(key)?.length ?? 0;
    return Promise.resolve(store.keys.get(key));
  });
  const rows = found?.members.map(({ label, items }) =>
    [label ?? [], items.map(({ start }) => start)].flat().join(' '),
  );
  return { ...found, rows, read };
}

describe.each([5, 400])('a collection of %i members', (size) => {
  it.each([
    ['hash', 'hset', (n) => [nameOf(n), `v${n}`], ['m0003 v3', 'm0004 v4']],
    ['set', 'sadd', (n) => [nameOf(n)], ['m0003', 'm0004']],
    ['list', 'rpush', (n) => [nameOf(n)], ['3 m0003', '4 m0004']],
    ['zset', 'zadd', (n) => [`${n / 10}`, nameOf(n)], ['0.3 m0003', '0.4 m0004']],
  ])('shows a part of a %s', async (type, command, wordsOf, rows) => {
    const store = new MemoryStore();
    store.call(command, 'k', ...numbers(size).flatMap(wordsOf));
    const found = await preview(store, 3, 2);
    expect(found).toMatchObject({ type, size, rows });
    expect(found.read.keys).toBeLessThanOrEqual(3);
    expect((await preview(store, size + 1)).rows).toEqual([]);
  });

  it('shows a part of a stream', async () => {
    const store = new MemoryStore();
    for (const n of numbers(size)) store.call('xadd', 'k', `${n + 1}-7`, 'f', '2:x', 'g', '');
    expect(await preview(store, 3, 1)).toMatchObject({ type: 'stream', size, rows: ['4-7 f 2:x g '] });
  });
});

it.each([
  ['set k LONG', { type: 'string', size: 3 * MIB }],
  ['hset k f LONG', { type: 'hash' }],
  ['rpush k LONG LONG', { size: 2, rows: [expect.any(String)] }],
  ['xadd k 1 f LONG g v', { members: [{ hasMoreItems: true }] }],
])('reads one chunk after "%s", and cuts between characters', async (line, expected) => {
  const store = new MemoryStore();
  const long = Buffer.from('€'.repeat(MIB)).toString('latin1');
  store.call(...line.split(' ').map((word) => (word === 'LONG' ? long : word)));
  const found = await preview(store);
  expect(found).toMatchObject(expected);
  expect(found.read.bytes).toBeLessThan(MIB / 2);
  const { start, length } = found.members[0].items.at(-1);
  expect(Buffer.from(start, 'latin1').toString()).toMatch(/^€{300,6000}$/);
  expect(length).toBe(3 * MIB);
});

describe.each([
  ['short', ''],
  ['long', 'x'.repeat(600)],
])('the pages of a set with %s members', (kind, stem) => {
  it('neither skip nor repeat a member when earlier ones are removed', async () => {
    const store = new MemoryStore();
    const names = numbers(50).map((n) => stem + nameOf(n));
    store.call('sadd', 'k', ...names, ...numbers(5).map(String));
    const seen = [];
    for (let position = { from: '', start: 5 }; position !== undefined;) {
      const page = await previewValue('k', { ...position, count: 20 }, (key) => Promise.resolve(store.keys.get(key)));
      seen.push(...page.members.map(({ items }) => items[0].start));
      store.call('srem', 'k', kind === 'short' ? seen.at(-1) : '0', String(seen.length / 20));
      position = page.next;
    }
    expect(seen).toEqual(names);
  });
});

it('starts again if a page has changed since the head was read', async () => {
  const store = new MemoryStore();
  store.call('rpush', 'k', ...numbers(400).map(nameOf));
  const found = await preview(store, 0, 1, (reads) => reads === 2 && store.call('lpop', 'k'));
  expect(found).toMatchObject({ size: 399, rows: ['0 m0001'] });
});

it("shows nothing through a copy of another key's link", async () => {
  const store = new MemoryStore();
  store.call('rpush', 'other', ...numbers(400).map(nameOf));
  store.keys.set('k', store.keys.get('other'));
  expect((await preview(store)).rows).toBeUndefined();
});
