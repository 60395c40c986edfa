/** Consumer groups whose records fill several pages. */
import { expect, it } from 'vitest';
import { PAGE_BYTES } from '../src/data/pages.ts';
import { MemoryStore } from './support/memory-store.ts';

const IDS = Array.from({ length: 150 }, (_, at) => `${at + 1}-0`);

function storeWithGroups(...groups: string[]): MemoryStore {
  const store = new MemoryStore();
  for (const id of IDS) store.call('xadd', 'log', id, 'a', 'b');
  for (const group of groups) store.call('xgroup', 'create', 'log', group, '0');
  return store;
}

it('reads the pages for an XACK among 150 consumers in one round', () => {
  const store = storeWithGroups('g');
  for (const id of IDS) store.call('xreadgroup', 'group', 'g', id, 'count', '1', 'streams', 'log', '>');
  store.rounds = 0;
  store.call('xlen', 'log');
  const roundsForHead = store.rounds;
  store.rounds = 0;
  expect(store.call('xack', 'log', 'g', '75-0')).toBe(1);
  expect(store.rounds).toBe(roundsForHead + 1);
});

it('finds every pending entry after a delivery into a gap that spans pages', () => {
  const store = storeWithGroups('a', 'b', 'c');
  const deliver = (group: string) => store.call('xreadgroup', 'group', group, 'first', 'streams', 'log', '>');
  for (const group of ['a', 'c', 'b']) deliver(group);
  store.call('xack', 'log', 'b', ...IDS);
  store.call('xgroup', 'setid', 'log', 'b', '0');
  deliver('b');
  for (const group of ['a', 'b', 'c']) {
    expect(store.call('xpending', 'log', group, '-', '+', '999', 'first')).toHaveLength(IDS.length);
    expect(store.call('xack', 'log', group, ...IDS)).toBe(IDS.length);
  }
});

it('fills the pages of a long delivery to more than 85 %', { tags: 'release' }, () => {
  const store = storeWithGroups('g');
  for (let id = 151; id <= 800; id += 1) store.call('xadd', 'log', String(id), 'a', 'b');
  const before = new Set(store.keys.keys());
  store.call('xreadgroup', 'group', 'g', 'first', 'streams', 'log', '>');
  const pages = [...store.keys].flatMap(([key, text]) => (before.has(key) ? [] : text));
  expect(pages.join('').length / pages.length).toBeGreaterThan(0.85 * PAGE_BYTES);
});
