import { expect, test } from 'vitest';
import { oldSpaceBytesOf } from '../../src/adapters/process/heap-limit.ts';

test.each([
  ['--max-semi-space-size=64', undefined],
  ['--max-old-space-size=0', undefined],
  ['--enable-source-maps "--max-old-space-size=128"', 128 * 2 ** 20],
  ['--max-old-space-size=128 --max_old_space_size=256', 256 * 2 ** 20],
])('the old generation of %s holds %s bytes', (flags, bytes) => {
  expect(oldSpaceBytesOf(flags)).toBe(bytes);
});
