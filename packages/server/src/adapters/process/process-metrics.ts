/** The metrics of the process: memory, CPU time, event loop and disk space. */
import path from 'node:path';
import { performance, PerformanceObserver } from 'node:perf_hooks';
import type { Clock, Metrics, Timings } from '@kvorum/common';
import { SUBDIRECTORIES } from '../storage/subdirectories.ts';
import { SpaceMeter } from '../storage/free-space.ts';
import { LoopWatch } from './loop-watch.ts';
import { watchSaturation } from './saturation.ts';

/** A burst of requests is shorter than this. */
const LASTING_SATURATION_MS = 20_000;

/** The volume of the data directory that has the least free space. Empty until it has been measured. */
export interface DiskSpace {
  diskFreeBytes?: number;
  diskTotalBytes?: number;
}

export interface ProcessMetrics {
  readonly loop: LoopWatch;
  readonly disk: Readonly<DiskSpace>;
  /** Whether the main thread stays saturated. */
  readonly isSaturated: () => boolean;
  /** Updates the metrics that are sampled only when they are read. */
  collect(): void;
}

export function watchProcess(metrics: Metrics, clock: Clock, timings: Timings, dataDirectory: string): ProcessMetrics {
  const resident = metrics.gauge('resident_memory_bytes');
  const heap = metrics.gauge('heap_bytes');
  const processor = metrics.counter('cpu_seconds_total');
  metrics.gauge('node_start_time_seconds').set(clock.wallMs() / 1000 - process.uptime());
  watchGarbage(metrics);
  let processorSeconds = 0;
  const isSaturated = watchSaturation(LASTING_SATURATION_MS);
  return {
    // Each period asks, so that the windows end on time however seldom the status is read.
    loop: watchLoop(metrics, clock, timings.loopWatchMs, isSaturated),
    isSaturated,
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

function watchLoop(metrics: Metrics, clock: Clock, periodMs: number, onPeriod: () => void): LoopWatch {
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
    onPeriod();
  });
}

function watchDisk(metrics: Metrics, clock: Clock, periodMs: number, directory: string): DiskSpace {
  const meters = SUBDIRECTORIES.map((part) => new SpaceMeter(path.join(directory, part)));
  const space: DiskSpace = {};
  const look = async (): Promise<void> => {
    const spaces = await Promise.all(meters.map((meter) => meter.measure()));
    const [fullest] = spaces.filter((each) => each !== undefined).sort((a, b) => a.freeBytes - b.freeBytes);
    // A file system that reports no size gets no metric: a zero would raise alerts.
    if (fullest !== undefined) {
      space.diskFreeBytes = fullest.freeBytes;
      space.diskTotalBytes = fullest.totalBytes;
      metrics.gauge('disk_free_bytes').set(fullest.freeBytes);
    }
    clock.setTimer(periodMs, () => void look());
  };
  void look();
  return space;
}
