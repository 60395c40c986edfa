/**
 * Binds the operator's calls to a client: backup, restore, verify, inspect, cluster changes and tokens.
 */
import type { Address, Layout } from '@kvorum/common';
import { formatAddress, KvorumError, METADATA_GROUP } from '@kvorum/common';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import type { SavedMarks } from '../core/backup-blocks.ts';
import { DEFAULT_SETTINGS } from '../core/backup-settings.ts';
import { defaultClientTimings } from '../core/index.ts';
import { asking } from '../core/procedures/requests.ts';
import type { TokenRestore } from '../backup/token-backup.ts';
import { prepareTokenRestore, saveTokens } from '../backup/token-backup.ts';
import { enforceSecurity } from '../cluster/access/token-management.ts';
import { badRequest, checkFlag, checkSignal } from '../calls/options/arguments.ts';
import { abandonIn } from '../backup/abandon-restore.ts';
import type { BackupKind } from '../backup/check-backup.ts';
import type { BackupOptions, RestoreOptions, TakeBackupOptions } from '../backup/backup.ts';
import { backupOf, TAKEN_DURING_RESTORE, warningOf } from '../backup/backup.ts';
import { LEFT_DATABASE_1, restoreRedisDatabase, usesDatabase1 } from '../backup/redis-database.ts';
import { restoreMarks } from '../backup/saved-marks.ts';
import type { SettingsOutcome } from '../backup/saved-settings.ts';
import { readClusterSettings, restoreClusterSettings } from '../backup/saved-settings.ts';
import { retryAsync, toPromise } from '../calls/boundary/bridge.ts';
import type { Client } from './client.ts';
import { clusterChanges } from '../cluster/changes/cluster-changes.ts';
import type { ClusterOptions } from '../cluster/cluster.ts';
import type { ClusterContext } from '../cluster/status/survey.ts';
import type { Execute } from '../partitions/command-scope.ts';
import { withCommands } from '../partitions/command-scope.ts';
import type { ClientContext } from '../calls/context.ts';
import { exportRetries } from '../backup/export-group.ts';
import { finalizeUpgrade } from '../cluster/changes/finalize.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import { freeDeletedIfEmpty } from '../attachments/free-deleted.ts';
import { historyAdministration } from '../history/administer-history.ts';
import { reportRestore } from '../backup/report-restore.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import { parseNodeStatus } from '../cluster/status/node-status.ts';
import { countKeys } from '../keys/reads/range-reads.ts';
import { fenceForRestore } from '../backup/restore-fence.ts';
import type { RestoreTarget } from '../backup/restore.ts';
import { openBackup } from '../backup/open-backup.ts';
import { RestoreNotes } from '../history/restore-notes.ts';
import { RestoreProbe } from '../backup/restore-probe.ts';
import { restoreInto } from '../backup/restore.ts';
import { ttlsFromBackup, ttlsFromNow } from '../backup/restored-ttls.ts';
import type { SummaryOptions } from '../backup/summary.ts';
import { reportSummary, reportTokens } from '../backup/summary.ts';
import type { Verification } from '../backup/verify.ts';
import { verifyGroups } from '../backup/verify.ts';
import { WaitNotices } from '../backup/wait-notices.ts';
import { layoutWithQuotas, quotaAdministration } from '../cluster/usage/quotas.ts';
import { NO_QUOTAS, prepareQuotaRestore } from '../backup/restore-quotas.ts';
import { wholeScope } from '../calls/client-scope.ts';
import { storedResult } from '../calls/boundary/results.ts';
import { inOneLayout } from '../partitions/walk.ts';
import { CollectionTtls } from '../attachments/collection-ttls.ts';

const WITH_MARKS = 'a backup with unsettled records of an index';

const doNothing = (): void => undefined;

export function clusterCalls(context: ClientContext): Client['cluster'] {
  return {
    ...clusterChanges((options) => clusterContext(context, options)),
    ...historyAdministration(context, (options) => clusterContext(context, options)),
    ...quotaAdministration(context, (options) => clusterContext(context, options)),
    abandonRestore: async (options = {}) => abandonRestore(context, await clusterContext(context, options)),
    enforceSecurity: async (options = {}) => enforceSecurity(await clusterContext(context, options)),
    finalize: async (options = {}) => finalizeUpgrade(await clusterContext(context, options)),
  };
}

export async function clusterContext(context: ClientContext, options: ClusterOptions): Promise<ClusterContext> {
  const timeoutMs = context.timeoutOf(options);
  const signal = checkSignal(options);
  const { core, connections } = context;
  return { core, seeds: connections.seeds, layout: await context.ready(options), timeoutMs, signal };
}

