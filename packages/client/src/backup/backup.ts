/**
 * Writes backups. A backup is a cluster snapshot. On request, or if the cluster cannot take snapshots, it
 * exports the groups one after another instead. Leased keys are left out. A saved TTL counts from the time in the
 * header, also if its section began later. The tokens are read last, so that a revocation during the backup is
 * included.
 */
import type { Clock, GroupId, Layout } from '@kvorum/common';
import { KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import type { TokenSet } from '@kvorum/common/internal';
import { dataGroups } from '@kvorum/common/internal';
import type { MarksBlock } from '../core/backup-blocks.ts';
import { DURING_RESTORE, REDIS_DATABASE_1 } from '../core/backup-blocks.ts';
import type { SavedSettings } from '../core/backup-settings.ts';
import { hasLog } from '../core/data-path/admission.ts';
import type { ClientCore } from '../core/index.ts';
import type { RetryPolicy } from '../core/steps/retry.ts';
import { backOff } from '../core/steps/retry.ts';
import { submitting } from '../core/procedures/requests.ts';
import { hasNoInstant } from '../core/procedures/snapshot.ts';
import type { TokenReport } from '../cluster/access/access.ts';
import type { BackupEntry } from './backup-file.ts';
import { ALL_ATTACHMENTS_SAVED, ALL_GROUPS, encodeBlock } from './backup-file.ts';
import type { BackupFacts, BackupKind } from './check-backup.ts';
import { retryAsync, runProcedure, systemHost, toPromise } from '../calls/boundary/bridge.ts';
import type { ExportBlock, ExportSettings } from './export-group.ts';
import { exportGroup, exportRetries } from './export-group.ts';
import { exportSnapshot } from './export-snapshot.ts';
import type { ReadValue } from '../attachments/missing-pages.ts';
import { MissingPages } from '../attachments/missing-pages.ts';
import type { RestoreProbe } from './restore-probe.ts';
import type { AskGroup } from './saved-marks.ts';
import { listMarkedIndexes, readMarks } from './saved-marks.ts';
import { beginSettingsSection } from './settings-section.ts';
import { countUserKeys } from './key-counts.ts';
import type { WaitNotices } from './wait-notices.ts';
import { FIRST_GROUP } from '../cluster/restore-markers.ts';
import { Partition } from '../partitions/partition.ts';
import { resumeAfterSplit, walk } from '../partitions/walk.ts';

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
  /** Whether to include the settings of the history and keyspace events, which needs an admin. Default: true. */
  readonly settings?: boolean | undefined;
  /**
   * Called once, near the end, with what was done about tokens, unless neither the cluster nor the backup has any.
   * Default: if tokens were left out although `tokens` was not `false`, `backup` emits a process warning, and `restore`
   * rejects at its end.
   */
  readonly onTokens?: ((report: TokenReport) => void) | undefined;
  /**
   * Called once with the kind of the backup, and with a warning if it is no snapshot or may lack keys, as during an
   * unfinished restore. Default: a backup of an unfinished restore makes `backup` and `restore` reject at their end,
   * and `backup` emits any other warning as a process warning.
   */
  readonly onKind?: ((kind: BackupKind, warning?: string) => void) | undefined;
}

/** Options of `restore`. */
export interface RestoreOptions extends BackupTokenOptions {
  /**
   * If true, each key gets the time that it had left at the backup, counted from the start of the restore, so keys that
   * have expired since the backup come back. By default, TTLs count from the backup by this machine's clock, and
   * expired keys are left out.
   */
  readonly restartTtls?: boolean | undefined;
  /** The opposite of `restartTtls`. Default: true. */
  readonly ttlsFromBackup?: boolean | undefined;
  /** Whether to restore the quotas, which needs the role `admin`. Default: true. */
  readonly quotas?: boolean | undefined;
}

/** Options of `backup`. */
export interface TakeBackupOptions extends BackupTokenOptions {
  /**
   * What to do if no cluster snapshot can be taken: with `true` the backup fails, and with `false` it saves the
   * partitions one by one. By default it fails, unless the cluster does not support cluster snapshots at all, as under
   * the protocols of the lab.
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
  readonly clock: Clock;
  readonly needsSnapshot: boolean | undefined;
  readonly onProgress: (keys: number) => void;
  readonly onKind: (kind: BackupKind, warning?: string) => void;
  readonly readValue: ReadValue;
  readonly readClusterSettings: () => Promise<SavedSettings>;
  readonly usesDatabase1: () => Promise<boolean>;
  readonly notices: WaitNotices;
  readonly restoreProbe: RestoreProbe;
}

interface SectionSettings extends Settings {
  /** The time since the backup's header. */
  readonly elapsedMs: () => number;
}

/** What a finished backup contains and lacks. */
interface Taken {
  readonly userKeys: number;
  readonly isDuringRestore: boolean;
  /** Says why the backup lacks the settings. */
  readonly warning: string | undefined;
}

