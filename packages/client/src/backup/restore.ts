/**
 * Writes a backup into an empty cluster, or completes an unfinished restore of the same backup.
 *
 * A new restore first fences every group. A key gets its TTL in the same command as its value. The marks of indexes
 * are set after the keys that precede them in the backup, because a registered index marks every record that follows.
 *
 * Every write is conditional, so a rerun simply sends all keys again.
 */
import type { Command, GroupId, Layout, RestoreMarker, Version } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { dataGroups, hasPhrase } from '@kvorum/common/internal';
import { withOutcome } from '../core/steps/errors.ts';
import { badRequest } from '../calls/options/arguments.ts';
import type { BackupEntry } from './backup-file.ts';
import { isAmong } from '../attachments/missing-pages.ts';
import type { VerifiedBackup } from './open-backup.ts';
import { savedBlocksOf } from './open-backup.ts';
import type { Execute } from '../partitions/command-scope.ts';
import type { MarkedGroups } from '../cluster/restore-markers.ts';
import { FIRST_GROUP, OVERTAKEN, RestoreMarkers } from '../cluster/restore-markers.ts';
import type { RestoredTtls } from './restored-ttls.ts';
import { hasExpired, ttlAfter, UNCHANGED_TTLS } from './restored-ttls.ts';
import { restoreMarks } from './saved-marks.ts';
import { countUserKeys } from './key-counts.ts';
import { BoundedWriter } from '../calls/boundary/bounded-writer.ts';

export interface RestoreTarget {
  readonly layout: Layout;
  readonly execute: Execute;
  countKeys(): Promise<number>;
  /** Counts the hidden keys that backups carry. */
  countHiddenKeys?(): Promise<number>;
  /** Frees the pages of deleted collections, if the cluster has nothing else. */
  freeDeleted?(): Promise<void>;
  fence(groups: readonly GroupId[]): Promise<void>;
  /** Restores the settings that govern how keys are written. Runs before the first key, also in a rerun. */
  prepareSettings?(): Promise<void>;
  /**
   * Restores the quotas and tokens. Runs after the last key and before the markers are cleared, so that a rerun repeats
   * it.
   */
  mergeSettings?(): Promise<void>;
}

const START_OVER = 'empty the cluster with "kvorum client restore --abandon"';

/**
 * Returns the number of keys that it has left out as expired. If a split fails it, a rerun under the new layout
 * completes the restore, because each heir has its parent's marker.
 */
export async function restoreInto(
  target: RestoreTarget,
  backup: VerifiedBackup,
  onProgress: (keys: number) => void,
  ttls = UNCHANGED_TTLS,
): Promise<number> {
  const groups = dataGroups(target.layout);
  const markers = new RestoreMarkers(groups, target.execute);
  const found = await admit(target, markers, backup).catch((error: unknown) => {
    throw error instanceof KvorumError && error.outcome === 'unknown' ? withOutcome(error, 'not-applied') : error;
  });
  let done = 0;
  let remedy = 'run the restore again with the same backup to complete it';
  let expired = 0;
  // An earlier run may have written an expired key, which can still be alive and then needs all its pages.
  const ttlsOfRun = found.size > 0 ? { ...ttls, isPageOfExpired: () => false } : ttls;
  const write = async (marked: MarkedGroups): Promise<void> => {
    await target.prepareSettings?.();
    await writeKeys(target, backup, marked, ttlsOfRun, (entries, expiredEntries) => {
      done += entries.length;
      expired += countUserKeys(expiredEntries);
      onProgress(done);
    });
  };
  const finish = async (marked: MarkedGroups): Promise<number> => {
    await target.mergeSettings?.();
    await markers.finish(marked);
    return expired;
  };
  try {
    if (found.size > 0 && !found.has(FIRST_GROUP)) return await finish(found);
    // Markers are set only after all groups are fenced, so a resumed restore ends no lease that was granted since.
    if (found.size === 0) await target.fence(groups);
    const { digest, clusterId, madeMs, keys } = backup;
    const marker = { digest, clusterId, madeMs, keys, restored: 0, resumable: true };
    const marked = await markers.set(marker, found).catch(async (error: unknown) => {
      if (!(error instanceof KvorumError) || error.code !== 'conflict') throw error;
      await markers.discard(await markers.read());
      remedy = 'stop the other clients, delete their keys, and run the restore again';
      throw error;
    });
    await write(marked);
    const obstacle = whyIncomplete(marked, await markers.read());
    if (obstacle === undefined) return await finish(marked);
    remedy = '"status" shows whether a restore is unfinished';
    throw badRequest(obstacle);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    // A group refuses a write whose marker has been replaced like that of any other client.
    const problem = hasPhrase(error.message, 'unfinished-restore') ? OVERTAKEN : error.message;
    const message = `${problem}; ${done} of ${backup.keys} keys were processed: ${remedy}`;
    const cause = error.code === 'cancelled' ? error.cause : error;
    throw new KvorumError(error.code, message, { cause, outcome: 'unknown' });
  }
}