export async function* backUp(
  context: ClientContext,
  options: TakeBackupOptions & SummaryOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { onWait = warnOfWait } = options;
  const wantsTokens = checkFlag('tokens', options.tokens) ?? true;
  const wantsSettings = checkFlag('settings', options.settings) ?? true;
  const needsSnapshot = checkFlag('snapshot', options.snapshot);
  // A stale layout would leave out quotas.
  const layout = await layoutWithQuotas(context, options);
  const { signal, timeoutMs } = options;
  const readValue = async (key: Uint8Array) =>
    (await context.call(() => ({ type: 'get', key }), { signal, timeoutMs }, storedResult))?.value;
  const settings = {
    ...backupSettings(context, options),
    needsSnapshot,
    readValue,
    readClusterSettings: async () =>
      wantsSettings ? readClusterSettings(context, layout, { signal, timeoutMs }) : DEFAULT_SETTINGS,
    usesDatabase1: () => usesDatabase1(context, { signal, timeoutMs }),
    restoreProbe: new RestoreProbe({
      core: context.core,
      seeds: [],
      layout,
      timeoutMs: context.timeoutOf(options),
      signal,
    }),
    notices: new WaitNotices(context.clock, onWait),
    onKind: options.onKind ?? warnOfKind,
  };
  const summary = yield* backupOf(context.core, layout, settings, async () => {
    const { set, report } = await saveTokens(await clusterContext(context, options), wantsTokens);
    reportTokens(report, options);
    return set;
  });
  reportSummary(summary, options);
  if (summary.isDuringRestore === true && options.onKind === undefined)
    throw new KvorumError(
      'conflict',
      `${TAKEN_DURING_RESTORE}; finish the restore, or accept such a backup with onKind`,
    );
}

export async function restore(
  context: ClientContext,
  read: () => AsyncIterable<Uint8Array>,
  options: RestoreOptions & SummaryOptions,
): Promise<number> {
  const { core } = context;
  const wantsTokens = checkFlag('tokens', options.tokens) ?? true;
  const wantsQuotas = checkFlag('quotas', options.quotas) ?? true;
  const wantsSettings = checkFlag('settings', options.settings) ?? true;
  const restartsTtls = wantsRestartedTtls(options);
  const settings = backupSettings(context, options);
  const { timeoutMs, signal, onProgress } = settings;
  const collections = new CollectionTtls();
  const backup = await openBackup(read, signal, { onEntries: (entries) => collections.add(entries) });
  options.onKind?.(backup.kind, warningOf(backup));
  if (core.layout === undefined) await context.ready(options);
  const notes = await RestoreNotes.read(context, options);
  const prepare = async () =>
    prepareTokenRestore(await clusterContext(context, options), backup.tokens, wantsTokens, notes);
  const tokens = await retryAsync(exportRetries(settings), prepare, signal);
  core.goBeyond(backup.revision);
  if (backup.hasHiddenKeys === true) await layoutWithLog(context, 'a backup with hidden keys', { timeoutMs, signal });
  if (backup.hasMarks === true) await layoutWithLog(context, WITH_MARKS, { timeoutMs, signal });
  const quotas = wantsQuotas
    ? await prepareQuotaRestore(context, await clusterContext(context, options), backup.quotas ?? [], notes)
    : NO_QUOTAS;
  const ttls = restartsTtls ? ttlsFromNow(context.clock) : ttlsFromBackup(backup, collections, context.clock);
  let outcome: SettingsOutcome | undefined;
  const restoreBy = (layout: Layout, execute: Execute): Promise<number> => {
    const target: RestoreTarget = {
      layout,
      execute,
      countKeys: () => countKeys(wholeScope(context), { timeoutMs, signal }),
      countHiddenKeys: () =>
        countKeys(wholeScope(context), { from: SAVED_HIDDEN_KEYS.start, to: SAVED_HIDDEN_KEYS.end, timeoutMs, signal }),
      freeDeleted: () => freeDeletedIfEmpty(context, { timeoutMs, signal }),
      fence: (groups) => fenceForRestore(execute, groups, backup, context.clock.wallMs()),
      prepareSettings: async () => {
        await restoreRedisDatabase(context, backup.usesDatabase1 === true, notes, { timeoutMs, signal });
        const saved = backup.settings ?? DEFAULT_SETTINGS;
        if (wantsSettings) outcome = await restoreClusterSettings(context, saved, notes, { timeoutMs, signal });
      },
      mergeSettings: async () => {
        await quotas.install?.();
        await tokens.merge();
      },
    };
    return restoreInto(target, backup, onProgress, ttls);
  };
  const expired = await inOneLayout(context, options, (layout) =>
    withCommands(core, layout, { timeoutMs, signal }, (execute) => restoreBy(layout, execute)),
  );
  reportRestore(
    backup,
    { expired, tokens: await tokens.finish(), removedTokens: tokens.removed, quotas, settings: outcome },
    options,
  );
  return backup.keys;
}