/** The entries of complete sections, and those among them that `du` counts. */
interface Counts {
  readonly keys: number;
  readonly userKeys: number;
}

interface Totals extends Counts {
  /** The number of complete sections. */
  readonly groups: number;
}

/** Yields encoded blocks. */
type Blocks<Result> = AsyncGenerator<Uint8Array, Result, undefined>;

const NO_SNAPSHOT =
  'the backup is not a snapshot: its partitions are of different moments, so it may hold a later write without an earlier one';

export const TAKEN_DURING_RESTORE =
  'the backup was taken during an unfinished restore, so it may lack keys that were restored later';

export async function* backupOf(
  core: ClientCore,
  layout: Layout,
  given: Settings,
  readTokens: () => Promise<TokenSet | undefined>,
): Blocks<Taken> {
  const { clock } = given;
  const startMs = clock.monotonicMs();
  const settings = { ...given, elapsedMs: () => Math.floor(clock.monotonicMs() - startMs) };
  yield encodeBlock({ type: 'begin', clusterId: layout.clusterId, madeMs: clock.wallMs() });
  const settingsSection = beginSettingsSection(settings.readClusterSettings);
  // This read overlaps the export, and is repeated afterwards if it fails.
  const usesDatabase1 = settings.usesDatabase1().catch(() => undefined);
  const pages = new MissingPages();
  const { obstacle, ...totals } = yield* resumeAfterSplit(() => keySections(core, settings, pages));
  // In a per-partition backup, a renamed collection's link and pages can be of different moments.
  const checkLinks = () => pages.areVoidInCluster(settings.readValue);
  const isWhole = obstacle === undefined || (await retryAsync(retries(settings), checkLinks, settings.signal));
  if (isWhole) yield encodeBlock({ type: 'group', group: ALL_ATTACHMENTS_SAVED });
  const { hasSeenRestore } = settings.restoreProbe;
  if (hasSeenRestore) yield encodeBlock({ type: 'group', group: DURING_RESTORE });
  const settingsWarning = yield* settingsSection;
  if ((await usesDatabase1) ?? (await retryAsync(retries(settings), settings.usesDatabase1, settings.signal)))
    yield encodeBlock({ type: 'group', group: REDIS_DATABASE_1 });
  const tokens = await retryAsync(retries(settings), readTokens, settings.signal);
  yield encodeBlock({ type: 'end', groups: totals.groups, keys: totals.keys, tokens, quotas: layout.quotas });
  const warning = withRestoreWarning(obstacle && fallbackWarning(obstacle, layout), hasSeenRestore);
  if (warning === undefined) settings.onKind('snapshot');
  else settings.onKind(obstacle === undefined ? 'snapshot' : 'per-partition', warning);
  return { userKeys: totals.userKeys, isDuringRestore: hasSeenRestore, warning: settingsWarning };
}

/**
 * Saves a cluster snapshot, or else the exports of the groups. `obstacle` is set if they are of different instants. It
 * may start again before its first export, because a mark that is saved twice does no harm.
 */
async function* keySections(
  core: ClientCore,
  settings: SectionSettings,
  pages: MissingPages,
): Blocks<Totals & { readonly obstacle?: KvorumError | undefined }> {
  const layout = core.layout as Layout;
  let obstacle: KvorumError | undefined;
  try {
    if (usesSnapshot(layout)) return { groups: 1, ...(yield* snapshotSection(core, settings)) };
  } catch (error) {
    if (!isObstacle(error)) throw error;
    if (dataGroups(core.layout ?? layout).length === 1) {
      // The export is as good a backup, but needs a quorum too.
      if (error.code === 'unavailable') throw error;
    } else if (settings.needsSnapshot ?? error.code !== 'unsupported') throw noSnapshot(error);
    else obstacle = error;
  }
  // Without an obstacle, the backup must be of one instant. If the only group is split, that needs a snapshot again.
  if (obstacle === undefined) {
    yield* marksBeforeExports(core, layout, settings);
    return { groups: 1, ...(yield* groupSection(core, Partition.of(layout, FIRST_GROUP), settings, pages)) };
  }
  yield* resumeAfterSplit(() => marksBeforeExports(core, core.layout as Layout, settings));
  return { ...(yield* groupSections(core, settings, pages)), obstacle };
}

