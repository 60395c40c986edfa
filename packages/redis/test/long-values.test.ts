/** Which chunks the commands on long values read, write and delete. */
import { expect, it, vi } from 'vitest';
import { CHUNK_BYTES, idOfChunk } from '../src/data/chunks.ts';
import { brief, MIB, textOf } from './support/long-values.ts';
import { MemoryStore } from './support/memory-store.ts';

const LONG = textOf('long', MIB + 1);
const isChunk = (key: string): boolean => idOfChunk(key) !== undefined;
const chunksIn = (store: MemoryStore): string[] => [...store.keys.keys()].filter(isChunk);

function storeAfter(lines: string): MemoryStore {
  const store = new MemoryStore();
  run(store, lines);
  return store;
}

/** Returns the last reply. */
function run(store: MemoryStore, lines: string): unknown {
  const wordsOf = (line: string) => line.split(' ').map((word) => (word === 'LONG' ? LONG : word));
  return lines
    .split(', ')
    .map((line) => store.call(...wordsOf(line)))
    .at(-1);
}

it('stores a string of 1 MiB as a plain value, and a longer one in chunks', () => {
  const store = storeAfter(`setrange s ${MIB - 1} x`);
  expect([store.keys.size, store.keys.get('s')?.length]).toEqual([1, MIB]);
  expect(run(store, `append s y, getrange s ${MIB - 2} -1`)).toBe('\0xy');
  expect(chunksIn(store)).toHaveLength(5);
});

it.each([
  ['set k LONG', 'strlen k, type k, exists k, ttl k, expire k 9, memory usage k, rename k r', 'get r'],
  ['hset k m LONG', 'hset k a 1 z 2, hget k z, hkeys k, hstrlen k m, hexists k m, hsetnx k m 1, hdel k a', 'hget k m'],
  ['rpush k LONG', 'lpush k a, rpush k b c, lpos k c, linsert k before b x, lrem k 0 b, lpop k, rpop k', 'lindex k 0'],
  ['xadd k 1 f LONG', 'xadd k 2 f v, xrange k 2 +, xlen k, xdel k 2', 'xrange k - +'],
])('after "%s", commands on its size and neighbours neither read nor write a chunk', (write, others, read) => {
  const store = storeAfter(write);
  const chunks = chunksIn(store);
  const get = vi.spyOn(store.keys, 'get');
  run(store, others);
  expect(get.mock.calls.flat().filter(isChunk)).toEqual([]);
  expect(chunksIn(store)).toEqual(chunks);
  expect(brief([run(store, read)].flat(3).at(-1) as string)).toBe(brief(LONG));
});

it.each(['append k x', 'setrange k 5 xyz', `bitfield k incrby u8 #${CHUNK_BYTES} 1`])(
  '"%s" replaces one chunk',
  (line) => {
    const store = storeAfter('set k LONG');
    const before = chunksIn(store);
    run(store, line);
    expect(chunksIn(store).map((key) => before.includes(key))).toEqual([true, true, true, true, false]);
  },
);

it.each([
  'set k LONG, set k LONG',
  'hset k a LONG, hset k a LONG',
  'hset k a LONG b LONG c LONG, hdel k a, hset k b small',
  'rpush k LONG LONG LONG LONG, ltrim k 2 -1, rpop k',
  'xadd k 1 f LONG, xadd k 2 f LONG, xadd k maxlen 1 3 f LONG',
])('"%s" leaves the chunks of one value', (lines) => {
  expect(chunksIn(storeAfter(lines))).toHaveLength(5);
});

it('takes a string of exactly 8 MiB, and refuses one byte more', () => {
  const store = storeAfter(`setbit k ${64 * MIB - 1} 1`);
  for (const line of ['append k x', `setbit k ${64 * MIB} 1`, `setrange k ${8 * MIB} x`])
    expect(() => run(store, line)).toThrow('exceeds maximum allowed size (8388608 bytes)');
  expect(run(store, 'strlen k')).toBe(8 * MIB);
});

it('reports a missing chunk instead of returning a part of the value', () => {
  const store = storeAfter('set k LONG');
  store.keys.delete(chunksIn(store)[2]);
  expect(() => run(store, 'get k')).toThrow('lacks some of its chunks');
});
