/** What the comparison with Redis cannot show about the bit commands, COPY and MEMORY USAGE. */
import { expect, it } from 'vitest';
import { TEXT_BYTES_MAX } from '../src/limits.ts';
import { MemoryStore } from './support/memory-store.ts';

it('refuses to write bits beyond the maximum value size, and reads them as 0', () => {
  const [store, end] = [new MemoryStore(), 8 * TEXT_BYTES_MAX];
  store.call('setbit', 'bits', `${end - 1}`, '1');
  expect(() => store.call('setbit', 'bits', `${end}`, '1')).toThrow('exceeds maximum allowed size');
  expect(() => store.call('bitfield', 'bits', 'set', 'u2', `${end - 1}`, '0')).toThrow('exceeds maximum allowed size');
  expect(store.call('bitfield', 'bits', 'get', 'u2', `${end - 1}`, 'get', 'i64', '4294967295')).toEqual([2n, 0n]);
  expect(store.call('getbit', 'bits', '4294967295')).toBe(0);
  expect(() => store.call('bitop', 'or', 'all', ...Array<string>(33).fill('bits'))).toThrow('more than');
});

it.each(['rpush', 'sadd', 'hset', 'zadd'])('MEMORY USAGE counts the pages of %s, and COPY duplicates them', (add) => {
  const store = new MemoryStore();
  store.call(add, 'a', ...Array.from({ length: 100 }, (_, at) => [`${at}`, `${at}`.padEnd(100)]).flat());
  const [before, bytes] = [Object.fromEntries(store.keys), store.call('memory', 'usage', 'a') as number];
  expect(Math.floor(bytes / 10_000)).toBe(add === 'zadd' ? 2 : 1);
  expect([store.call('copy', 'a', 'b'), store.call('memory', 'usage', 'b')]).toEqual([1, bytes]);
  store.call(add, 'b', '-1', 'more');
  expect(Object.fromEntries(store.keys)).toMatchObject(before);
});
