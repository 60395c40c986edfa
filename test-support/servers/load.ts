/**
 * Clients that read and write until they are stopped, and the history of all they did.
 *
 * A worker has one operation in flight. It either alternates puts and gets, which the history records, or increments a
 * counter that no other worker touches, so that a lost or repeated write shows in the sums.
 */
import type { Client } from '@kvorum/client';
import type { Call } from '@kvorum/linearizability';
import { checkHistory } from '@kvorum/linearizability';
import { expect } from 'vitest';
import type { Bench } from './bench.ts';
import { pause, until, WAIT_MS_MAX } from './deadline.ts';
import type { Workload } from './fault-run.ts';
import type { TestClient } from './test-client.ts';
import { keyInGroup } from './test-client.ts';

/** Enough to reach every partition. */
const COUNTERS = 16;
const COUNTER_PAUSE_MS = 40;
const READS_IN_FLIGHT = 200;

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

/** The key of a worker's nth operation. */
type KeyOf = (worker: number, n: number) => string;

/** Every worker goes round the same keys. */
export const sharedKeys =
  (count: number): KeyOf =>
  (worker, n) =>
    `key-${(worker + n) % count}`;

interface LoadOptions {
  readonly keyOf?: KeyOf;
  /** Between two operations of a worker. */
  readonly pauseMs?: number;
  readonly timeoutMs?: number;
}

export class Load {
  readonly calls: Call[] = [];
  /** Why operations got no answer. */
  readonly failures: string[] = [];
  /** The results of the increments, by key. */
  readonly #sums = new Map<string, number[]>();
  readonly #workers: Promise<void>[] = [];
  /** The number of answers, by worker. */
  readonly #answers: number[] = [];
  readonly #timeoutMs: number;
  #stopping = false;
  /** Counts events in the order in which this process saw them, which is all that real time means here. */
  #order = 0;
  #lastClient = 0;

  /** Starts one worker for each client. */
  constructor(bench: Bench, clients: readonly LoadClient[], options: LoadOptions = {}) {
    const { keyOf = sharedKeys(5), pauseMs = 10, timeoutMs = 5000 } = options;
    this.#timeoutMs = timeoutMs;
    for (const [worker, client] of clients.entries()) {
      const caller = this.#caller(client);
      this.#start(pauseMs, (n) =>
        n % 2 === 0 ? caller.put(keyOf(worker, n), `${worker}-${n}`) : caller.get(keyOf(worker, n)),
      );
    }
    bench.atEnd(() => this.stop());
  }

  /** Each worker stays in one partition and writes every key once, so no lost write is hidden by a later one. */
  static async onEveryGroup(bench: Bench, client: TestClient, workers: number, prefix: string): Promise<Load> {
    const layout = await client.layout();
    const keyOf: KeyOf = (worker, n) =>
      keyInGroup(layout, 1 + (worker % (layout.groups.length - 1)), `${prefix}/${worker}/${Math.floor(n / 2)}`);
    return new Load(bench, new Array<LoadClient>(workers).fill(client), { keyOf, pauseMs: 20, timeoutMs: WAIT_MS_MAX });
  }

  /** Each client gets two workers on shared keys, and counters in every partition. */
  static withCounters(bench: Bench, clients: readonly Client[]): Load {
    const load = new Load(bench, [...clients, ...clients].map(loadClient), { keyOf: sharedKeys(COUNTERS) });
    for (const [place, client] of clients.entries()) {
      for (let counter = 0; counter < COUNTERS; counter += 1) load.#count(client, `counter-${place}-${counter}`);
    }
    return load;
  }

  /** A workload in which no operation may fail. */
  asWorkload(reader: LoadClient): Workload {
    return { progress: () => this.progressOfEach(), check: () => this.check(reader) };
  }

  /** Waits for so many more answers in all. */
  async progress(answers: number): Promise<void> {
    const total = (): number => this.#answers.reduce((sum, count) => sum + count, 0);
    const target = total() + answers;
    await until(`${answers} more answers`, WAIT_MS_MAX, () => total() >= target);
  }

  /** Waits for so many more answers to each worker. Three include a put that began after this call. */
  async progressOfEach(answers = 3): Promise<void> {
    const targets = this.#answers.map((count) => count + answers);
    await until(`${answers} more answers to each worker`, WAIT_MS_MAX, () =>
      targets.every((target, worker) => (this.#answers[worker] ?? 0) >= target),
    );
  }

  /** Lets the operations in flight end. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#workers);
  }

  /** Stops the load and reads every key back. No operation may have failed, and no write may be lost or repeated. */
  async check(reader: LoadClient): Promise<void> {
    await this.stop();
    expect(this.failures).toEqual([]);
    const keys = new Set(this.calls.map(({ key }) => key)).values();
    const readBack = async (): Promise<void> => {
      const caller = this.#caller(reader);
      for (const key of keys) await caller.get(key);
    };
    await Promise.all(Array.from({ length: READS_IN_FLIGHT }, readBack));
    this.expectLinearizable();
    for (const [key, sums] of this.#sums) {
      expect(sums, key).toEqual(sums.map((_, index) => index + 1));
      expect((await reader.get(key))?.value, key).toBe(`${sums.length}`);
    }
  }

  /** The load must be stopped. `story` heads the message of a failure. */
  expectLinearizable(story = ''): void {
    const { verdict, findings } = checkHistory(this.calls);
    expect(verdict, [story, ...findings.map(({ explanation }) => explanation)].join('\n')).toBe('linearizable');
  }

  #start(pauseMs: number, operation: (n: number) => Promise<unknown>): void {
    const worker = this.#answers.push(0) - 1;
    const work = async (): Promise<void> => {
      for (let n = 0, answers = 0; !this.#stopping; n += 1) {
        try {
          await operation(n);
          this.#answers[worker] = ++answers;
        } catch (error) {
          this.failures.push(String(error));
        }
        await pause(pauseMs);
      }
    };
    this.#workers.push(work());
  }

  #count(client: Client, key: string): void {
    const sums: number[] = [];
    this.#sums.set(key, sums);
    this.#start(COUNTER_PAUSE_MS, async () => sums.push(Number((await client.add(key, 1)).value)));
  }

  /** One sequential client of the history. A get without an answer is not recorded. */
  #caller(client: LoadClient) {
    let id = ++this.#lastClient;
    const invoke = (key: string) => {
      const invokedAt = ++this.#order;
      return (returnedAt = ++this.#order) => ({
        client: id,
        key,
        invokedAt,
        returnedAt,
        order: [invokedAt, this.#order] as const,
      });
    };
    return {
      get: async (key: string): Promise<void> => {
        const end = invoke(key);
        const found = await client.get(key, this.#timeoutMs);
        this.calls.push({ ...end(), kind: 'get', result: { value: found?.value, version: found?.version } });
      },
      put: async (key: string, value: string): Promise<void> => {
        const end = invoke(key);
        try {
          const version = await client.put(key, value, this.#timeoutMs);
          this.calls.push({ ...end(), kind: 'put', value, result: { version } });
        } catch (error) {
          this.calls.push({ ...end(Infinity), kind: 'put', value, result: 'unknown' });
          // The put stays in flight, so a new client takes over.
          id = ++this.#lastClient;
          throw error;
        }
      },
    };
  }
}
