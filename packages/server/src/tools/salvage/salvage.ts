/**
 * Turns the data directories of stopped nodes into a per-partition backup.
 *
 * 1. Each group comes from the replica with the highest configuration, accepted ballot and log length, as a new leader
 *    would choose. Its whole log is replayed, because the stored decided index lags behind acknowledged writes.
 * 2. A group is complete if its absent and damaged replicas form no majority, so they acknowledged no write alone.
 * 3. If the newest replica's state is corrupt, its log is replayed on another replica's state. An intact state wins
 *    even if that log does not reach back to it, and two damaged states do not fill each other's gaps.
 * 4. Without an intact state, `--allow-partial` saves the keys with valid checksums. The replay stops before the first
 *    entry that reads a damaged record, because the outcome of that entry is unknown.
 * 5. A damaged WAL is read up to its first damage. A group uses that part only if it marks all of the stored state as
 *    decided, since a later leader may otherwise have replaced the entries.
 * 6. The backup's time is that of the latest log entry, and its TTLs count from there. A restore thus leaves out the
 *    keys that have expired while the servers were down.
 * 7. A child of a split that has no replica comes from an ancestor whose stored state predates the cut.
 *
 * The data is read twice, to check it and to write it. Memory grows with the logs and with the number of large
 * collections and unreadable keys, not with the values. docs/operations/recovery.md explains the report.
 */
import { accessSync, constants, existsSync, lstatSync, realpathSync } from 'node:fs';
import path from 'node:path';
import type { BackupEntry } from '@kvorum/client/core';
import { encodeBackupBlock } from '@kvorum/client/core';
import type { SavedSettings } from '@kvorum/client/internal';
import {
  ALL_ATTACHMENTS_SAVED,
  countUserKeys,
  DURING_RESTORE,
  REDIS_DATABASE_1,
  eventFlagsIn,
  keyCounts,
  SALVAGED,
  settingsBlocks,
} from '@kvorum/client/internal';
import { writeNewFile } from '@kvorum/client/new-file';
import type { GroupId } from '@kvorum/common';
import { groupOfKey, METADATA_GROUP } from '@kvorum/common';
import {
  dataGroups,
  DEFAULT_HISTORY_POLICY,
  hasRule,
  KEYSPACE_EVENTS_KEY,
  nodeNames,
  REDIS_DATABASE_1_KEY,
} from '@kvorum/common/internal';
import { SUBDIRECTORIES } from '../../adapters/storage/subdirectories.ts';
import { checkCollections } from './collections.ts';
import { Damage } from './damage.ts';
import type { Pace } from './pace.ts';
import { inPages, paceOf } from './pace.ts';
import type { ClusterData } from './read-cluster.ts';
import { readCluster } from './read-cluster.ts';
import { Refusal } from './refusal.ts';
import type { Salvaged } from './report.ts';
import { groupsText, inDoubtFileOf } from './report.ts';
import { Survivor } from './survivor.ts';
import { settleTransactions } from './transactions.ts';

export interface SalvageOptions {
  readonly output: string;
  /** Whether to save what is readable although a partition has no intact replica. */
  readonly allowPartial?: boolean;
  /** Whether to include the tokens, although revocations may be missing. */
  readonly tokens?: boolean;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: string) => void;
}

/** Leaves no file if it rejects. */
export async function salvage(given: readonly string[], options: SalvageOptions): Promise<Salvaged> {
  const absent = given.find((directory) => !existsSync(directory));
  if (absent !== undefined) throw new Refusal(`cannot find ${absent}; name the --data-dir of each surviving server`);
  const directories = [...new Set(given.map((directory) => realpathSync.native(directory)))];
  const pace = paceOf(options.onProgress, options.signal);
  const damage = new Damage();
  const survivors: Survivor[] = [];
  try {
    for (const directory of directories) survivors.push(new Survivor(directory, damage));
    checkOutput(options.output, directories);
    for (const survivor of survivors) {
      await pace(`reading the log of ${survivor.directory}`);
      await survivor.read();
    }
    const cluster = await readCluster(survivors, damage, pace, options.allowPartial === true);
    checkCoverage(cluster, damage, options);
    const unused = survivors.filter(({ replicas }) => replicas.length === 0).map(({ directory }) => directory);
    return { ...(await writeBackup(cluster, options, pace)), damage: damage.findings, unused };
  } finally {
    await Promise.all(survivors.map((survivor) => survivor.close()));
  }
}

/** Fails before the long work, where the final write would fail or change a data directory. */
function checkOutput(output: string, directories: readonly string[]): void {
  if (output === '' || output === '-' || output.endsWith('/'))
    throw new Refusal('--output needs the name of a new file');
  const taken = [output, inDoubtFileOf(output)].find((file) => lstatSync(file, { throwIfNoEntry: false }));
  if (taken !== undefined) throw new Refusal(`${taken} already exists; choose another --output`);
  const parent = path.dirname(output);
  if (!existsSync(parent)) throw new Refusal(`cannot find the folder ${parent}; create it, or choose another --output`);
  const folder = realpathSync.native(parent) + path.sep;
  // A part may be a link to another disk.
  const owner = directories
    .flatMap((directory) => [directory, ...SUBDIRECTORIES.map((part) => path.join(directory, part))])
    .find((each) => existsSync(each) && folder.startsWith(realpathSync.native(each) + path.sep));
  if (owner !== undefined)
    throw new Refusal(`${output} is inside ${owner}, which must not change; choose another --output`);
  accessSync(parent, constants.W_OK);
}

