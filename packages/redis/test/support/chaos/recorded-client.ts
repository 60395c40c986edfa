/** A Redis client that stays with one node's gateway, sends one request at a time, and records what it is told. */
import { isDeepStrictEqual } from 'node:util';
import type { Redis } from 'ioredis';
import type { SerialCall } from '../../../../../simulations/src/checkers/serial-order.ts';
import type { SimulatedGateways } from '../simulated-gateways.ts';
import type { Operation } from './operations.ts';
import { single, watchedMulti } from './operations.ts';
import type { Command } from './operations.ts';

export interface History {
  readonly calls: SerialCall[];
  /** The expiry of each TTL, as a call that lasts from its earliest to its latest time under a lasting leader. */
  readonly expiries: SerialCall[];
  /** The replies that no client may get. */
  readonly complaints: string[];
}

/** Log time is counted in whole milliseconds. */
const ROUNDING_MS = 2;
/** How long a read may still show an overdue key: rule 4 of the server's ticker.ts. */
const GRACE_MS = 50;

export class RecordedClient {
  readonly #cluster: SimulatedGateways;
  readonly #process: number;
  readonly #name: string;
  readonly #history: History;
  #redis: Redis | undefined;
  #values = 0;

  constructor(cluster: SimulatedGateways, process: number, name: string, history: History) {
    this.#cluster = cluster;
    this.#process = process;
    this.#name = name;
    this.#history = history;
  }

  /** A value that no other call writes. */
  newValue(): string {
    this.#values += 1;
    return `${this.#name}.${this.#values}`;
  }

  /** Connects unless the client is connected. Returns false if the gateway is down. */
  async connect(): Promise<boolean> {
    if (this.#redis?.status === 'ready') return true;
    // Without the offline queue, a request that finds the connection closed fails instead of waiting for ever.
    const redis = this.#cluster.redisAt(this.#process, { enableReadyCheck: false, enableOfflineQueue: false });
    this.#redis = redis.on('error', () => undefined);
    return new Promise((resolve) => redis.once('ready', () => resolve(true)).once('end', () => resolve(false)));
  }

  close(): void {
    this.#redis?.disconnect();
  }

  /** Resolves with the reply, or with undefined if the request has failed. */
  call(operation: Operation): Promise<unknown> {
    return this.#record(operation, () => true);
  }

  async setWithTtl(key: string, ttlMs: number): Promise<void> {
    const { world } = this.#cluster;
    const value = this.newValue();
    const invokedMs = world.nowMs;
    const reply = await this.call(single(['set', key, value, 'px', `${ttlMs}`]));
    this.#history.expiries.push({
      name: `${key}=${value} expires`,
      invokedMs: invokedMs + ttlMs - ROUNDING_MS,
      returnedMs: reply === undefined ? Infinity : world.nowMs + ttlMs + GRACE_MS + ROUNDING_MS,
      apply: (state) => state.get(key) !== value || state.delete(key),
    });
  }

  /** Watches and reads the key, and then runs the commands in a MULTI. */
  async watchAndRun(key: string, commands: readonly Command[]): Promise<void> {
    if ((await this.#send((redis) => redis.watch(key))) instanceof Error) return this.close();
    const seen = await this.call(single(['get', key]));
    if (seen === undefined) return this.close();
    // Writing the same value again also breaks a WATCH, so the model cannot tell when an EXEC must succeed.
    await this.#record(watchedMulti(key, seen, commands), (reply) => reply !== null);
  }

  async #record(operation: Operation, hasRun: (reply: unknown) => boolean): Promise<unknown> {
    const { world } = this.#cluster;
    const { calls } = this.#history;
    const name = `${this.#name} ${operation.name}`;
    const invokedMs = world.nowMs;
    const reply = await this.#send((redis) => operation.send(redis));
    if (!(reply instanceof Error)) {
      const apply: SerialCall['apply'] = (state) => isDeepStrictEqual(operation.run(state), reply);
      if (hasRun(reply))
        calls.push({ name: `${name}: ${JSON.stringify(reply)}`, invokedMs, returnedMs: world.nowMs, apply });
      return reply;
    }
    if (/^(?:UNKNOWN |Connection is closed)/.test(reply.message)) {
      const apply: SerialCall['apply'] = (state) => {
        operation.run(state);
        return true;
      };
      calls.push({ name: `${name}: unknown`, invokedMs, returnedMs: Infinity, apply });
    }
    return undefined;
  }

  async #send(send: (redis: Redis) => Promise<unknown>): Promise<unknown> {
    try {
      return await send(this.#redis as Redis);
    } catch (error) {
      const { message } = error as Error;
      const isOutage = /^(?:UNKNOWN |TRYAGAIN |Connection is closed|Stream isn't writeable)/.test(message);
      if (!isOutage) this.#history.complaints.push(`${this.#name} got the error ${message}`);
      return error;
    }
  }
}
