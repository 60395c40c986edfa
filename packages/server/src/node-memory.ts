/** Connects the watch of the memory budget to the process, and to the node's limits, log, metrics and status. */
import { PerformanceObserver } from 'node:perf_hooks';
import type { Limits, Logger, Metrics } from '@kvorum/common';
import { showSize } from '@kvorum/common/internal';
import type { ClientRegistry } from './adapters/clients/client-registry.ts';
import { collectGarbage, heapUse } from './adapters/process/heap.ts';
import type { MemoryHost, Pressure } from './adapters/process/memory-watch.ts';
import { MemoryWatch } from './adapters/process/memory-watch.ts';
import { systemClock } from './adapters/process/system-clock.ts';
import type { Storages } from './adapters/storage/storages.ts';
import type { MemoryBudget } from './config/memory-budget.ts';
import { ceilingOf, limitsWithin } from './config/memory-shares.ts';

interface MemoryParts {
  /** Changed in place while memory is short. The owners of client queues read them at each use. */
  readonly limits: Limits;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly storages: Pick<Storages, 'dropCaches'>;
  readonly registry: Pick<ClientRegistry, 'disconnectLargest'>;
}

export interface NodeMemory {
  readonly isFull: boolean;
  readonly warning: string | undefined;
}

/** A connection that buffers less is never disconnected for memory. */
const LARGE_CONSUMER_BYTES = 128 * 1024;
const PRESSURES: readonly Pressure[] = ['none', 'short', 'full'];

export function watchMemory(
  budget: MemoryBudget,
  { limits, logger, metrics, storages, registry }: MemoryParts,
): NodeMemory {
  const gauge = metrics.gauge('memory_pressure');
  const describe = (pressure: Pressure): string => {
    const effect = pressure === 'full' ? 'refuses new leases and locks' : 'slows or disconnects its largest clients';
    return `memory is ${pressure} within the budget of ${showSize(budget.bytes)}, so this node ${effect}; reduce its load or raise --memory`;
  };
  const onPressure = (pressure: Pressure): void => {
    Object.assign(limits, limitsWithin(budget.bytes, pressure !== 'none'));
    gauge.set(PRESSURES.indexOf(pressure));
    if (pressure !== 'none') logger.warn(describe(pressure), { event: `memory.${pressure}` });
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
  new PerformanceObserver(() => watch.check()).observe({ entryTypes: ['gc'] });
  metrics.gauge('memory_budget_bytes').set(budget.bytes);
  if (budget.warning !== undefined) logger.warn(budget.warning);
  return {
    get isFull() {
      return watch.pressure === 'full';
    },
    get warning() {
      return watch.pressure === 'none' ? budget.warning : describe(watch.pressure);
    },
  };
}
