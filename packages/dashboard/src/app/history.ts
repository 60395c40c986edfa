/**
 * Rates and percentiles, derived from the cumulative counts of successive views. Pure.
 *
 * Invariant: counts are compared only within one run of one node, so a restart or a silent node never makes a rate
 * negative or spike.
 */
import type { ClusterView, LatencyCounts, Vitals } from '../view/cluster-view.ts';
import { latencyBoundMs } from '../view/cluster-view.ts';

const SAMPLE_INTERVAL_MS = 900;
const SAMPLES_MAX = 300;
/** A longer time between views, as in a hidden tab, is drawn as a gap. */
const INTERVAL_MS_MAX = 5000;
/** The number of readings over which fsync latency is taken. */
const READINGS_MAX = 10;

/** `null` stands for no data. */
export interface Sample {
  readonly atMs: number;
  readonly readsPerSecond: number | null;
  readonly writesPerSecond: number | null;
  readonly failuresPerSecond: number | null;
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
}

/** By node. `atMs` is the time of the node's answer. */
type Reading = ReadonlyMap<number, Vitals & { readonly atMs: number }>;

/** Both lists are oldest first. */
export interface History {
  readonly samples: readonly Sample[];
  readonly readings: readonly Reading[];
}

export const NO_HISTORY: History = { samples: [], readings: [] };

const NO_DATA = { readsPerSecond: null, writesPerSecond: null, failuresPerSecond: null, medianMs: null, p99Ms: null };

export function record(history: History, view: ClusterView): History {
  const atMs = view.takenAtMs;
  const sinceMs = atMs - (history.samples.at(-1)?.atMs ?? -Infinity);
  // The clock has been set back, or another node has taken over.
  if (sinceMs < -INTERVAL_MS_MAX) return record(NO_HISTORY, view);
  if (sinceMs < SAMPLE_INTERVAL_MS) return history;

  const reading: Reading = new Map(
    view.nodes.flatMap(({ id, report }) =>
      report?.vitals ? [[id, { ...report.vitals, atMs: atMs - report.ageMs }]] : [],
    ),
  );
  const previous = sinceMs > INTERVAL_MS_MAX ? undefined : history.readings.at(-1);
  return {
    samples: [...history.samples, { atMs, ...(previous ? between(previous, reading) : NO_DATA) }].slice(-SAMPLES_MAX),
    readings: [...history.readings, reading].slice(-READINGS_MAX),
  };
}

/** The p99 of the node's recent fsyncs, or of all of them if none is recent. */
export function fsyncP99Ms({ readings }: History, node: number, { startedAtMs, fsyncs }: Vitals): number | null {
  const earliest = readings.map((reading) => reading.get(node)).find((each) => each?.startedAtMs === startedAtMs);
  return percentileMs(subtract(fsyncs, earliest?.fsyncs ?? []), 0.99) ?? percentileMs(fsyncs, 0.99);
}

function between(previous: Reading, current: Reading): Omit<Sample, 'atMs'> {
  const deltas = [...current].flatMap(([node, now]) => {
    const before = previous.get(node);
    if (before?.startedAtMs !== now.startedAtMs || now.atMs <= before.atMs) return [];
    const seconds = (now.atMs - before.atMs) / 1000;
    const failures = now.failures - before.failures;
    return [
      { seconds, failures, reads: subtract(now.reads, before.reads), writes: subtract(now.writes, before.writes) },
    ];
  });
  if (deltas.length === 0) return NO_DATA;
  const latencies = deltas.flatMap(({ reads, writes }) => [reads, writes]).reduce(add);
  return {
    readsPerSecond: sum(deltas.map(({ reads, seconds }) => sum(reads) / seconds)),
    writesPerSecond: sum(deltas.map(({ writes, seconds }) => sum(writes) / seconds)),
    failuresPerSecond: sum(deltas.map(({ failures, seconds }) => failures / seconds)),
    medianMs: percentileMs(latencies, 0.5),
    p99Ms: percentileMs(latencies, 0.99),
  };
}

/** Interpolates within a bucket, as Prometheus's histogram_quantile does. */
function percentileMs(counts: LatencyCounts, share: number): number | null {
  let rank = share * sum(counts);
  for (const [bucket, count] of counts.entries()) {
    if (count > 0 && rank <= count) {
      const lowerMs = bucket === 0 ? 0 : latencyBoundMs(bucket - 1);
      return lowerMs + ((latencyBoundMs(bucket) - lowerMs) * rank) / count;
    }
    rank -= count;
  }
  return null;
}

function subtract(now: LatencyCounts, before: LatencyCounts): LatencyCounts {
  return now.map((count, bucket) => count - (before[bucket] ?? 0));
}

function add(a: LatencyCounts, b: LatencyCounts): LatencyCounts {
  return Array.from({ length: Math.max(a.length, b.length) }, (_, bucket) => (a[bucket] ?? 0) + (b[bucket] ?? 0));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