function checkCoverage(cluster: ClusterData, damage: Damage, { allowPartial, tokens }: SalvageOptions): void {
  const refuse = (lost: readonly GroupId[], alternative: string): never => {
    const members = new Set(lost.flatMap((group) => cluster.layout.groups[group]?.members ?? []));
    const remedy = `add an intact directory of a member (${nodeNames([...members].sort((a, b) => a - b))}), or ${alternative}`;
    throw new Refusal([`found no usable replica of ${groupsText(lost)}`, ...damage.findings, remedy].join('; '));
  };
  const lost = lostGroupsOf(cluster);
  if (lost.length > 0 && allowPartial !== true) refuse(lost, 'save what is still readable with --allow-partial');
  if (cluster.groups.size === 0) refuse(lost, 'restore a backup');
  if (tokens === true && cluster.metadata === undefined) refuse([METADATA_GROUP], 'leave out --tokens');
}

function lostGroupsOf({ layout, groups }: ClusterData): GroupId[] {
  return dataGroups(layout).filter((group) => !groups.has(group));
}

function settingsOf({ layout, groups }: ClusterData): SavedSettings {
  const policy = [...groups.values()].map(({ historyPolicy }) => historyPolicy).find((each) => each !== undefined);
  const events = groups.get(groupOfKey(layout, KEYSPACE_EVENTS_KEY))?.get(KEYSPACE_EVENTS_KEY);
  return { history: policy ?? DEFAULT_HISTORY_POLICY, keyspaceEvents: eventFlagsIn(events) };
}

/** A TTL of 0 would stand for none. */
function withShorterTtl(entry: BackupEntry, passedMs: number): BackupEntry {
  const { expiresInMs } = entry;
  return expiresInMs === undefined ? entry : { ...entry, expiresInMs: Math.max(1, expiresInMs - passedMs) };
}

async function writeBackup(
  cluster: ClusterData,
  options: SalvageOptions,
  pace: Pace,
): Promise<Omit<Salvaged, 'damage' | 'unused'>> {
  const { layout, groups, links, metadata } = cluster;
  const { clusterId, quotas } = layout;
  const transactions = settleTransactions(groups);
  const collections = await checkCollections(links, (key) => groups.get(groupOfKey(layout, key)), pace);
  const lostGroups = lostGroupsOf(cluster);
  const settings = settingsBlocks(settingsOf(cluster));
  const tokens = options.tokens === true ? metadata?.tokens : undefined;
  const written: Salvaged['groups'][number][] = [];
  const hasUnfinishedRestore = [...groups.values()].some((group) => group.hasUnfinishedRestore);
  const madeMs = Math.max(...Array.from(groups.values(), ({ wallMs }) => wallMs)) || Date.now();
  let total = 0;
  let userTotal = 0;

  async function* blocks(): AsyncIterable<Uint8Array> {
    yield encodeBackupBlock({ type: 'begin', clusterId, madeMs });
    for (const [group, replayed] of groups) {
      const { directory, revision, isComplete } = replayed;
      const idleMs = madeMs - (replayed.wallMs || madeMs);
      let keys = 0;
      let userKeys = 0;
      yield encodeBackupBlock({ type: 'group', group });
      for (const page of inPages(replayed.entries())) {
        const entries = page.filter(({ key }) => collections.keeps(key)).map((entry) => withShorterTtl(entry, idleMs));
        keys += entries.length;
        userKeys += countUserKeys(entries);
        yield encodeBackupBlock({ type: 'entries', entries });
        await pace(`writing group ${group} of ${groups.size + lostGroups.length}: ${keys} keys`);
      }
      yield encodeBackupBlock({ type: 'group-end', revision, keys });
      written.push({ group, directory, revision, ...keyCounts(keys, userKeys), isComplete });
      total += keys;
      userTotal += userKeys;
    }
    for (const [group, replayed] of groups) {
      for (const marks of replayed.marks()) {
        yield encodeBackupBlock({ type: 'marks', ...marks });
        await pace(`writing the marks of group ${group}`);
      }
    }
    yield encodeBackupBlock({ type: 'group', group: SALVAGED });
    if (hasUnfinishedRestore) yield encodeBackupBlock({ type: 'group', group: DURING_RESTORE });
    if (groups.get(groupOfKey(layout, REDIS_DATABASE_1_KEY))?.get(REDIS_DATABASE_1_KEY) !== undefined)
      yield encodeBackupBlock({ type: 'group', group: REDIS_DATABASE_1 });
    // Without this section, `verify` and `restore` name the links that have no pages, and restore none of them.
    if (collections.torn.length === 0 && hasRule(layout, 'hiddenKeys'))
      yield encodeBackupBlock({ type: 'group', group: ALL_ATTACHMENTS_SAVED });
    yield* settings.map(encodeBackupBlock);
    const end = { type: 'end', groups: groups.size, keys: total, tokens, quotas } as const;
    yield encodeBackupBlock(lostGroups.length === 0 ? end : { ...end, lostGroups });
  }

  await writeNewFile(options.output, blocks(), options.signal);
  return {
    file: options.output,
    clusterId,
    ...keyCounts(total, userTotal),
    groups: written,
    lostGroups,
    passedOver: cluster.passedOver,
    unreadable: [...groups.values()].flatMap((group) => group.unreadable() ?? []),
    isMetadataComplete: metadata?.isComplete === true,
    hasUnfinishedRestore,
    tokens: tokens !== undefined ? 'saved' : metadata?.tokens !== undefined ? 'omitted' : 'none',
    inDoubt: transactions.inDoubt,
    tornTransactions: transactions.torn,
    tornCollections: collections.torn,
  };
}
