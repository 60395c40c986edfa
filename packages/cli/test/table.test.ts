import { expect, test } from 'vitest';
import { alignColumns } from '../src/text/table.ts';

test.each(['ab', '日', 'e\u0301e', '👩‍👩‍👧', '🇸🇪', '\x1b[1mab\x1b[22m'])('%j takes two columns', (cell) => {
  expect(alignColumns([[cell, 'x'], ['abc']])).toEqual([`${cell}   x`, 'abc']);
});
