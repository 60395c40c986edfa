/**
 * The source that ends the retention of deleted collections. A partition retains the newest ones that fit the size of
 * its history, for an hour at most, and only while that history reaches back to them. Downtime must not end an
 * undo, so that hour begins anew when the node starts or wakes from a suspension.
 *
 * State: the totals that the last visit of each partition has left. They show without a request when the next is due.
 */
import { transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId } from '@kvorum/common';
import type { HistoryLimits, HistoryReach, RetentionRecord } from '@kvorum/common/internal';
import { decodeRetention, NEVER, RETENTION_RECORDS } from '@kvorum/common/internal';
import { fromBytes } from '../../resp/reply.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import type { Candidate, CandidateSource } from './page-collector.ts';
import type { Revisions } from '../cluster/revisions.ts';

const RETENTION_MS = 3_600_000;
/** The most retained collections of a cluster, which bounds the memory and the time of the visits. */
const COLLECTIONS_MAX = 100_000;
const PAUSE_MS_MIN = 5000;
/** The pause between visits for each retained collection, because a visit reads all their records. */
const PAUSE_MS_PER_COLLECTION = 0.5;

interface Totals {
  readonly count: number;
  readonly bytes: number;
  readonly oldestMs: number;
}

/** The most collections that one partition retains. */
export function retainedCountMax({ shape }: OwnCluster): number {
  return Math.ceil(COLLECTIONS_MAX / (shape?.partitions ?? 1));
}

/** Whether the history is on, and does not exclude the key. */
export function isRecorded({ sinceMs, gaps }: HistoryReach, key: Uint8Array): boolean {
  const name = fromBytes(key);
  return (
    sinceMs !== NEVER && !gaps.some(({ prefix, through }) => through === NEVER && name.startsWith(fromBytes(prefix)))
  );
}

export class RetainedPages implements CandidateSource {
  readonly delayMsMax = 20_000;
  readonly #cluster: OwnCluster;
  readonly #revisions: Revisions;
  readonly #totals = new Map<GroupId, Totals>();

  constructor(cluster: OwnCluster, revisions: Revisions) {
    this.#cluster = cluster;
    this.#revisions = revisions;
  }

  pauseMs(): number {
    let retained = 0;
    for (const [group, { count, bytes }] of this.#totals) {
      // The limit has shrunk, perhaps because a disk is filling up.
      if (bytes > (this.#revisions.historyLimitsOf(group)?.bytes ?? Infinity)) return PAUSE_MS_MIN;
      retained += count;
    }
    return Math.max(PAUSE_MS_MIN, PAUSE_MS_PER_COLLECTION * retained);
  }

  *overdueGroups(): Iterable<GroupId> {
    for (const [group, totals] of this.#totals)
      if (!this.#fits(totals, this.#revisions.historyLimitsOf(group))) yield group;
  }

  async *candidatesIn(group: GroupId): AsyncGenerator<Candidate> {
    const parts = transactionPartsOf(this.#cluster.client);
    const { pages } = parts;
    const { splits } = this.#cluster;
    const partition = this.#cluster.partitionOf(group);
    const ending = (record: Pick<RetentionRecord, 'id' | 'version'>): Candidate => ({
      id: record.id,
      settle: async () => ((await pages.endRetention(record)) ? 'done' : 'later'),
    });
    let reach: HistoryReach | undefined;
    const records: Omit<RetentionRecord, 'owner'>[] = [];
    for await (const entry of pages.scanIn(partition, RETENTION_RECORDS)) {
      const { id, version, timeMs, bytes, owner } = decodeRetention(entry);
      reach ??= await parts.historyReach(partition);
      if (isRecorded(reach, owner)) records.push({ id, version, timeMs, bytes });
      else yield ending({ id, version });
    }
    // The records of several partitions must not be judged by the limits of one.
    if (splits !== this.#cluster.splits) return;
    const limits = this.#revisions.historyLimitsOf(group);
    this.#totals.delete(group);
    for (const record of records.sort((a, b) => b.version - a.version)) {
      const { count = 0, bytes = 0, oldestMs = Infinity } = this.#totals.get(group) ?? {};
      const totals = { count: count + 1, bytes: bytes + record.bytes, oldestMs: Math.min(oldestMs, record.timeMs) };
      const isFromWrongClock = record.timeMs > Date.now() + RETENTION_MS;
      if (this.#fits(totals, limits) && !isFromWrongClock) this.#totals.set(group, totals);
      else yield ending(record);
    }
  }

  #fits({ count, bytes, oldestMs }: Totals, limits: HistoryLimits | undefined): boolean {
    if (count > retainedCountMax(this.#cluster)) return false;
    if (limits === undefined) return true;
    const ageMs = Date.now() - Math.max(oldestMs, limits.resumedMs ?? 0);
    return bytes <= limits.bytes && ageMs < Math.min(limits.ageMs, RETENTION_MS) && oldestMs > limits.sinceMs;
  }
}
