/** Lexical ranges where Redis defines no reply. The differential tests cover the rest. */
import { expect, it } from 'vitest';
import { MemoryStore } from './support/memory-store.ts';

it.each([10, 1000])('takes exactly the names in the range from %i members with shuffled scores', (size) => {
  const store = new MemoryStore();
  const names = Array.from({ length: size }, (_, at) => `${at}`.padStart(20, '0'));
  store.call('zadd', 'z', ...names.flatMap((name, at) => [`${(7 * at) % size}`, name]));
  const byScore = store.call('zrange', 'z', '0', '-1') as string[];
  const inside = names.slice(2, size / 2);
  const range = [`(${names[1]}`, `[${inside.at(-1)}`];
  expect(store.call('zrangebylex', 'z', '-', '+')).toEqual(byScore);
  expect(store.call('zrangebylex', 'z', ...range)).toEqual(inside);
  expect(store.call('zlexcount', 'z', ...range)).toBe(inside.length);
  expect(store.call('zremrangebylex', 'z', ...range)).toBe(inside.length);
  expect(store.call('zrange', 'z', '0', '-1')).toEqual(byScore.filter((name) => !inside.includes(name)));
});
