/**
 * The load of the elasticity tests: a recorded history, counters that reveal a lost or repeated write, and bulk data that makes a copy last.
 *
 * Invariant: each client increments a counter per key that no other client touches, so it knows the exact result of every increment.
 */
import type { Client } from '@kvorum/client';
import { checkHistory } from '@kvorum/linearizability';
import { expect } from 'vitest';
import type { Bench } from './bench.ts';
import { pause, until } from './deadline.ts';
import { WAIT_MS_MAX } from './elastic-cluster.ts';
import { print } from './print.ts';
import { loadClient, RecordedLoad } from './recorded-load.ts';

/** Enough keys to reach every partition. */
const KEYS = 16;
const THINK_MS = 10;
const BULK_VALUE_BYTES = 64 * 1024;
const BULK_PUTS_IN_FLIGHT = 16;
/** Every partition outgrows its retained log, so a newcomer needs a snapshot. The rate limit makes that last about half a second. */
export const SNAPSHOT_BULK_MIB = 9;

export class CheckedLoad {
  readonly #history: RecordedLoad;
  readonly #workers: Promise<void>[];
  /** The acknowledged increments, by key. */
  readonly #counts = new Map<string, number>();
  readonly #problems: string[] = [];
  #stopping = false;

  constructor(bench: Bench, clients: readonly Client[]) {
    this.#history = new RecordedLoad([...clients, ...clients].map(loadClient), { keys: KEYS, pauseMs: THINK_MS });
    this.#workers = clients.map((client, index) => this.#count(client, `counter-${index}`));
    bench.atEnd(() => this.#stop());
  }

  /** Waits until every client has incremented each of its counters again. */
  async progress(): Promise<void> {
    const before = new Map(this.#counts);
    await until('increment of every counter', WAIT_MS_MAX, () => {
      return this.#problems.length > 0 || [...before].every(([key, count]) => this.#counts.get(key) !== count);
    });
    expect(this.#problems).toEqual([]);
  }

  /** Stops the load, and checks that no operation failed, the history is linearizable and the counters are exact. */
  async check(reader: Client): Promise<void> {
    await this.#stop();
    const { calls, unanswered, longestMs } = this.#history;
    print(`${calls.length} recorded operations, ${unanswered} failed, the longest took ${Math.round(longestMs)} ms`);
    expect(this.#problems).toEqual([]);
    expect(unanswered).toBe(0);
    expect(checkHistory(calls).verdict).toBe('linearizable');
    const found = await reader.getMany([...this.#counts.keys()]);
    expect(found.map((entry) => Number(entry?.text))).toEqual([...this.#counts.values()]);
  }

  async #stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all([this.#history.stop(), ...this.#workers]);
  }

  /** Ends at the first failed or wrong increment. */
  async #count(client: Client, prefix: string): Promise<void> {
    const keys = Array.from({ length: KEYS }, (_, index) => `${prefix}-${index}`);
    for (const key of keys) this.#counts.set(key, 0);
    try {
      for (let count = 1; !this.#stopping; count += 1) {
        const increment = async (key: string) => {
          expect((await client.add(key, 1)).value, key).toBe(BigInt(count));
          this.#counts.set(key, count);
        };
        await Promise.all(keys.map(increment));
        await pause(THINK_MS);
      }
    } catch (error) {
      this.#problems.push(`${prefix}: ${String(error)}`);
    }
  }
}

/** Writes this much data twice, so that the logs grow faster than the state. Returns a check that a client reads all of it back. */
export async function writeBulk(writer: Client, mib: number): Promise<(reader: Client) => Promise<void>> {
  const keys = Array.from({ length: (mib * 2 ** 20) / BULK_VALUE_BYTES }, (_, index) => `bulk-${index}`);
  const valueOf = (key: string) => key.padEnd(BULK_VALUE_BYTES, '.');
  const writeAll = async () => {
    const versions: number[] = [];
    while (versions.length < keys.length) {
      const batch = keys.slice(versions.length, versions.length + BULK_PUTS_IN_FLIGHT);
      const results = await Promise.all(batch.map((key) => writer.put(key, valueOf(key))));
      versions.push(...results.map(({ version }) => version));
    }
    return versions;
  };
  await writeAll();
  const versions = await writeAll();
  return async (reader) => {
    const found = await reader.getMany(keys);
    expect(keys.filter((key, index) => found[index]?.text !== valueOf(key))).toEqual([]);
    expect(found.map((entry) => entry?.version)).toEqual(versions);
  };
}
