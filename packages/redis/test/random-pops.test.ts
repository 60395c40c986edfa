/** The members that SPOP draws from a set in pages. */
import { expect, it } from 'vitest';
import { MemoryStore } from './support/memory-store.ts';

const SIZE = 3000;

it.each([30, 101, 1000])('SPOP takes %i distinct members from many places of a set in pages', (count) => {
  const store = new MemoryStore();
  store.call('sadd', 'tickets', ...Array.from({ length: SIZE }, (_, at) => String(10_000 + at)));
  const popped = new Set((store.call('spop', 'tickets', String(count)).items as string[]).map(Number));
  expect([popped.size, store.call('scard', 'tickets')]).toEqual([count, SIZE - count]);
  const runs = [...popped].filter((ticket) => !popped.has(ticket - 1));
  expect(runs.length).toBeGreaterThan(10);
});
