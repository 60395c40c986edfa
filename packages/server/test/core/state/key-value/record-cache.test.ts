import { fnv1a } from '@kvorum/common';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { RecordCache } from '../../../../src/core/state/key-value/record-cache.ts';

const record = (version: number, bytes = 100) => ({ version, value: new Uint8Array(bytes).fill(version) });

it('returns a record only to its owner, and only until it is invalidated', () => {
  const cache = new RecordCache(4096);
  const [one, other] = [cache.newOwner(), cache.newOwner()];
  cache.add(one, b('k'), record(1));
  expect([cache.get(one, b('k')), cache.get(other, b('k'))]).toEqual([record(1), undefined]);
  cache.forget(one, b('-k-'), 1, 2);
  expect(cache.get(one, b('k'))).toBeUndefined();
});

it('tells keys with the same hash apart', () => {
  const cache = new RecordCache(4096);
  const seen = new Map<number, Uint8Array>();
  const markOf = (key: Uint8Array): number => fnv1a(key, 0, key.length, 1) >>> 2;
  let key = b('0');
  for (; !seen.has(markOf(key)); key = b(`${seen.size}`)) seen.set(markOf(key), key);
  cache.add(1, seen.get(markOf(key)) as Uint8Array, record(1));
  expect(cache.get(1, key)).toBeUndefined();
});

it('stays within its byte limit, and never overwrites a record that it has returned', () => {
  const cache = new RecordCache(50_000);
  const keys = Array.from({ length: 2000 }, (_, place) => b(`key-${place}`));
  const handedOut = keys.map((key, place) => {
    cache.add(1, key, record(place));
    return cache.get(1, key);
  });
  expect(handedOut).toEqual(keys.map((_, place) => record(place)));
  expect(Math.max(...handedOut.map((found) => found?.value.buffer.byteLength ?? 0))).toBe(50_000);
  expect(keys.filter((key) => cache.get(1, key) !== undefined).length).toBeLessThan(500);
});

it('does not cache a large record', () => {
  const cache = new RecordCache(2 ** 20);
  cache.add(1, b('k'), record(1, 2000));
  expect(cache.get(1, b('k'))).toBeUndefined();
});
