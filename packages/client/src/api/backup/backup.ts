/**
 * Writes and checks backups. A backup is a cluster snapshot. On request, or if the cluster cannot take snapshots, it
 * exports the groups one after another instead. A key is saved with its remaining TTL, and leased keys are left out.
 * The tokens are read last, so that a revocation during the backup is included.
 */
import type { GroupId, Layout, Version } from '@kvorum/common';
import { KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import type { Quota, TokenSet } from '@kvorum/common/internal';
import { dataGroups, hasRedisFormat3, isHidden, supports } from '@kvorum/common/internal';
import { DURING_RESTORE, SALVAGED } from '../../core/backup-blocks.ts';
import { hasDistributed } from '../../core/data-path/admission.ts';
import type { ClientCore } from '../../core/index.ts';
import type { RetryPolicy } from '../../core/steps/retry.ts';
import { backOff } from '../../core/steps/retry.ts';
import { hasNoInstant } from '../../core/procedures/snapshot.ts';
import { badRequest } from '../options/arguments.ts';
import type { TokenReport } from '../access/access.ts';
import type { BackupEntry, Block } from './backup-file.ts';
import { ALL_ATTACHMENTS_SAVED, ALL_GROUPS, encodeBlock, readBlocks } from './backup-file.ts';
import { retryAsync, runProcedure, systemHost } from '../calls/bridge.ts';
import type { ExportSettings, Part } from './export-group.ts';
import { exportGroup, exportRetries } from './export-group.ts';
import { exportSnapshot } from './export-snapshot.ts';
import type { ReadValue } from './missing-pages.ts';
import { MissingPages } from './missing-pages.ts';
import type { RestoreProbe } from './restore-probe.ts';
import type { WaitNotices } from './wait-notices.ts';

/**
 * A `snapshot` is one instant of the whole cluster, and never holds part of a transaction. A `per-partition` backup
 * holds each partition as it was at a different moment.
 */
export type BackupKind = 'snapshot' | 'per-partition';

/** Options of `backup`, `restore` and `verify`. */
export interface BackupOptions {
  /** Cancels the call, which rejects with the code `cancelled`. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of each reply, not of the whole call, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Called with the number of keys processed so far. */
  readonly onProgress?: ((keys: number) => void) | undefined;
}

/** Options of `backup` and `restore`. */
export interface BackupTokenOptions extends BackupOptions {
  /**
   * Whether to include the tokens and revocations, which needs the role `admin` or a node certificate. Default: true.
   */
  readonly tokens?: boolean | undefined;
  /**
   * Called once, near the end, with what was done about tokens, unless neither the cluster nor the backup has any.
   * Default: emits a process warning if tokens were left out although `tokens` was not `false`.
   */
  readonly onTokens?: ((report: TokenReport) => void) | undefined;
  /**
   * Called once with the kind of the backup, and with a warning if it is no snapshot or may lack keys, as during an
   * unfinished restore. Default: `backup` emits the warning as a process warning.
   */
  readonly onKind?: ((kind: BackupKind, warning?: string) => void) | undefined;
}

/** Options of `backup`. */
export interface TakeBackupOptions extends BackupTokenOptions {
  /**
   * What to do if no cluster snapshot can be taken: with `true` the backup fails, and with `false` it saves the
   * partitions one by one. By default it fails, unless the cluster does not support cluster snapshots at all, as before
   * cluster version 3.
   */
  readonly snapshot?: boolean | undefined;
  /**
   * Called with the cause when the backup has been retrying for a few seconds, as without a quorum, and then every 30
   * seconds while that lasts. Default: emits a process warning.
   */
  readonly onWait?: ((message: string) => void) | undefined;
}

/** The options, with their defaults filled in. */
interface Settings extends ExportSettings {
  readonly needsSnapshot: boolean | undefined;
  readonly onProgress: (keys: number) => void;
  readonly onKind: (kind: BackupKind, warning?: string) => void;
  readonly readValue: ReadValue;
  readonly notices: WaitNotices;
  readonly restoreProbe: RestoreProbe;
}

/** Yields encoded blocks. */
type Blocks<Result> = AsyncGenerator<Uint8Array, Result, undefined>;

/**
 * The limit on a backup's attempts that end in `conflict` below cluster version 6, where a retry gets no longer pause.
 * Each has paused the writers for nothing.
 */
const CONFLICTS_MAX = 3;

const NO_SNAPSHOT =
  'the backup is not a snapshot: its partitions are of different moments, so it may hold a later write without an earlier one';

export const TAKEN_DURING_RESTORE =
  'the backup was taken during an unfinished restore, so it may lack keys that were restored later';

export async function* backupOf(
  core: ClientCore,
  layout: Layout,
  settings: Settings,
  readTokens: () => Promise<TokenSet | undefined>,
): Blocks<void> {
  yield encodeBlock({ type: 'begin', clusterId: layout.clusterId, madeMs: Date.now() });
  const groups = dataGroups(layout);
  let totals: { readonly groups: number; readonly keys: number } | undefined;
  let obstacle: KvorumError | undefined;
  try {
    if (usesSnapshot(layout)) totals = { groups: 1, keys: yield* snapshotSection(core, layout, settings) };
  } catch (error) {
    if (!isObstacle(error)) throw error;
    if (groups.length === 1) {
      // The export is as good a backup, but needs a quorum too.
      if (error.code === 'unavailable') throw error;
    } else if (settings.needsSnapshot ?? !hasNoSnapshots(error, core.layout ?? layout)) throw noSnapshot(error);
    else obstacle = error;
  }
  const pages = new MissingPages();
  totals ??= { groups: groups.length, keys: yield* groupSections(core, groups, settings, pages) };
  // In a per-partition backup, a renamed collection's link and pages can be of different moments.
  const checkLinks = () => pages.areVoidInCluster(settings.readValue);
  const isWhole = obstacle === undefined || (await retryAsync(retries(settings), checkLinks, settings.signal));
  if (isWhole && supports(layout, 'hiddenKeys')) yield encodeBlock({ type: 'group', group: ALL_ATTACHMENTS_SAVED });
  const { hasSeenRestore } = settings.restoreProbe;
  if (hasSeenRestore) yield encodeBlock({ type: 'group', group: DURING_RESTORE });
  const tokens = await retryAsync(retries(settings), readTokens, settings.signal);
  yield encodeBlock({ type: 'end', ...totals, tokens, quotas: layout.quotas });
  const warning = withRestoreWarning(obstacle && fallbackWarning(obstacle, core.layout ?? layout), hasSeenRestore);
  if (warning === undefined) settings.onKind('snapshot');
  else settings.onKind(obstacle === undefined ? 'snapshot' : 'per-partition', warning);
}

/** The export of a single data group is consistent too, whatever the server's release, but it cannot be resumed. */
function usesSnapshot(layout: Layout): boolean {
  if (dataGroups(layout).length > 1) return true;
  return (
    supports(layout, 'resumableSnapshots') && layout.groups.every(({ protocol }) => protocol === METADATA_PROTOCOL)
  );
}

/** The retries of an export, of which the user is told. */
function retries(settings: Settings): RetryPolicy {
  const usual = exportRetries(settings);
  const mayRetry: RetryPolicy['mayRetry'] = (error, ...rest) => {
    const isRetried = usual.mayRetry?.(error, ...rest) === true;
    if (isRetried) settings.notices.onSetback(error);
    return isRetried;
  };
  return { ...usual, mayRetry };
}

/** Returns the number of keys. */
function snapshotSection(core: ClientCore, layout: Layout, settings: Settings): Blocks<number> {
  const { timeoutMs, notices, timings } = settings;
  let wasPauseTooShort = false;
  const mayPauseLong = (): boolean => wasPauseTooShort;
  const onSetback = (error: KvorumError): void => {
    wasPauseTooShort ||= error.code === 'conflict';
    notices.onSetback(error);
  };
  const read = (attempt: number) =>
    exportSnapshot(core, settings, { attempt, timeoutMs, mayPauseLong, onSetback }, supports(layout, 'hiddenKeys'));
  const usual = retries(settings);
  let conflicts = 0;
  const mayRetry: RetryPolicy['mayRetry'] = (error, attempt, pauseMs) => {
    if (error.code !== 'conflict') return usual.mayRetry?.(error, attempt, pauseMs) === true;
    conflicts += 1;
    return supports(layout, 'resumableSnapshots') ? attempt < timings.backupAttemptsMax : conflicts < CONFLICTS_MAX;
  };
  return section(ALL_GROUPS, read, { ...usual, mayRetry }, settings);
}

/** Returns the number of keys, and adds the saved entries to `pages`. */
async function* groupSections(
  core: ClientCore,
  groups: readonly GroupId[],
  settings: Settings,
  pages: MissingPages,
): Blocks<number> {
  let keys = 0;
  const onProgress = (ofGroup: number): void => settings.onProgress(keys + ofGroup);
  for (const group of groups) {
    const read = async function* (): AsyncGenerator<Part, void, undefined> {
      const ofAttempt = new MissingPages();
      for await (const part of exportGroup(core, group, settings)) {
        if (part.type === 'entries')
          for (const { key, value } of part.entries.filter(isWorthSaving)) ofAttempt.add(key, value);
        yield part;
      }
      pages.addAll(ofAttempt);
    };
    keys += yield* section(group, read, retries(settings), { ...settings, onProgress });
  }
  return keys;
}

/** Starts a new section for each attempt. Returns the number of keys in the complete one. */
async function* section(
  group: GroupId,
  read: (attempt: number) => AsyncIterable<Part>,
  policy: RetryPolicy,
  { signal, onProgress, notices, restoreProbe }: Settings,
): Blocks<number> {
  // `retry` cannot run an attempt that yields blocks, so this loop calls its `backOff`.
  for (let attempt = 1; ; attempt += 1) {
    let keys = 0;
    let revision = 0;
    try {
      yield encodeBlock({ type: 'group', group });
      for await (const part of restoreProbe.around(read(attempt))) {
        notices.onProgress();
        revision = Math.max(revision, part.revision);
        if (part.type === 'entries') {
          const entries = part.entries.filter(isWorthSaving);
          keys += entries.length;
          yield encodeBlock({ type: 'entries', entries });
        }
        onProgress(keys);
      }
      yield encodeBlock({ type: 'group-end', revision, keys });
      return keys;
    } catch (error) {
      await runProcedure(backOff(systemHost, policy, attempt, error), signal);
    }
  }
}

/**
 * Whether a failed cluster snapshot allows a fallback to exporting the groups one by one. Very slow links can look like
 * an outage.
 */
function isObstacle(error: unknown): error is KvorumError {
  return error instanceof KvorumError && error.code !== 'cancelled' && (error.retryable || hasNoInstant(error));
}

/**
 * Whether the error means that the cluster has no cluster snapshots. A node that has not yet learned of a finalize
 * refuses like an older cluster.
 */
function hasNoSnapshots({ code }: KvorumError, layout: Layout): boolean {
  return code === 'unsupported' || (code === 'unsupported-version' && !hasDistributed(layout));
}

function noSnapshot(cause: KvorumError): KvorumError {
  const remedy =
    'no backup was made. With --allow-per-partition (snapshot: false), a backup saves the partitions one by one instead, ' +
    'and may hold part of a transaction';
  return new KvorumError(cause.code, `${cause.detail}; ${remedy}`, { cause, symptom: cause.symptom });
}

function fallbackWarning({ detail }: KvorumError, layout: Layout): string {
  return `${NO_SNAPSHOT}${hasDistributed(layout) ? ', and part of a transaction' : ''}. Cause: ${detail}`;
}

function withRestoreWarning(warning: string | undefined, isDuringRestore: boolean): string | undefined {
  if (!isDuringRestore) return warning;
  return warning === undefined ? TAKEN_DURING_RESTORE : `${TAKEN_DURING_RESTORE}; ${warning}`;
}

/** Returns the warning for a stored backup. */
export function warningOf(facts: BackupFacts): string | undefined {
  return withRestoreWarning(kindWarning(facts), facts.isDuringRestore === true);
}

/** The file does not record whether its cluster had transactions across partitions. */
function kindWarning({ kind, isSalvaged, lostGroups }: BackupFacts): string | undefined {
  if (lostGroups !== undefined)
    return `the backup is a partial salvage: it lacks all keys of ${lostGroups.length} of its cluster's partitions`;
  if (isSalvaged)
    return 'the backup is a salvage; the report of "kvorum server salvage" says whether it may lack writes';
  return kind === 'snapshot'
    ? undefined
    : `${NO_SNAPSHOT}, and part of a transaction if the cluster had any across partitions`;
}

/** No lease survives a restore, and a key whose TTL has run out is about to be removed. */
function isWorthSaving({ lease, expiresInMs }: BackupEntry): boolean {
  return lease === undefined && expiresInMs !== 0;
}

export interface BackupFacts {
  /** The cluster that was backed up. */
  readonly clusterId: string;
  readonly madeMs: number;
  readonly kind: BackupKind;
  readonly keys: number;
  /** Present if a key has a TTL. */
  readonly hasTtls?: true;
  /** Whether the backup has a hidden key. */
  readonly hasHiddenKeys?: true;
  /** Present if a key needs the feature `redisFormat3`. */
  readonly needsRedisFormat3?: true;
  /** Present if the backup has the section `ALL_ATTACHMENTS_SAVED`. */
  readonly hasAllAttachments?: true;
  /** The keys whose pages the backup may have left out. Present if there is one. */
  readonly missing?: readonly Uint8Array[];
  /** Present if `kvorum server salvage` wrote the backup, which may then lack acknowledged writes. */
  readonly isSalvaged?: true;
  /** Present if the cluster had an unfinished restore. */
  readonly isDuringRestore?: true;
  /** The data groups of which a salvage found no replica. Present if there is one. */
  readonly lostGroups?: readonly GroupId[];
  readonly tokens?: TokenSet;
  readonly quotas?: readonly Quota[];
  /** The highest revision of all groups. Versions after a restore must be above it. */
  readonly revision: Version;
  /** The numbers, from 1, of the `group` blocks whose section is complete. The others belong to failed attempts. */
  readonly sections: ReadonlySet<number>;
}

/** Gets the entries of each block, also those of abandoned attempts. */
export type OnEntries = (entries: readonly BackupEntry[]) => void;

/**
 * Reads a backup to its end. Throws a KvorumError unless it is intact. `onEntries` replaces the search for `missing`
 * pages, which keeps every link in memory. `onInstant` is called at each section's first data: in a backup that is
 * being taken, that section holds no later write.
 */
export async function checkBackup(
  chunks: AsyncIterable<Uint8Array>,
  onEntries?: OnEntries,
  onInstant?: () => void,
): Promise<BackupFacts> {
  const refuse = (why: string): never => {
    throw badRequest(`invalid or corrupt backup: ${why}; use another backup`);
  };
  const sections = new Set<number>();
  let begin: Extract<Block, { type: 'begin' }> | undefined;
  let end: Extract<Block, { type: 'end' }> | undefined;
  let section = 0;
  let keys = 0;
  let ofSection = 0;
  let revision = 0;
  let isSalvaged = false;
  let isDuringRestore = false;
  let isSectionNew = false;
  let hasTtls = false;
  let hasHiddenKeys = false;
  let needsRedisFormat3 = false;
  let hasAllAttachments = false;
  const pages = new MissingPages();
  let ofAttempt = new MissingPages();
  for await (const block of readBlocks(chunks)) {
    if (end !== undefined) refuse('data after the end marker');
    if (begin === undefined && block.type !== 'begin') refuse('missing header');
    if (isSectionNew && (block.type === 'entries' || block.type === 'group-end')) onInstant?.();
    isSectionNew = block.type === 'group';
    switch (block.type) {
      case 'begin':
        begin = begin === undefined ? block : refuse('duplicate header');
        break;
      case 'group':
        hasAllAttachments ||= block.group === ALL_ATTACHMENTS_SAVED;
        isSalvaged ||= block.group === SALVAGED;
        isDuringRestore ||= block.group === DURING_RESTORE;
        section += 1;
        ofSection = 0;
        ofAttempt = new MissingPages();
        break;
      case 'entries':
        ofSection += block.entries.length;
        hasTtls ||= block.entries.some(({ expiresInMs }) => expiresInMs !== undefined);
        hasHiddenKeys ||= block.entries.some(({ key }) => isHidden(key));
        needsRedisFormat3 ||= block.entries.some(({ key, value }) => hasRedisFormat3(key, value));
        if (onEntries !== undefined) onEntries(block.entries);
        else for (const { key, value } of block.entries) ofAttempt.add(key, value);
        break;
      case 'group-end':
        if (ofSection !== block.keys) refuse(`a group has ${ofSection} keys, expected ${block.keys}`);
        sections.add(section);
        pages.addAll(ofAttempt);
        keys += ofSection;
        revision = Math.max(revision, block.revision);
        break;
      case 'end':
        end = block;
        break;
    }
  }
  if (begin === undefined || end === undefined)
    return refuse(begin === undefined ? 'the file is empty' : 'the file is truncated');
  if (end.keys !== keys || end.groups !== sections.size)
    refuse(`found ${keys} keys in ${sections.size} groups, expected ${end.keys} in ${end.groups}`);
  const { clusterId, madeMs } = begin;
  const missing = hasAllAttachments ? [] : pages.keys;
  return {
    clusterId,
    madeMs,
    kind: sections.size > 1 || end.lostGroups !== undefined ? 'per-partition' : 'snapshot',
    keys,
    revision,
    sections,
    ...(hasTtls && { hasTtls }),
    ...(hasHiddenKeys && { hasHiddenKeys }),
    ...(needsRedisFormat3 && { needsRedisFormat3 }),
    ...(hasAllAttachments && { hasAllAttachments }),
    ...(missing.length > 0 && { missing }),
    ...(isSalvaged && { isSalvaged }),
    ...(isDuringRestore && { isDuringRestore }),
    ...(end.lostGroups && { lostGroups: end.lostGroups }),
    ...(end.tokens && { tokens: end.tokens }),
    ...(end.quotas && { quotas: end.quotas }),
  };
}
