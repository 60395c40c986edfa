import { defaultLimits, FRAME_BYTES_MAX, settingsWith } from '@kvorum/common';
import { expect, test } from 'vitest';
import { cgroupMemory } from '../src/config/cgroup-memory.ts';
import { memoryBudget } from '../src/config/memory-budget.ts';
import { limitsWithin, sharesOf } from '../src/config/memory-shares.ts';
import { memory } from '../src/config/values.ts';

const MIB = 2 ** 20;
const MACHINE = 8192 * MIB;
const budgets = [256, 257, 300.5, 512, 1024, 4096, 2 ** 20].map((mib) => mib * MIB);

test.for(budgets)('the shares of %d bytes add up, and give limits that admit the largest request', (budget) => {
  expect(Object.values(sharesOf(budget)).reduce((sum, bytes) => sum + bytes)).toBeCloseTo(budget, 0);
  for (const isShort of [false, true]) {
    const { limits } = settingsWith({ limits: limitsWithin(budget, isShort) });
    expect(limits.unfinishedFrameBytesMax).toBeGreaterThan(FRAME_BYTES_MAX);
    expect(limits.httpBufferedBytesMax).toBeGreaterThanOrEqual(limits.httpJsonBytesMax);
    expect(1.5 * limits.flushBytes + limits.valueBytesMax).toBeLessThanOrEqual(sharesOf(budget).lookups);
  }
});

test('no limit of the state machine depends on the budget', () => {
  const budgetedLimits = Object.keys(limitsWithin(256 * MIB));
  expect(budgetedLimits.filter((name) => /session|^key|^value|^entry|expir/i.test(name))).toEqual([]);
});

test('the default budget keeps the default flush, cache and pending-write limits', () => {
  const { flushBytes, flushBytesPerNode, blockCacheBytes, recordCacheBytes, pendingBytesPerNodeMax } = defaultLimits;
  const kept = { flushBytes, flushBytesPerNode, blockCacheBytes, recordCacheBytes, pendingBytesPerNodeMax };
  expect(limitsWithin(1024 * MIB)).toMatchObject(kept);
});

test.for([
  [undefined, Infinity, 1024, undefined],
  [undefined, 2 ** 44, 1024, undefined],
  [undefined, 512, 512, undefined],
  [undefined, 4096, 4096, undefined],
  [300, 512, 300, undefined],
  [2048, 2 ** 44, 2048, undefined],
  [2048, 512, 512, 'the container has only 512 MiB of memory, which is used instead of --memory 2 GiB; lower --memory'],
  [
    undefined,
    200,
    200,
    'the container has only 200 MiB of memory, so this node may be killed under load; give it 256 MiB',
  ],
] as const)('--memory %s within a limit of %d MiB gives %d MiB', ([given, limit, mib, warning]) => {
  const cgroup = { limitBytes: limit * MIB, throttleBytes: Infinity };
  expect(memoryBudget(given && given * MIB, cgroup, MACHINE)).toEqual({ bytes: mib * MIB, warning });
});

const v1 = (folder: string) => ({
  [`/sys/fs/cgroup/memory${folder}/memory.limit_in_bytes`]: `${2048 * MIB}\n`,
  [`/sys/fs/cgroup/memory${folder}/memory.soft_limit_in_bytes`]: `${128 * MIB}\n`,
});
const v2 = (folder: string, max: string | number) => ({
  [`/sys/fs/cgroup${folder}/memory.max`]: `${max}\n`,
  [`/sys/fs/cgroup${folder}/memory.high`]: `${512 * MIB}\n`,
});

test.for([
  ['v1 with a reservation', '5:cpu,cpuacct:/\n4:memory:/\n', v1(''), 2048, 2048],
  ['v1, mounted at the container', '4:cpu,memory:/docker/1\n', v1(''), 2048, 2048],
  ['v1 beside v2', '4:memory:/a:b\n0::/\n', v1('/a:b'), 2048, 2048],
  ['v2 that throttles', '0::/a.service\n', v2('/a.service', 'max'), 512, 4096],
  ['v2 with both limits', '0::/\n', v2('', 2048 * MIB), 512, 2048],
  ['no cgroups', undefined, {}, 1024, 4096],
] as const)(
  'with %s, picks the default budget and caps --memory at any hard limit',
  ([, own, files, byDefault, atMost]) => {
    const cgroup = cgroupMemory((file) => ({ '/proc/self/cgroup': own, ...files })[file]);
    const budgets = [undefined, 4096 * MIB].map((given) => memoryBudget(given, cgroup, MACHINE).bytes / MIB);
    expect(budgets).toEqual([byDefault, atMost]);
  },
);

test('--memory requires a unit and at least 256 MiB', () => {
  expect(['256MiB', '512Mi', '1.5GiB', '1GB'].map(memory)).toEqual([256 * MIB, 512 * MIB, 1536 * MIB, 1e9]);
  for (const text of ['255MiB', '256MB', '1073741824', '', '-1GiB', '99999999TiB'])
    expect(() => memory(text)).toThrow('at least 256MiB');
});
