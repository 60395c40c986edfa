/**
 * A small load that makes failovers visible: puts and gets at a fixed rate, for a limited time.
 *
 * State: the requests in flight, and counters. Invariants: the load touches only keys under its own random prefix, and
 * deletes them when it stops; every key has a TTL, which removes it if that deletion fails or the process dies.
 */
import { randomBytes } from 'node:crypto';
import type { Client } from '@kvorum/client';
import type { LoadState } from './protocol.ts';

export const LOAD_PREFIX = 'kvorum-load/';
const KEYS = 48;
const TICK_MS = 50;
/** Each is a put and a get: 200 requests/s. */
const KEYS_PER_TICK = 5;
const IN_FLIGHT_MAX = 400;
const DURATION_MS = 10 * 60_000;
const TIMEOUT_MS = 3000;
const TTL_MS = 10_000;

export type LoadClient = Pick<Client, 'put' | 'get' | 'deletePrefix'>;

export class DemoLoad {
  readonly #client: LoadClient;
  readonly #prefix = `${LOAD_PREFIX}${randomBytes(3).toString('hex')}/`;
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS);
  readonly #deadline = setTimeout(() => void this.stop(), DURATION_MS);
  #stopped: Promise<void> | undefined;
  #puts = 0;
  #succeeded = 0;
  #failed = 0;

  /** Starts the load. */
  constructor(client: LoadClient) {
    this.#client = client;
  }

  get state(): LoadState {
    return { running: this.#stopped === undefined, succeeded: this.#succeeded, failed: this.#failed };
  }

  /** Resolves when the keys are deleted, or left to their TTL. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#cleanUp());
  }

  #tick(): void {
    for (let count = 0; count < KEYS_PER_TICK && this.#inFlight.size < IN_FLIGHT_MAX; count += 1) {
      const key = `${this.#prefix}${this.#puts % KEYS}`;
      this.#puts += 1;
      this.#track(this.#client.put(key, String(this.#puts), { ttlMs: TTL_MS, timeoutMs: TIMEOUT_MS }));
      this.#track(this.#client.get(key, { timeoutMs: TIMEOUT_MS }));
    }
  }

  #track(request: Promise<unknown>): void {
    const counted: Promise<unknown> = request
      .then(
        () => (this.#succeeded += 1),
        () => (this.#failed += 1),
      )
      .finally(() => this.#inFlight.delete(counted));
    this.#inFlight.add(counted);
  }

  async #cleanUp(): Promise<void> {
    clearInterval(this.#ticker);
    clearTimeout(this.#deadline);
    await Promise.all(this.#inFlight);
    await this.#client.deletePrefix(this.#prefix, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => undefined);
  }
}
