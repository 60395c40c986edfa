import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { expect, it, vi } from 'vitest';
import { collectGarbage } from '../../src/adapters/process/heap.ts';
import { keepYoungGenerationSmall, setV8Flags } from '../../src/adapters/process/v8-flags.ts';

vi.mock('node:v8', async (original) => {
  const v8 = await original();
  return { ...v8, setFlagsFromString: vi.fn(v8.setFlagsFromString) };
});

const flagsSet = () => vi.mocked(setFlagsFromString).mock.calls.map(([flag]) => flag);

it('sets each flag of V8 once, whether garbage is collected before the start or after it', () => {
  collectGarbage('young');
  expect(flagsSet()).toEqual(['--expose-gc']);

  setV8Flags();
  const atStart = flagsSet();
  expect(atStart).toEqual([...new Set(atStart)]);

  collectGarbage('young');
  collectGarbage('all');
  expect(flagsSet()).toEqual(atStart);
});

it('stops the growth of the young generation again after a thread has started', async () => {
  vi.mocked(setFlagsFromString).mockClear();
  keepYoungGenerationSmall();
  await once(new Worker('', { eval: true }), 'exit');
  expect(flagsSet()).toEqual(Array(2).fill('--semi-space-growth-factor=1'));
});
