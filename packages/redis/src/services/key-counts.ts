/**
 * Counts the keys of each database in the background, so that INFO never waits.
 *
 * State: the last complete count, and the time of the next.
 */
import { hiddenKinds } from '@kvorum/common/internal';
import { databasePrefix, DATABASES } from '../data/names.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';

const PAUSE_MS_MIN = 5000;
/** The pause between counts for each key, so that counting takes little of the cluster's time. */
const PAUSE_MS_PER_KEY = 0.5;

export class KeyCounts {
  /** The number of keys, by database. Empty until the first count has ended. */
  latest: readonly number[] = [];
  readonly #cluster: OwnCluster;
  /** When the next count starts; Infinity during a count. */
  #dueMs = 0;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.#dueMs || !this.#cluster.hasHiddenKeys) return;
    this.#dueMs = Infinity;
    this.latest = (await this.#count().catch(ignoreOutage)) ?? this.latest;
    const keys = this.latest.reduce((sum, count) => sum + count, 0);
    this.#dueMs = performance.now() + Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_KEY * keys);
  }

  async #count(): Promise<number[]> {
    const counts = Array<number>(DATABASES).fill(0);
    for (let database = 0; database < DATABASES; database = await this.#firstInUse(database + 1))
      counts[database] = await this.#cluster.client.count({ prefix: toBytes(databasePrefix(database)) });
    return counts;
  }

  /** Returns the first database from this one on that has a key, or else `DATABASES`. It takes one read. */
  async #firstInUse(from: number): Promise<number> {
    if (from === DATABASES) return from;
    const options = { prefix: toBytes(hiddenKinds.named), cursor: toBytes(databasePrefix(from)), limit: 1 };
    for await (const { key } of this.#cluster.client.keys(options))
      return parseInt(fromBytes(key).charAt(hiddenKinds.named.length), DATABASES);
    return DATABASES;
  }
}
