/**
 * The counters and `events` of a node's status, from which the dashboard draws its charts and its timeline.
 *
 * State: the latest elections that this node won, and the latest moves that it saw complete. The counters are read from
 * the metrics on demand, so they add nothing to the request path.
 */
import type { Clock, GroupId, Layout, MetricsRegistry, RequestOperation } from '@kvorum/common';
import type { StatusEvent } from '@kvorum/common/internal';
import { requestOperationOf, requestOperations } from '@kvorum/common';
import { queryTypes } from '@kvorum/common/internal';
import type { ProcessMetrics } from '../adapters/process/process-metrics.ts';
import type { NodeObserver, RedisStatus } from '../core/node/node-options.ts';

const EVENTS_MAX = 32;

const READS = [...new Set(queryTypes.map(requestOperationOf))];
/** The operations that a client sends without a call from its application. */
const OVERHEAD: readonly RequestOperation[] = ['open-session', 'revision'];
const WRITES = requestOperations.filter((operation) => !READS.includes(operation) && !OVERHEAD.includes(operation));

export class NodeActivity implements NodeObserver {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly #metrics: MetricsRegistry;
  readonly #process: Pick<ProcessMetrics, 'disk' | 'isSaturated'>;
  readonly #memoryBudgetBytes: number;
  readonly #redisStatus: () => RedisStatus;
  readonly #startedAtMs: number;
  readonly #events: { readonly atMs: number; readonly fields: StatusEvent }[] = [];
  #elections = 0;

  constructor(
    clock: Pick<Clock, 'wallMs' | 'monotonicMs'>,
    metrics: MetricsRegistry,
    processMetrics: Pick<ProcessMetrics, 'disk' | 'isSaturated'>,
    memoryBudgetBytes: number,
    redisStatus: () => RedisStatus = () => ({}),
  ) {
    this.#redisStatus = redisStatus;
    this.#clock = clock;
    this.#metrics = metrics;
    this.#process = processMetrics;
    this.#memoryBudgetBytes = memoryBudgetBytes;
    this.#startedAtMs = Math.round(clock.wallMs());
  }

  onElected(group: GroupId, ballot: number, reason: string): void {
    this.#elections += 1;
    // A ballot does not identify an election, because each configuration has its own ballots.
    this.#record({ type: 'election', id: `${this.#startedAtMs}-${this.#elections}`, group, ballot, reason });
  }

  onLayout(former: Layout, layout: Layout): void {
    for (const { id: group, members: to, configuration = 0 } of layout.groups) {
      const from = former.groups[group]?.members ?? to;
      if (from.length === to.length && from.every((node) => to.includes(node))) continue;
      // Every node gives a move the same id.
      this.#record({ type: 'move', id: `${group}-${configuration}`, group, from, to });
    }
  }

  status(): ReturnType<NodeObserver['status']> {
    const nowMs = this.#clock.monotonicMs();
    const requests = (operations: readonly RequestOperation[]): number[] =>
      bucketCounts(operations.map((operation) => this.#servedBuckets(operation)));
    const attempts = (outcome: string): number => this.#metrics.value('transaction_attempts_total', { outcome }) ?? 0;
    return {
      ...this.#redisStatus(),
      ...(this.#process.isSaturated() && { saturated: true }),
      transactionAttempts: {
        decided: attempts('decided'),
        conflict: attempts('conflict'),
        aborted: attempts('aborted'),
        unknown: attempts('unknown'),
      },
      vitals: {
        startedAtMs: this.#startedAtMs,
        ...this.#process.disk,
        residentBytes: process.memoryUsage.rss(),
        memoryBudgetBytes: this.#memoryBudgetBytes,
        failures: this.#failureCount(),
        reads: requests(READS),
        writes: requests(WRITES),
        fsyncs: bucketCounts([this.#metrics.buckets('log_sync_duration_seconds')]),
      },
      // Ages, unlike times, need no agreement between clocks.
      events: this.#events.map(({ atMs, fields }) => ({ ...fields, ageMs: Math.round(nowMs - atMs) })),
    };
  }

  #failureCount(): number {
    let count = 0;
    // The buckets are cumulative, so the last one holds the total.
    for (const operation of requestOperations) count += this.#failedBuckets(operation).at(-1) ?? 0;
    return count;
  }

  #servedBuckets(operation: RequestOperation): number[] {
    const all = this.#metrics.buckets('request_duration_seconds', { operation });
    const failed = this.#failedBuckets(operation);
    return all.map((count, bucket) => count - (failed[bucket] ?? 0));
  }

  #failedBuckets(operation: RequestOperation): readonly number[] {
    return this.#metrics.buckets('failed_request_duration_seconds', { operation });
  }

  #record(fields: StatusEvent): void {
    this.#events.push({ atMs: this.#clock.monotonicMs(), fields });
    if (this.#events.length > EVENTS_MAX) this.#events.shift();
  }
}

/** Adds up histograms with cumulative buckets. Returns the count within each bucket, without trailing zeros. */
function bucketCounts(histograms: readonly (readonly number[])[]): number[] {
  const counts: number[] = [];
  for (const cumulative of histograms) {
    for (const [bucket, count] of cumulative.entries()) {
      const countInBucket = count - (cumulative[bucket - 1] ?? 0);
      counts[bucket] = (counts[bucket] ?? 0) + countInBucket;
    }
  }
  const lastUsedBucket = counts.findLastIndex((count) => count > 0);
  return counts.slice(0, lastUsedBucket + 1);
}
