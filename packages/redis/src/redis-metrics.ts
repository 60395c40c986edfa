/** The gateway's metrics. The handles are kept, because looking one up by its labels is too slow for each command. */
import type { Counter, Gauge, Metrics } from '@kvorum/common';
import { Totals } from './totals.ts';

const ERROR_CODE = /^-(TRYAGAIN|UNKNOWN|NOAUTH|NOPERM|WRONGPASS|OOM) /;

export class RedisMetrics {
  readonly totals = new Totals(performance.now());
  /** The connections whose blocking command has not ended. */
  blockedClients = 0;
  readonly connections: Gauge;
  readonly stopped: Counter;
  readonly commits: Readonly<Record<'committed' | 'conflict', Counter>>;
  readonly #metrics: Metrics;
  readonly #commands = new Map<string, Counter>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
    this.connections = metrics.gauge('redis_connections');
    this.stopped = metrics.counter('redis_scripts_stopped_total');
    const commits = (outcome: 'committed' | 'conflict'): Counter => metrics.counter('redis_commits_total', { outcome });
    this.commits = { committed: commits('committed'), conflict: commits('conflict') };
  }

  /** `command` is one of a fixed set of names. */
  onCommand(command: string): void {
    let counter = this.#commands.get(command);
    if (counter === undefined) {
      counter = this.#metrics.counter('redis_commands_total', { command });
      this.#commands.set(command, counter);
    }
    counter.add(1);
    this.totals.commands += 1;
  }

  async countAsBlocked<Result>(command: Promise<Result>): Promise<Result> {
    this.blockedClients += 1;
    try {
      return await command;
    } finally {
      this.blockedClients -= 1;
    }
  }

  onError(encoded: string): void {
    this.#metrics.counter('redis_errors_total', { code: ERROR_CODE.exec(encoded)?.[1] ?? 'other' }).add(1);
    this.totals.errors += 1;
  }

  onEvicted(reason: 'protocol' | 'stalled' | 'memory' | 'missed'): void {
    this.#metrics.counter('redis_connections_closed_total', { reason }).add(1);
    if (reason === 'memory') this.totals.evictedConnections += 1;
  }
}
