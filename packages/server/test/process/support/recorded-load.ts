/**
 * Clients that read and write a few keys, and the history of all they did.
 */
import type { Client } from '@kvorum/client';
import type { Call } from '@kvorum/linearizability';
import { pause, until } from './deadline.ts';
import type { TestClient } from './test-client.ts';

const OPERATION_MS_MAX = 5000;

export type LoadClient = Pick<TestClient, 'get' | 'put'>;

/** Adapts a client of the library, which keeps its own timeout. */
export function loadClient(client: Client): LoadClient {
  return {
    put: async (key, value) => (await client.put(key, value)).version,
    get: async (key) => {
      const found = await client.get(key);
      return found && { value: found.text, version: found.version };
    },
  };
}

export class RecordedLoad {
  readonly calls: Call[] = [];
  readonly #workers: Promise<void>[];
  readonly #pauseMs: number;
  readonly #keys: number;
  /** How long an operation took at most, answered or not. */
  longestMs = 0;
  unanswered = 0;
  #stopping = false;
  #order = 0;
  #lastClient = 0;
  #answered = 0;

  /** `pauseMs`: how long a client thinks after each operation. */
  constructor(clients: readonly LoadClient[], { pauseMs = 0, keys = 5 } = {}) {
    this.#pauseMs = pauseMs;
    this.#keys = keys;
    this.#workers = clients.map((client, worker) => this.#work(client, worker));
  }

  /** Waits until so many more operations were answered. */
  async progress(operations: number, timeoutMs = 15_000): Promise<void> {
    const target = this.#answered + operations;
    await until(`${operations} more answers`, timeoutMs, () => this.#answered >= target);
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#workers);
  }

  async #work(client: LoadClient, worker: number): Promise<void> {
    let id = this.#newClient();
    for (let n = 0; !this.#stopping; n += 1) {
      const key = `key-${(worker + n) % this.#keys}`;
      const startMs = performance.now();
      const invoked = this.#tick();
      const call = (returned: number) => ({
        client: id,
        key,
        invokedAt: invoked,
        returnedAt: returned,
        order: [invoked, this.#order] as const,
      });
      try {
        if (n % 2 === 0) {
          const value = `${worker}-${n}`;
          const version = await client.put(key, value, OPERATION_MS_MAX).catch(() => undefined);
          const returned = version === undefined ? Infinity : this.#tick();
          const result = version === undefined ? 'unknown' : { version };
          this.calls.push({ ...call(returned), kind: 'put', value, result });
          if (version === undefined) id = this.#newClient();
          this.#onEnd(startMs, version !== undefined);
        } else {
          const found = await client.get(key, OPERATION_MS_MAX);
          const result = { value: found?.value, version: found?.version };
          this.calls.push({ ...call(this.#tick()), kind: 'get', result });
          this.#onEnd(startMs, true);
        }
      } catch {
        // A read without an answer has no place in the history.
        this.#onEnd(startMs, false);
      }
      if (this.#pauseMs > 0) await pause(this.#pauseMs);
    }
  }

  #onEnd(startMs: number, isAnswered: boolean): void {
    if (isAnswered) this.#answered += 1;
    else this.unanswered += 1;
    this.longestMs = Math.max(this.longestMs, performance.now() - startMs);
  }

  #newClient(): number {
    this.#lastClient += 1;
    return this.#lastClient;
  }

  /** Events in the order in which this process saw them: that is all that real time means here. */
  #tick(): number {
    this.#order += 1;
    return this.#order;
  }
}
