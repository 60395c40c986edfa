/**
 * What the connections of a gateway share.
 *
 * State: the callers' clients, the threads, the services, and the bytes that each connection holds. Invariants: two
 * callers never share an executor, and so no batch; the connections together hold at most `redisBufferedBytesMax`.
 */
import type { Worker } from 'node:worker_threads';
import type { Client } from '@kvorum/client';
import type { Caller } from '@kvorum/client/internal';
import { backgroundClock, ClientPool, Gate, transactionPartsOf } from '@kvorum/client/internal';
import type { Limits, Metrics, Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { BufferPool, unlistedAccount } from '@kvorum/common/internal';
import { createServerClock } from './data/server-clock.ts';
import { Executor } from './execution/scheduling/executor.ts';
import { LargeRequests } from './execution/transaction/large-requests.ts';
import type { DirectReads } from './execution/transaction/direct-reads.ts';
import { ReadBudget } from './execution/transaction/read-budget.ts';
import { Runners } from './execution/threads/runners.ts';
import { Residents } from './execution/transaction/residents.ts';
import type { CommandAnswerer } from './execution/transaction/store.ts';
import { Store } from './execution/transaction/store.ts';
import { largeLimits, ordinaryLimits, PLAIN_BYTES_MIN, REQUEST_BYTES_MAX } from './limits.ts';
import { PipelineDepths } from './pipeline-depths.ts';
import { RedisMetrics } from './redis-metrics.ts';
import { ReplyRoom } from './reply-room.ts';
import type { RunningJob } from './services/orphaned-jobs.ts';
import type { GatewayNode } from './services/cluster/own-cluster.ts';
import { Services } from './services/services.ts';

/** @internal */
export interface RedisGatewayOptions {
  readonly node: GatewayNode;
  readonly settings: Settings;
  readonly metrics: Metrics;
  /** Kvorum's version. */
  readonly release: string;
  /** The node's limit on client connections of all protocols. The default is the one in `settings`. */
  readonly connectionsMax?: number;
  /** The absolute path of the node's configuration file. */
  readonly configFile?: string | undefined;
  /** The master name for which the gateway answers as a Sentinel. */
  readonly sentinelName?: string | undefined;
  /** Whether FLUSHALL, and FLUSHDB in database 0, are refused at the moment. Default: never. */
  readonly refusesFlush?: () => boolean;
  /** Starts a thread that runs this CommonJS text. */
  readonly startThread: (program: string) => Worker;
  /** A command threw an unexpected error. */
  readonly onError: (error: unknown) => void;
}

/** @internal */
export interface RedisCaller extends Caller {
  /** The node's direct reads, with the caller's rights. */
  readonly directReads?: DirectReads | undefined;
}

export interface Login {
  readonly callerId: string;
  readonly executor: Executor;
  release(): void;
}

export interface Holder {
  /** The connection's resource usage; undefined before the first login. */
  readonly account: ClientAccount | undefined;
  readonly job: RunningJob | undefined;
  /** The bytes that count against the current `redisBufferedBytesMax`. */
  readonly bufferedBytes: number;
  evict(reason: 'memory'): void;
  checkLogin(): void;
  drain(): Promise<void>;
  dropWaiting(): void;
  destroy(): void;
}

export const TICK_MS = 1000;
/**
 * The fraction of `redisBufferedBytesMax` beyond which writers are slowed. The rest is for the commands that have begun
 * to arrive.
 */
const CROWDED_SHARE = 1 / 4;
/** The fraction of `redisBufferedBytesMax` for requests with a long value. */
const LONG_SHARE = 1 / 2;

export class Shared {
  readonly metrics: RedisMetrics;
  readonly release: string;
  readonly connectionsMax: number;
  readonly configFile: string | undefined;
  readonly refusesFlush: () => boolean;
  readonly onError: (error: unknown) => void;
  readonly limits: Limits;
  /** How long a command waits for the cluster: `redisWaitMs`. */
  readonly waitMs: number;
  readonly services: Services;
  readonly connections = new Set<Holder>();
  /** The slots for reading a large command while the buffers are crowded. */
  readonly inputGate: Gate;
  /** The one slot for reading and running a large request, whose bytes do not count among the buffers. */
  readonly largeInputGate = new Gate(1, 'large commands');
  /** The slots for requests with a long value. If the buffers are too small for one, those use `largeInputGate`. */
  readonly longInputGate: Gate;
  readonly hasLongSlots: boolean;
  readonly large: LargeRequests;
  readonly replyRoom: ReplyRoom;
  readonly depths: PipelineDepths;
  readonly #buffers: BufferPool<Holder>;
  readonly #pool: ClientPool;
  readonly #runners: Runners;
  readonly #executors = new WeakMap<Client, Executor>();
  readonly #budget: ReadBudget;
  readonly #residents: Residents;
  readonly #clock = createServerClock();
  readonly #ticks = setInterval(() => {
    this.metrics.totals.sample(performance.now());
    for (const holder of this.connections) holder.checkLogin();
    if (this.large.isRunning) this.services.cluster.announceLargeRequest();
    if (this.connections.size > 0) this.services.hub.follow();
    else this.services.hub.unfollow();
    void this.services.tick();
    this.services.orphans.tick(performance.now(), this.connections);
  }, TICK_MS).unref();

  constructor(options: RedisGatewayOptions, threadProgram: string, luaProgram: string) {
    const { node, settings, metrics, release, sentinelName, startThread, onError } = options;
    this.metrics = new RedisMetrics(metrics);
    this.release = release;
    this.connectionsMax = options.connectionsMax ?? settings.limits.clientConnectionsMax;
    this.configFile = options.configFile;
    this.refusesFlush = options.refusesFlush ?? (() => false);
    this.limits = settings.limits;
    this.waitMs = settings.timings.redisWaitMs;
    const { redisResultBytesMax } = settings.limits;
    this.services = new Services(node, settings, onError, sentinelName);
    this.#buffers = new BufferPool(backgroundClock, settings, {
      bytesMax: () => this.limits.redisBufferedBytesMax,
      evict: (holder) => holder.evict('memory'),
    });
    this.replyRoom = new ReplyRoom(backgroundClock, settings);
    this.depths = new PipelineDepths(redisResultBytesMax);
    this.#budget = new ReadBudget(redisResultBytesMax, this.replyRoom);
    this.#residents = new Residents(redisResultBytesMax);
    this.inputGate = new Gate(Math.max(1, Math.floor(this.crowdedBytes / REQUEST_BYTES_MAX)), 'large commands');
    const longSlots = Math.floor((LONG_SHARE * this.limits.redisBufferedBytesMax) / PLAIN_BYTES_MIN);
    this.longInputGate = new Gate(longSlots, 'long values');
    this.hasLongSlots = longSlots > 0;
    this.onError = onError;
    this.#pool = new ClientPool(settings.limits.httpClientsMax, settings.timings.httpIdleMs);
    this.#runners = new Runners(() => startThread(threadProgram), ordinaryLimits(redisResultBytesMax), luaProgram);
    this.large = new LargeRequests(() => startThread(threadProgram), largeLimits(redisResultBytesMax));
  }

  get crowdedBytes(): number {
    return this.limits.redisBufferedBytesMax * CROWDED_SHARE;
  }

  get isCrowded(): boolean {
    return this.#buffers.bytes > this.crowdedBytes;
  }

  /** Throws `busy` if too many callers are connected. */
  logIn(caller: RedisCaller, answerCommand: CommandAnswerer): Login {
    const pooled = this.#pool.acquire(caller);
    const { client } = pooled;
    transactionPartsOf(client).awaitOutcomes(this.waitMs);
    const executor =
      this.#executors.get(client) ??
      new Executor({
        store: new Store(
          client,
          caller.sharedAccount?.() ?? unlistedAccount([caller.id]),
          this.#budget,
          this.services,
          answerCommand,
          caller.directReads,
        ),
        runners: this.#runners,
        residents: this.#residents,
        large: this.large,
        metrics: this.metrics,
        clock: this.#clock,
        onError: this.onError,
      });
    this.#executors.set(client, executor);
    return { callerId: caller.id, executor, release: () => this.#pool.release(pooled) };
  }

  /**
   * Records the bytes that a connection holds. The connection must be `remove`d when it closes. This may evict the
   * largest connection of the largest holder.
   */
  hold(holder: Holder): void {
    this.connections.add(holder);
    this.#buffers.hold(holder, holder.bufferedBytes);
    this.metrics.connections.set(this.connections.size);
    if (this.#buffers.bytes <= this.limits.redisBufferedBytesMax) return;
    // The limit falls while memory is short, and the other counts may date from before that.
    for (const other of this.connections) this.#buffers.hold(other, other.bufferedBytes);
    this.#buffers.shrink((all) => all.reduce((most, each) => (each.bufferedBytes > most.bufferedBytes ? each : most)));
  }

  remove(holder: Holder): void {
    this.#buffers.hold(holder, 0);
    this.connections.delete(holder);
    this.depths.remove(holder);
    this.metrics.connections.set(this.connections.size);
  }

  async close(): Promise<void> {
    clearInterval(this.#ticks);
    await Promise.all([this.#pool.close(), this.#runners.close(), this.large.close(), this.services.close()]);
  }
}
