/**
 * Counts the keys of each database in the background, so that INFO never waits. Only a partition that has changed is
 * counted again. The databases after 0 consist of hidden keys, so their counts stand until one of those changes.
 *
 * State: each partition's counts and their revisions, and the time of the next count.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { databasePrefix, DATABASES } from '../data/names.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './own-cluster.ts';
import { ignoreOutage } from './own-cluster.ts';
import type { Revisions } from './revisions.ts';

const PAUSE_MS_MIN = 5000;
/** The pause between counts for each key, so that counting takes little of the cluster's time. */
const PAUSE_MS_PER_KEY = 0.5;
/** How often other members are asked for the changes of their partitions, while nobody reads the counts. */
const UNREAD_DELAY_MS = 60_000;
const NAMED_KEYS = keysWith(toBytes(hiddenKinds.named));

export class KeyCounts {
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;
  readonly #counts = new Map<GroupId, readonly number[]>();
  readonly #seen = new Map<GroupId, Version>();
  readonly #seenHidden = new Map<GroupId, Version>();
  #totals: readonly number[] = [];
  #wasRead = false;
  /** When the next count starts; Infinity during a count. */
  #dueMs = 0;

  constructor(cluster: OwnCluster, revisions: Revisions) {
    this.#cluster = cluster;
    this.#revisions = revisions;
  }

  /** Returns the number of keys, by database. Empty until the first count has ended. */
  read(): readonly number[] {
    this.#wasRead = true;
    return this.#totals;
  }

  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.#dueMs || !this.#cluster.hasHiddenKeys) return;
    this.#dueMs = Infinity;
    await this.#countChanged().catch(ignoreOutage);
    const partitions = [...this.#counts.values()];
    this.#totals = Array.from({ length: DATABASES }, (_, at) => sumOf(partitions.map((counts) => counts[at] ?? 0)));
    this.#dueMs = performance.now() + Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_KEY * sumOf(this.#totals));
  }

  async #countChanged(): Promise<void> {
    const ageMsMax = this.#wasRead ? 0 : UNREAD_DELAY_MS;
    this.#wasRead = false;
    await this.#revisions.refresh(ageMsMax);
    const changed = this.#revisions.changedSince(this.#seen);
    const hidden = this.#revisions.changedSince(this.#seenHidden, 'hidden');
    await Promise.all(
      [...changed].map(([group, revision]) => this.#count(group, revision, hidden.get(group)).catch(ignoreOutage)),
    );
  }

  /** `hiddenRevision` is undefined if no hidden key has changed. */
  async #count(group: GroupId, revision: Version, hiddenRevision: Version | undefined): Promise<void> {
    const last = hiddenRevision === undefined ? this.#counts.get(group) : undefined;
    const counts = last === undefined ? await this.#countAll(group) : last.with(0, await this.#countDatabase(group, 0));
    this.#counts.set(group, counts);
    this.#seen.set(group, revision);
    if (hiddenRevision !== undefined) this.#seenHidden.set(group, hiddenRevision);
  }

  async #countAll(group: GroupId): Promise<number[]> {
    const counts = Array<number>(DATABASES).fill(0);
    for (let database = 0; database < DATABASES; database = await this.#firstInUse(group, database + 1))
      counts[database] = await this.#countDatabase(group, database);
    return counts;
  }

  #countDatabase(group: GroupId, database: number): Promise<number> {
    return transactionPartsOf(this.#cluster.client).countIn(group, keysWith(toBytes(databasePrefix(database))));
  }

  /** Returns the first database from this one on that has a key, or else `DATABASES`. It takes one read. */
  async #firstInUse(group: GroupId, from: number): Promise<number> {
    if (from === DATABASES) return from;
    const range = { start: toBytes(databasePrefix(from)), end: NAMED_KEYS.end };
    for await (const { key } of transactionPartsOf(this.#cluster.client).scanIn(group, range, 'keys', 1))
      return parseInt(fromBytes(key).charAt(hiddenKinds.named.length), DATABASES);
    return DATABASES;
  }
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}
