/**
 * Counts the keys of each database when INFO asks for them. Only a partition that has changed is counted again. The
 * databases after 0 consist of hidden keys, so their counts stand until one of those changes.
 *
 * Counting many keys takes longer than a plain INFO may wait, so a monitor that calls rarely would never get counts.
 * Once an INFO has gone without them, they are therefore kept current for as long as INFO is in use.
 *
 * State: each partition's counts and their revisions, the count in progress, the end of the last count, and the time
 * until which the counts are kept current. Invariants: a pause separates two counts, however often INFO is called; the
 * totals never mix counts from before and after a split.
 */
import type { Partition } from '@kvorum/client/internal';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, Version } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { databasePrefix, DATABASES } from '../data/names.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';
import { ignoreOutage } from './cluster/own-cluster.ts';
import type { Revisions } from './cluster/revisions.ts';

const PAUSE_MS_MIN = 5000;
/** The pause between counts for each key, so that counting takes little of the cluster's time. */
const PAUSE_MS_PER_KEY = 0.5;
/** While a count is slow, the last counts serve up to this age, or for two pauses if that is longer. */
const USABLE_MS_MIN = 60_000;
/** How long the counts are kept current after the latest INFO. It suffices for a monitor that calls once an hour. */
const KEPT_CURRENT_MS = 2 * 60 * 60 * 1000;
const NAMED_KEYS = keysWith(toBytes(hiddenKinds.named));

interface Count {
  readonly keys: number;
  /** The number of keys with a TTL or lease. */
  readonly expiring: number;
  /** The sum of their deadlines on the clock of `performance.now`, so that the mean TTL falls without a new count. */
  readonly deadlineSumMs: number;
}

interface RunningCount {
  readonly sinceMs: number;
  readonly ended: Promise<void>;
}

const NO_KEYS: Count = { keys: 0, expiring: 0, deadlineSumMs: 0 };

export class KeyCounts {
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;
  readonly #counts = new Map<GroupId, readonly Count[]>();
  readonly #seen = new Map<GroupId, Version>();
  readonly #seenHidden = new Map<GroupId, Version>();
  /** The splits of the layout by which `#counts` divides the keys. */
  #splits = 0;
  #totals: readonly Count[] = [];
  /** Whether the totals cover every partition. One that is unavailable keeps its last counts. */
  #isComplete = false;
  #running: RunningCount | undefined;
  #countedMs = -Infinity;
  #keptCurrentUntilMs = -Infinity;

  constructor(cluster: OwnCluster, revisions: Revisions) {
    this.#cluster = cluster;
    this.#revisions = revisions;
  }

  /** Returns the number of keys, by database. Empty until the first count has ended. */
  read(): readonly number[] {
    return this.#totals.map(({ keys }) => keys);
  }

  /** Returns the number of the database's keys that expire, and their mean remaining time. */
  ttlsOf(database: number, nowMs: number): { readonly count: number; readonly meanMs: number } {
    const { expiring, deadlineSumMs } = this.#totals[database] ?? NO_KEYS;
    const meanMs = expiring === 0 ? 0 : Math.max(0, Math.round(deadlineSumMs / expiring - nowMs));
    return { count: expiring, meanMs };
  }

  /**
   * Starts a count unless the pause lasts, and waits until the count has ended or has run for `waitMs`. Returns whether
   * the counts are complete, and recent enough to report.
   */
  async refresh(nowMs: number, waitMs: number): Promise<boolean> {
    const count = this.#countIfDue(nowMs);
    if (count !== undefined) await waitAtMost(count.ended, waitMs - (nowMs - count.sinceMs));
    const isComplete = this.#isComplete || this.#cluster.layout === undefined;
    return isComplete && nowMs - this.#countedMs < Math.max(USABLE_MS_MIN, 2 * this.#pauseMs);
  }

  /** Records a program's INFO. One that got no counts starts the period of current counts, and any one extends it. */
  recordCall(nowMs: number, gotCounts: boolean): void {
    if (!gotCounts || nowMs < this.#keptCurrentUntilMs) this.#keptCurrentUntilMs = nowMs + KEPT_CURRENT_MS;
  }

  /** Counts if the counts are being kept current, and the pause is over. */
  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.#keptCurrentUntilMs && this.#running === undefined) await this.#countIfDue(nowMs)?.ended;
  }

