/**
 * What the process itself says: memory, processor time, its event loop, room on its disk.
 */
import { statfs } from 'node:fs';
import { performance, PerformanceObserver } from 'node:perf_hooks';
import type { Clock, Metrics, Timings } from '@kvorum/common';
import { LoopWatch } from './loop-watch.ts';

/** The file system of the data directory. Empty until it has been measured. */
export interface DiskSpace {
  diskFreeBytes?: number;
  diskTotalBytes?: number;
}

export interface ProcessMetrics {
  readonly loop: LoopWatch;
  readonly disk: Readonly<DiskSpace>;
  /** Takes down what is only worth looking at when somebody asks. */
  collect(): void;
}

export function watchProcess(metrics: Metrics, clock: Clock, timings: Timings, dataDirectory: string): ProcessMetrics {
  const resident = metrics.gauge('resident_memory_bytes');
  const heap = metrics.gauge('heap_bytes');
  const processor = metrics.counter('cpu_seconds_total');
  metrics.gauge('node_start_time_seconds').set(clock.wallMs() / 1000 - process.uptime());
  watchGarbage(metrics);
  let processorSeconds = 0;
  return {
    loop: watchLoop(metrics, clock, timings.loopWatchMs),
    disk: watchDisk(metrics, clock, timings.diskWatchMs, dataDirectory),
    collect: () => {
      const { rss, heapUsed } = process.memoryUsage();
      resident.set(rss);
      heap.set(heapUsed);
      const { user, system } = process.cpuUsage();
      const total = (user + system) / 1e6;
      processor.add(total - processorSeconds);
      processorSeconds = total;
    },
  };
}

function watchGarbage(metrics: Metrics): void {
  const collecting = metrics.counter('gc_seconds_total');
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) collecting.add(duration / 1000);
  }).observe({ entryTypes: ['gc'] });
}

function watchLoop(metrics: Metrics, clock: Clock, periodMs: number): LoopWatch {
  const utilization = metrics.gauge('loop_utilization_ratio');
  const stoodStill = metrics.counter('stood_still_seconds_total');
  let last = performance.eventLoopUtilization();
  const sinceLast = (): number => {
    const now = performance.eventLoopUtilization();
    const ratio = performance.eventLoopUtilization(now, last).utilization;
    last = now;
    return ratio;
  };
  return new LoopWatch(clock, periodMs, sinceLast, (ratio, stoodStillMs) => {
    utilization.set(ratio);
    stoodStill.add(stoodStillMs / 1000);
  });
}

function watchDisk(metrics: Metrics, clock: Clock, periodMs: number, directory: string): DiskSpace {
  const free = metrics.gauge('disk_free_bytes');
  const space: DiskSpace = {};
  const look = (): void => {
    // What cannot be read stays as it was: a disk that is gone shows elsewhere.
    statfs(directory, (error, stats) => {
      if (error === null) {
        space.diskFreeBytes = stats.bavail * stats.bsize;
        space.diskTotalBytes = stats.blocks * stats.bsize;
        free.set(space.diskFreeBytes);
      }
      clock.setTimer(periodMs, look);
    });
  };
  look();
  return space;
}