/** Rejects unless the cluster is empty or can resume this backup. Returns the markers to resume from. */
async function admit(
  target: RestoreTarget,
  markers: RestoreMarkers,
  { digest }: VerifiedBackup,
): Promise<MarkedGroups> {
  const marked = await markers.read();
  const counts = await countKeys(target);
  if (counts?.all === 0) {
    if (marked.size === 0) return marked;
    await markers.discard(marked);
    // The discarded restore may still have been writing.
    if ((await countKeys(target))?.all !== 0) throw notEmpty(undefined, 'another restore was writing to it');
    return new Map();
  }
  const present = counts?.all;
  const unfinished = [...marked.values()].map(({ marker }) => marker);
  if (unfinished.length === 0) {
    if (counts === undefined) throw notEmpty(present, 'another restore has just begun');
    if (counts.hidden === present)
      throw notEmpty(
        present,
        'they belong to the Redis port: send FLUSHALL there (see --redis-allow-flush), or use a new cluster',
      );
    throw notEmpty(present, 'it has no unfinished restore to complete. "restore --prefix" works on a live cluster');
  }
  const other = unfinished.find((marker) => marker.digest !== digest);
  if (other !== undefined)
    throw notEmpty(present, `its unfinished restore is of ${describe(other)}: rerun that one, or ${START_OVER}`);
  if (marked.has(FIRST_GROUP) && unfinished.some(({ resumable }) => !resumable))
    throw notEmpty(present, `too many keys have been deleted since its restore began, so ${START_OVER}`);
  return marked;
}

/** Returns undefined during an exclusive restore, whose groups show no keys. */
async function countKeys(target: RestoreTarget): Promise<{ all: number; hidden: number } | undefined> {
  try {
    await target.freeDeleted?.();
    const hidden = (await target.countHiddenKeys?.()) ?? 0;
    return { all: hidden + (await target.countKeys()), hidden };
  } catch (error) {
    if (error instanceof KvorumError && hasPhrase(error.message, 'unfinished-restore')) return undefined;
    throw error;
  }
}

function notEmpty(keys: number | undefined, detail: string): KvorumError {
  const state = keys === undefined ? 'is in use' : `has ${keys} keys already`;
  return badRequest(`the cluster ${state}, but a restore needs an empty cluster. Nothing was changed; ${detail}`);
}

function describe({ clusterId, keys, digest }: RestoreMarker): string {
  return `another backup (${keys} keys of cluster ${clusterId}, SHA-256 ${digest})`;
}

/**
 * Returns why the restore may be incomplete. A fenced write looks like a skipped one, so every marker must have stayed
 * in place until the end.
 */
function whyIncomplete(before: MarkedGroups, after: MarkedGroups): string | undefined {
  for (const [group, { version }] of before) {
    const now = after.get(group);
    if (now?.version !== version) return OVERTAKEN;
    if (!now.marker.resumable) return 'too many keys were deleted during the restore';
  }
  return undefined;
}

/** Keeps two pages in flight. `onPage` gets each page that is done, and its entries that had expired. */
async function writeKeys(
  { layout, execute }: RestoreTarget,
  backup: VerifiedBackup,
  marked: MarkedGroups,
  ttls: RestoredTtls,
  onPage: (entries: readonly BackupEntry[], expired: readonly BackupEntry[]) => void,
): Promise<void> {
  const tokenOf = (group: GroupId): number => marked.get(group)?.version ?? 0;
  const isMissing = isAmong(backup.missing ?? []);
  const writePage = async (entries: readonly BackupEntry[]): Promise<void> => {
    const elapsedMs = ttls.elapsedMs();
    const whole = entries.filter(({ key }) => !isMissing(key));
    const expired = whole.filter(({ expiresInMs }) => hasExpired(expiresInMs, elapsedMs));
    const writes = whole
      .filter((entry) => !hasExpired(entry.expiresInMs, elapsedMs) && !ttls.isPageOfExpired(entry))
      .map((entry) => execute(restoring(entry, tokenOf(groupOfKey(layout, entry.key)), elapsedMs)));
    await Promise.all(writes);
    onPage(entries, expired);
  };
  const writer = new BoundedWriter({ writes: 2 });
  for await (const block of savedBlocksOf(backup)) {
    if (block.type === 'entries') writer.start(0, () => writePage(block.entries));
    else await writer.finish().then(() => restoreMarks(layout, execute, block));
    await writer.waitForRoom();
  }
  await writer.finish();
}

/** Builds the conditional write of one key, by rule 2 of restore-marker.ts. */
function restoring({ key, value, expiresInMs }: BackupEntry, version: Version, elapsedMs: number): Command {
  if (expiresInMs === undefined) return { type: 'cas-version', key, expectedVersion: version, next: value };
  const ttlMs = ttlAfter(expiresInMs, elapsedMs);
  return {
    type: 'atomic',
    key,
    checks: [{ type: 'version', key, version }],
    operations: [{ type: 'put', key, value, expiry: { type: 'ttl', ttlMs } }],
  };
}