  /** Returns the count in progress, which it starts if necessary. Returns nothing during the pause. */
  #countIfDue(nowMs: number): RunningCount | undefined {
    if (nowMs - this.#countedMs < this.#pauseMs) return undefined;
    this.#running ??= { sinceMs: nowMs, ended: this.#countTotals().finally(() => (this.#running = undefined)) };
    return this.#running;
  }

  get #pauseMs(): number {
    return Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_KEY * sumOf(this.#totals).keys);
  }

  async #countTotals(): Promise<void> {
    await this.#revisions.refresh(0).catch(ignoreOutage);
    const { groups, splits } = this.#cluster;
    if (splits !== this.#splits) this.#counts.clear();
    this.#splits = splits;
    await this.#countChanged();
    this.#isComplete = groups.length > 0 && groups.every((group) => this.#counts.has(group));
    const partitions = [...this.#counts.values()];
    this.#totals = Array.from({ length: DATABASES }, (_, at) =>
      sumOf(partitions.map((counts) => counts[at] ?? NO_KEYS)),
    );
    this.#countedMs = performance.now();
  }

  async #countChanged(): Promise<void> {
    const changed = this.#revisions.changedSince(this.#seen);
    const hidden = this.#revisions.changedSince(this.#seenHidden, 'hidden');
    // The node's own replica may lag. It cannot prove that a partition is empty, or unchanged while it holds writes.
    for (const group of this.#cluster.groups) {
      if (this.#counts.has(group) && !this.#cluster.hasUnappliedWrites(group)) continue;
      if (!changed.has(group)) changed.set(group, 0);
      if (!hidden.has(group)) hidden.set(group, 0);
    }
    await Promise.all(
      [...changed].map(([group, revision]) => this.#count(group, revision, hidden.get(group)).catch(ignoreOutage)),
    );
  }

  /** `hiddenRevision` is undefined if no hidden key has changed. */
  async #count(group: GroupId, revision: Version, hiddenRevision: Version | undefined): Promise<void> {
    const last = hiddenRevision === undefined ? this.#counts.get(group) : undefined;
    const partition = this.#cluster.partitionOf(group);
    const counts =
      last === undefined ? await this.#countAll(partition) : last.with(0, await this.#countDatabase(partition, 0));
    this.#counts.set(group, counts);
    this.#seen.set(group, revision);
    if (hiddenRevision !== undefined) this.#seenHidden.set(group, hiddenRevision);
  }

  async #countAll(partition: Partition): Promise<Count[]> {
    const counts = Array<Count>(DATABASES).fill(NO_KEYS);
    for (let database = 0; database < DATABASES; database = await this.#firstInUse(partition, database + 1))
      counts[database] = await this.#countDatabase(partition, database);
    return counts;
  }

  async #countDatabase(partition: Partition, database: number): Promise<Count> {
    const parts = transactionPartsOf(this.#cluster.client);
    const range = keysWith(toBytes(databasePrefix(database)));
    let total = NO_KEYS;
    for await (const { count, ttls = { count: 0, meanMs: 0 } } of parts.countWithTtlsIn(partition, range)) {
      const deadlineSumMs = ttls.count * (performance.now() + ttls.meanMs);
      total = add(total, { keys: count, expiring: ttls.count, deadlineSumMs });
    }
    return total;
  }

  /** Returns the first database from this one on that has a key, or else `DATABASES`. It takes one read. */
  async #firstInUse(partition: Partition, from: number): Promise<number> {
    if (from === DATABASES) return from;
    const range = { start: toBytes(databasePrefix(from)), end: NAMED_KEYS.end };
    for await (const { key } of transactionPartsOf(this.#cluster.client).scanIn(partition, range, 'keys', 1))
      return parseInt(fromBytes(key).charAt(hiddenKinds.named.length), DATABASES);
    return DATABASES;
  }
}

function waitAtMost(work: Promise<void>, ms: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, Math.max(0, ms));
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function sumOf(counts: readonly Count[]): Count {
  return counts.reduce(add, NO_KEYS);
}

function add(a: Count, b: Count): Count {
  return { keys: a.keys + b.keys, expiring: a.expiring + b.expiring, deadlineSumMs: a.deadlineSumMs + b.deadlineSumMs };
}
