import { defaultLimits } from '@kvorum/common';
import { expect, it, onTestFinished, vi } from 'vitest';
import { heapUse } from '../../src/adapters/process/heap.ts';
import { systemClock } from '../../src/adapters/process/system-clock.ts';
import { ceilingOf, limitsWithin, MEMORY_BYTES_MIN } from '../../src/config/memory-shares.ts';
import { watchMemory } from '../../src/wiring/node-memory.ts';

vi.mock('../../src/adapters/process/heap.ts');
vi.mock('node:perf_hooks');

it('a node lowers its limits while memory is short, restores them afterwards, and ends its readers near the budget', () => {
  let nowMs = 0;
  vi.spyOn(systemClock, 'monotonicMs').mockImplementation(() => nowMs);
  vi.spyOn(systemClock, 'setTimer').mockReturnValue(() => undefined);
  onTestFinished(() => void vi.restoreAllMocks());
  const limits = { ...defaultLimits, ...limitsWithin(MEMORY_BYTES_MIN) };
  const { pendingBytesPerNodeMax } = limits;
  const suspendReaders = vi.fn();
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockReturnValue(MEMORY_BYTES_MIN / 2);
  const memory = watchMemory({ bytes: MEMORY_BYTES_MIN }, {
    limits,
    logger: { info: vi.fn(), warn: vi.fn() },
    metrics: { gauge: () => ({ set: vi.fn() }) },
    storages: { dropCaches: vi.fn(), suspendReaders },
    registry: { disconnectLargest: () => 0 },
  } as unknown as Parameters<typeof watchMemory>[1]);
  const hold = (load: number): void => {
    vi.mocked(heapUse).mockReturnValue({ bytes: load * ceilingOf(MEMORY_BYTES_MIN), limitShare: 0 });
    nowMs += 10_000;
    // The chunks that a socket delivers within one turn.
    for (let chunk = 0; chunk < 16; chunk += 1) memory.onTraffic(64 * 1024);
  };

  hold(1.1);
  expect(limits.pendingBytesPerNodeMax).toBe(pendingBytesPerNodeMax / 2);
  expect(memory.warning).toContain('memory is short');

  hold(0.2);
  expect(limits.pendingBytesPerNodeMax).toBe(pendingBytesPerNodeMax);
  expect(memory.warning).toBeUndefined();

  expect(suspendReaders).not.toHaveBeenCalled();
  rss.mockReturnValue(MEMORY_BYTES_MIN * 0.75);
  hold(0.2);
  expect(suspendReaders).toHaveBeenCalled();
});
