/** Connects the memory watch to the process, and to the node's limits, log, metrics and status. */
import { PerformanceObserver } from 'node:perf_hooks';
import type { Limits, Logger, Metrics } from '@kvorum/common';
import { showSize } from '@kvorum/common/internal';
import type { ClientRegistry } from '../adapters/clients/client-registry.ts';
import { collectGarbage, heapUse } from '../adapters/process/heap.ts';
import type { MemoryHost, Pressure } from '../adapters/process/memory-watch.ts';
import { MemoryWatch } from '../adapters/process/memory-watch.ts';
import { systemClock } from '../adapters/process/system-clock.ts';
import type { Storages } from '../adapters/storage/storages.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';
import { ceilingOf, leaseBytesWithin, limitsWithin, sharesOf } from '../config/memory-shares.ts';
import type { ProcessMemory } from '../core/features/feature-host.ts';
import { limitSegmentPool } from '../core/state/history/segment-memory.ts';

interface MemoryDependencies {
  /**
   * The node's limits, which change in place while memory is short. The owners of client queues read them at each use.
   */
  readonly limits: Limits;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly storages: Pick<Storages, 'dropCaches' | 'suspendReaders'>;
  readonly registry: Pick<ClientRegistry, 'disconnectLargest'>;
}

export interface NodeMemory extends ProcessMemory {
  readonly warning: string | undefined;
  /** Checks the memory after every `CHECK_BYTES`, without waiting for the turn of the event loop to end. */
  onTraffic(bytes: number): void;
}

/** The buffered size below which a connection is never disconnected for memory. */
const LARGE_CONSUMER_BYTES = 128 * 1024;
/**
 * The free memory below which the reader threads are suspended. The allocator keeps a thread's freed buffers apart from
 * those of the main thread, so their peaks add up.
 */
const READER_HEADROOM_BYTES = 96 * 1024 * 1024;
const CHECK_BYTES = 1024 * 1024;
const PRESSURES: readonly Pressure[] = ['none', 'short', 'full'];

export function watchMemory(
  budget: MemoryBudget,
  { limits, logger, metrics, storages, registry }: MemoryDependencies,
): NodeMemory {
  const gauge = metrics.gauge('memory_pressure');
  limitSegmentPool(sharesOf(budget.bytes).segmentPool);
  const pressureWarning = (pressure: Pressure): string => {
    const effect =
      pressure === 'full'
        ? 'refuses more of the leases, locks or replies that fill it'
        : 'slows or disconnects its largest clients';
    return `memory is ${pressure} within the budget of ${showSize(budget.bytes)}, so this node ${effect}; reduce its load or raise --memory`;
  };
  const onPressure = (pressure: Pressure): void => {
    Object.assign(limits, limitsWithin(budget.bytes, pressure !== 'none'));
    gauge.set(PRESSURES.indexOf(pressure));
    if (pressure !== 'none') logger.warn(pressureWarning(pressure), { event: `memory.${pressure}` });
  };
  const host: MemoryHost = {
    clock: systemClock,
    residentBytes: () => process.memoryUsage.rss(),
    heapUse,
    collectGarbage,
    dropCaches: () => storages.dropCaches(),
    disconnectLargest: () => registry.disconnectLargest('this server is short of memory', LARGE_CONSUMER_BYTES),
    onPressure,
  };
  const watch = new MemoryWatch(host, budget.bytes, ceilingOf(budget.bytes));
  const check = (): void => {
    watch.check();
    if (budget.bytes - watch.residentBytes < READER_HEADROOM_BYTES) storages.suspendReaders();
  };
  new PerformanceObserver(check).observe({ entryTypes: ['gc'] });
  metrics.gauge('memory_budget_bytes').set(budget.bytes);
  if (budget.warning !== undefined) logger.warn(budget.warning);
  let uncheckedBytes = 0;
  return {
    leaseBytesMax: leaseBytesWithin(budget.bytes),
    onTraffic: (bytes) => {
      uncheckedBytes += bytes;
      if (uncheckedBytes < CHECK_BYTES) return;
      uncheckedBytes = 0;
      check();
    },
    get isFull() {
      return watch.pressure === 'full';
    },
    get warning() {
      return watch.pressure === 'none' ? budget.warning : pressureWarning(watch.pressure);
    },
  };
}
