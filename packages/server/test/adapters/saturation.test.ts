import { expect, it } from 'vitest';
import { watchSaturation } from '../../src/adapters/process/saturation.ts';

it.each([
  ['computes without a rest', 'is saturated', { idleMs: 50, cpuMs: 1800 }, true],
  ['rests half of the time', 'is not saturated', { idleMs: 1000, cpuMs: 1800 }, false],
  ['gets hardly any CPU time', 'is not saturated', { idleMs: 0, cpuMs: 200 }, false],
])('a process that %s %s', (_condition, _result, used, expected) => {
  let now = { atMs: 0, idleMs: 0, cpuMs: 0 };
  const isSaturated = watchSaturation(
    2000,
    () => now.atMs,
    () => now,
  );
  now = { ...used, atMs: 2000 };
  expect(isSaturated()).toBe(expected);
  now = { ...used, atMs: 4000, idleMs: used.idleMs + 2000 };
  expect(isSaturated()).toBe(false);
});