/** To undo what restores have set is to restore the settings, quotas and tokens of a backup that has none. */
async function abandonRestore(context: ClientContext, cluster: ClusterContext): Promise<void> {
  const { core, clock } = context;
  const options = { timeoutMs: cluster.timeoutMs, signal: cluster.signal };
  // Only an admin can undo them, and this read refuses anybody else before a key is deleted.
  if ((await RestoreNotes.read(context, options)).names.some((name) => name !== LEFT_DATABASE_1))
    await readClusterSettings(context, cluster.layout, options);
  let tokens: TokenRestore | undefined;
  const undoSettings = async (): Promise<void> => {
    const notes = await RestoreNotes.read(context, options);
    if (notes.get(LEFT_DATABASE_1) !== undefined) await restoreRedisDatabase(context, true, notes, options);
    await restoreClusterSettings(context, DEFAULT_SETTINGS, notes, options);
    await (await prepareQuotaRestore(context, cluster, [], notes)).install?.();
    tokens = await prepareTokenRestore(cluster, undefined, true, notes);
    await tokens.merge();
  };
  await inOneLayout(context, options, (layout) =>
    withCommands(core, layout, options, (execute) => {
      const fence: RestoreTarget['fence'] = (groups) =>
        fenceForRestore(execute, groups, { revision: 0, madeMs: 0 }, clock.wallMs());
      return abandonIn({ layout, execute, fence, undoSettings });
    }),
  );
  await tokens?.finish();
}

/** Sets saved marks for a partial restore. */
export async function setMarks(context: ClientContext, marks: SavedMarks, options: CallOptions): Promise<void> {
  await layoutWithLog(context, WITH_MARKS, options);
  const limits = { timeoutMs: context.timeoutOf(options), signal: options.signal };
  await inOneLayout(context, options, (layout) =>
    withCommands(context.core, layout, limits, (execute) => restoreMarks(layout, execute, marks)),
  );
}

function wantsRestartedTtls(options: RestoreOptions): boolean {
  const restarts = checkFlag('restartTtls', options.restartTtls);
  if (restarts !== undefined && restarts === options.ttlsFromBackup)
    throw badRequest('restartTtls and ttlsFromBackup contradict each other; pass one of them');
  return restarts ?? options.ttlsFromBackup === false;
}

function warnOfKind(kind: BackupKind, warning?: string): void {
  if (kind !== 'snapshot' && warning !== undefined)
    process.emitWarning(warning, { type: 'KvorumWarning', code: 'KVORUM_BACKUP_NO_SNAPSHOT' });
}

function warnOfWait(message: string): void {
  process.emitWarning(message, { type: 'KvorumWarning', code: 'KVORUM_BACKUP_WAITING' });
}

export async function verify(context: ClientContext, options: BackupOptions): Promise<Verification> {
  if (context.core.layout === undefined) await context.ready(options);
  const { groups } = context.core.layout as Layout;
  const ofKeys = groups.filter(({ id }) => id !== METADATA_GROUP);
  return verifyGroups(context.core, ofKeys, backupSettings(context, options));
}

function backupSettings(context: ClientContext, options: BackupOptions) {
  const { signal, onProgress = doNothing } = options;
  return {
    timeoutMs: context.timeoutOf(options),
    signal,
    onProgress,
    timings: defaultClientTimings,
    clock: context.clock,
  };
}

export async function inspect(context: ClientContext, address: Address, options: CallOptions): Promise<NodeStatus> {
  const { core, connections } = context;
  const request = asking(core, address, { type: 'status' }, context.timeoutOf(options));
  const { answer } = await toPromise(request, options.signal, 'the status request');
  if (answer instanceof KvorumError) {
    const trouble = connections.transport.trouble(address);
    const message = trouble === undefined ? answer.message : connections.describeTrouble(address);
    throw new KvorumError(trouble?.otherVersion ? 'unsupported-version' : answer.code, message);
  }
  const name = formatAddress(address);
  if (answer.type === 'refused') throw new KvorumError(answer.code, `${name}: ${answer.message}`);
  const status = answer.type === 'status' ? parseNodeStatus(answer.json) : undefined;
  if (status === undefined) throw new KvorumError('unavailable', `${name}: the server sent a malformed status`);
  return status;
}