/** The export of a single data group is consistent too, whatever its protocol, but it cannot be resumed. */
function usesSnapshot(layout: Layout): boolean {
  return dataGroups(layout).length > 1 || layout.groups.every(({ protocol }) => protocol === METADATA_PROTOCOL);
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

function snapshotSection(core: ClientCore, settings: SectionSettings): Blocks<Counts> {
  const { timeoutMs, notices, timings } = settings;
  let wasPauseTooShort = false;
  const mayPauseLong = (): boolean => wasPauseTooShort;
  const onSetback = (error: KvorumError): void => {
    wasPauseTooShort ||= error.code === 'conflict';
    notices.onSetback(error);
  };
  const read = (attempt: number) => exportSnapshot(core, settings, { attempt, timeoutMs, mayPauseLong, onSetback });
  const usual = retries(settings);
  const mayRetry: RetryPolicy['mayRetry'] = (error, attempt, pauseMs) =>
    error.code === 'conflict'
      ? attempt < timings.backupAttemptsMax
      : usual.mayRetry?.(error, attempt, pauseMs) === true;
  return section(ALL_GROUPS, read, { ...usual, mayRetry }, settings);
}

/** A record that is older than the backup and has no mark yet has its entries in every later export. */
async function* marksBeforeExports(core: ClientCore, layout: Layout, settings: Settings): Blocks<void> {
  const { signal, timeoutMs } = settings;
  const ask: AskGroup = async (group, query) => {
    const { address } = Partition.of(layout, group);
    const attempt = () => toPromise(submitting(core, query, { address }), signal, undefined, timeoutMs);
    return (await retryAsync(retries(settings), attempt, signal)).reply;
  };
  for await (const block of readMarks(await listMarkedIndexes(layout, ask), ask)) yield encodeBlock(block);
}

async function* groupSections(core: ClientCore, settings: SectionSettings, pages: MissingPages): Blocks<Totals> {
  const totals = { groups: 0, keys: 0, userKeys: 0 };
  const onProgress = (ofGroup: number): void => settings.onProgress(totals.keys + ofGroup);
  yield* walk(Partition.all(core.layout as Layout), async function* (partition) {
    const { keys, userKeys } = yield* groupSection(core, partition, { ...settings, onProgress }, pages);
    totals.groups += 1;
    totals.keys += keys;
    totals.userKeys += userKeys;
  });
  return totals;
}

/** Adds the saved entries to `pages`. */
function groupSection(
  core: ClientCore,
  partition: Partition,
  settings: SectionSettings,
  pages: MissingPages,
): Blocks<Counts> {
  const read = async function* (): AsyncGenerator<ExportBlock, void, undefined> {
    const ofAttempt = new MissingPages();
    for await (const block of exportGroup(core, partition, settings)) {
      if (block.type === 'entries')
        for (const { key, value } of block.entries.filter(isWorthSaving)) ofAttempt.add(key, value);
      yield block;
    }
    pages.addAll(ofAttempt);
  };
  return section(partition.group, read, retries(settings), settings);
}

/** Starts a new section for each attempt. Returns the counts of the complete one. */
async function* section(
  group: GroupId,
  read: (attempt: number) => AsyncIterable<ExportBlock | MarksBlock>,
  policy: RetryPolicy,
  { signal, onProgress, notices, restoreProbe, elapsedMs }: SectionSettings,
): Blocks<Counts> {
  // `retry` cannot run an attempt that yields blocks, so this loop calls its `backOff`.
  for (let attempt = 1; ; attempt += 1) {
    let keys = 0;
    let userKeys = 0;
    let revision = 0;
    try {
      yield encodeBlock({ type: 'group', group });
      // The section's instant comes after this, so no deadline moves to a later time.
      const delayMs = elapsedMs();
      for await (const block of restoreProbe.around(read(attempt))) {
        notices.onProgress();
        if (block.type === 'marks') {
          yield encodeBlock(block);
          continue;
        }
        revision = Math.max(revision, block.revision);
        if (block.type === 'entries') {
          const entries = block.entries.filter(isWorthSaving).map((entry) => withLongerTtl(entry, delayMs));
          keys += entries.length;
          userKeys += countUserKeys(entries);
          yield encodeBlock({ type: 'entries', entries });
        }
        onProgress(keys);
      }
      yield encodeBlock({ type: 'group-end', revision, keys });
      return { keys, userKeys };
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

function noSnapshot(cause: KvorumError): KvorumError {
  const remedy =
    'no backup was made. With --allow-per-partition (snapshot: false), a backup saves the partitions one by one instead, ' +
    'and may hold part of a transaction';
  return new KvorumError(cause.code, `${cause.detail}; ${remedy}`, { cause, symptom: cause.symptom });
}

function fallbackWarning({ detail }: KvorumError, layout: Layout): string {
  return `${NO_SNAPSHOT}${hasLog(layout) ? ', and part of a transaction' : ''}. Cause: ${detail}`;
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

function withLongerTtl(entry: BackupEntry, extraMs: number): BackupEntry {
  return entry.expiresInMs === undefined ? entry : { ...entry, expiresInMs: entry.expiresInMs + extraMs };
}

/** No lease survives a restore, and a key whose TTL has run out is about to be removed. */
function isWorthSaving({ lease, expiresInMs }: BackupEntry): boolean {
  return lease === undefined && expiresInMs !== 0;
}
