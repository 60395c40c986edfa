/**
 * What the connections of a gateway share.
 *
 * State: the callers' clients, the threads, the caches, and the bytes that each connection holds. Invariants: two callers never share an
 * executor, and so no batch; the connections together hold at most `redisBufferedBytesMax`.
 */
import type { Worker } from 'node:worker_threads';
import type { Client } from '@kvorum/client';
import type { Caller } from '@kvorum/client/internal';
import { ClientPool } from '@kvorum/client/internal';
import type { Limits, Metrics, Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Shares } from '@kvorum/common/internal';
import { LRUCache } from 'lru-cache';
import { createServerClock } from './data/server-clock.ts';
import { Executor } from './execution/executor.ts';
import { ReadBudget } from './execution/read-budget.ts';
import { Runners } from './execution/runners.ts';
import { Store } from './execution/store.ts';
import { RedisMetrics } from './redis-metrics.ts';
import { ScriptCache } from './session/script-cache.ts';

/** @internal */
export interface RedisGatewayOptions {
  readonly settings: Settings;
  readonly metrics: Metrics;
  /** Kvorum's version. */
  readonly release: string;
  /** Starts a thread that runs this CommonJS text. */
  readonly startThread: (program: string) => Worker;
  /** A command threw an unexpected error. */
  readonly onError: (error: unknown) => void;
}

export interface Login {
  readonly callerId: string;
  readonly executor: Executor;
  release(): void;
}

export interface Holder {
  /** Undefined before the first login. */
  readonly account: ClientAccount | undefined;
  evict(reason: 'memory'): void;
  checkLogin(): void;
  drain(): Promise<void>;
  dropWaiting(): void;
  destroy(): void;
}

/** The cursors' share of `redisCacheBytes`. The scripts have the rest. */
const CURSOR_SHARE = 1 / 5;
const CURSOR_BYTES = 256;
const LOGIN_CHECK_MS = 1000;

export class Shared {
  readonly metrics: RedisMetrics;
  readonly release: string;
  readonly onError: (error: unknown) => void;
  readonly limits: Limits;
  readonly scripts: ScriptCache;
  /** The last key of each page of a SCAN, by caller and cursor. */
  readonly cursors: LRUCache<string, string>;
  /** With the bytes that each holds. */
  readonly connections = new Map<Holder, number>();
  readonly #pool: ClientPool;
  readonly #runners: Runners;
  readonly #executors = new WeakMap<Client, Executor>();
  readonly #budget: ReadBudget;
  readonly #clock = createServerClock();
  readonly #loginChecks = setInterval(() => {
    for (const holder of this.connections.keys()) holder.checkLogin();
  }, LOGIN_CHECK_MS).unref();
  #bufferedBytes = 0;

  constructor({ settings, metrics, release, startThread, onError }: RedisGatewayOptions, threadProgram: string) {
    this.metrics = new RedisMetrics(metrics);
    this.release = release;
    this.limits = settings.limits;
    const { redisCacheBytes, redisResultBytesMax } = settings.limits;
    const maxSize = Math.ceil(redisCacheBytes * CURSOR_SHARE);
    this.cursors = new LRUCache({ maxSize, sizeCalculation: (key) => CURSOR_BYTES + key.length });
    this.scripts = new ScriptCache(redisCacheBytes - maxSize);
    this.#budget = new ReadBudget(redisResultBytesMax);
    this.onError = onError;
    this.#pool = new ClientPool(settings.limits.httpClientsMax, settings.timings.httpIdleMs);
    this.#runners = new Runners(() => startThread(threadProgram), redisResultBytesMax);
  }

  /** Throws `busy` if too many callers are connected. */
  logIn(caller: Caller): Login {
    const pooled = this.#pool.acquire(caller);
    const { client } = pooled;
    const executor =
      this.#executors.get(client) ??
      new Executor({
        store: new Store(client, this.#budget),
        runners: this.#runners,
        metrics: this.metrics,
        clock: this.#clock,
        onError: this.onError,
      });
    this.#executors.set(client, executor);
    return { callerId: caller.id, executor, release: () => this.#pool.release(pooled) };
  }

  /** The connection must be `remove`d when it closes. This may evict the largest connection of the largest holder. */
  hold(holder: Holder, bytes: number): void {
    this.#bufferedBytes += bytes - (this.connections.get(holder) ?? 0);
    this.metrics.connections.set(this.connections.set(holder, bytes).size);
    while (this.#bufferedBytes > this.limits.redisBufferedBytesMax) {
      const shares = Shares.of(this.connections, ([{ account }, held]) => [account?.holder ?? [''], held]);
      const [largest] = [...shares.largest()].reduce((most, each) => (each[1] > most[1] ? each : most));
      largest.account?.onRefused('bytes');
      largest.evict('memory');
    }
  }

  remove(holder: Holder): void {
    this.#bufferedBytes -= this.connections.get(holder) ?? 0;
    this.connections.delete(holder);
    this.metrics.connections.set(this.connections.size);
  }

  async close(): Promise<void> {
    clearInterval(this.#loginChecks);
    await Promise.all([this.#pool.close(), this.#runners.close()]);
  }
}
