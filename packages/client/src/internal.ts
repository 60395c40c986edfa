/** For Kvorum's own packages. These names may change in any release. */
export { changeText, recoveredText, splitProgressText } from './cluster/status/change-view.ts';
export type { ClusterView, NodeView } from './cluster/status/cluster-view.ts';
export { viewCluster } from './cluster/status/cluster-view.ts';
export { diskStateOf } from './cluster/status/disk-warnings.ts';
export type { GroupState, GroupView } from './cluster/status/group-views.ts';
export type { Finding, Health } from './cluster/status/health.ts';
export type { IndexBacklog } from './cluster/status/index-backlog.ts';
export type { LeadersView } from './cluster/status/leaders-view.ts';
export type { NodeAnswer } from './cluster/status/node-answer.ts';
export { awaitsRaise } from './cluster/status/old-version.ts';
export type { Outage } from './cluster/status/outages.ts';
export { viewQuotas } from './cluster/status/quota-view.ts';
export type { BackupView, RevertView } from './cluster/status/recovery-view.ts';
export { viewStartup } from './cluster/status/startup-view.ts';
export type { Inspector } from './cluster/status/status-collector.ts';
export { askThrough, StatusCollector } from './cluster/status/status-collector.ts';
export { surveyCluster, surveyServers } from './cluster/status/survey.ts';
export type { TransactionView } from './cluster/status/transaction-view.ts';
export type { VersionView } from './cluster/status/version-view.ts';
export { revisionSeenBy } from './core/state/group-channel.ts';
export { checkBackup } from './backup/check-backup.ts';
export { TAKEN_DURING_RESTORE, warningOf } from './backup/backup.ts';
export type { Caller, PooledClient } from './gateway/client-pool.ts';
export { ClientPool } from './gateway/client-pool.ts';
export type { Slot } from './gateway/gate.ts';
export { Gate } from './gateway/gate.ts';
export type { NodeScrub } from './cluster/scrub.ts';
export type { NodeClients } from './cluster/status/survey-clients.ts';
export { hasNoInstant } from './core/procedures/snapshot.ts';
export {
  accessTokenOf,
  clientsOf,
  recordBackup,
  restoreMarksOf,
  scanWholeOf,
  scrubNodesOf,
} from './client/internal-calls.ts';
export type { RecordRead, TransactionParts } from './gateway/transaction-parts.ts';
export { transactionPartsOf } from './gateway/transaction-parts.ts';
export { Partition } from './partitions/partition.ts';
export type { Reservation } from './core/procedures/reservation.ts';
export { isSnapshot } from './core/procedures/snapshot-read.ts';
export { hasLog } from './core/data-path/admission.ts';
export { digestOf, idempotencyKeyExpiryMs, isDatedKey } from './keys/writes/idempotency-key.ts';
export { type FileKind, fileKindOf, FROM_CONSUL, FROM_ETCD } from './backup/file-kinds.ts';
export { momentOf } from './history/moment.ts';
export { type ConnectionUrl, formatConnectionUrl, isConnectionUrl } from './calls/options/connection-url.ts';
export { resolveTarget, type Target, URL_VARIABLE } from './calls/options/target.ts';
export { missingPagesText } from './attachments/missing-pages.ts';
export { openBackup, savedBlocksOf } from './backup/open-backup.ts';
export type { SavedMarks } from './core/backup-blocks.ts';
export type { BackupFacts } from './backup/check-backup.ts';
export type { BackupEntry } from './backup/backup-file.ts';
export { asStored, storedValueOf } from './calls/boundary/large-redis-values.ts';
export { omittingIndexKeys } from './calls/options/omit-index-keys.ts';
export { indexRootOf, indexSeparatorAfter, namesIndexKeys } from './records/indexes/index-listing.ts';
export { unlessForeign } from './keys/reads/unless-foreign.ts';
export type { WholeResult } from './attachments/whole-scan.ts';
export type { KeyStep } from './core/procedures/large-transaction.ts';
export { formOf } from './core/procedures/transaction-form.ts';
export { forEachInSlices } from './calls/boundary/time-slices.ts';
export { BoundedWriter, type Bounds, finishAll } from './calls/boundary/bounded-writer.ts';
export { KeyQueue } from './calls/key-queue.ts';
export { nextAction } from './core/procedures/contention.ts';
export { bufferedBytesOf } from './coordination/watch/open-watch.ts';
export { ALL_ATTACHMENTS_SAVED, DURING_RESTORE, REDIS_DATABASE_1, SALVAGED } from './core/backup-blocks.ts';
export { eventFlagsIn, type SavedSettings, settingsBlocks } from './core/backup-settings.ts';
export { ageOf, hasExpired, ttlAfter } from './backup/restored-ttls.ts';
export { countUserKeys, keyCounts } from './backup/key-counts.ts';
export { ON_SUMMARY, type Summary, type SummaryOptions } from './backup/summary.ts';
export { connectAllowingExit, createRootClient } from './client/connect.ts';
export { isFileUrl, looksLikeAddress, pathOfFileUrl } from './calls/options/directory-path.ts';
export type { Directory } from './embedded/directory.ts';
export { openDirectory } from './embedded/open-directory.ts';
export type { RedisEndpoint } from './client/redis-endpoint.ts';
export { visitDirectory } from './embedded/visit-directory.ts';
export { isPlainObject } from './calls/options/arguments.ts';
export { refuseUnknownOptions } from './calls/options/unknown-options.ts';
export { backgroundClock, delay } from './adapters/system-clock.ts';
