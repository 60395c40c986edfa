/** For Kvorum's own packages. These names may change in any release. */
export type { NodeFault } from './api/cluster/node-faults.ts';
export { nodeFaults } from './api/cluster/node-faults.ts';
export { clockSkewText, foreseenFaults } from './api/cluster/node-warnings.ts';
export type { Outage } from './api/cluster/outages.ts';
export { viewOutages } from './api/cluster/outages.ts';
export type { LeadersView } from './api/cluster/leaders-view.ts';
export { viewLeaders } from './api/cluster/leaders-view.ts';
export { viewQuotas } from './api/cluster/quota-view.ts';
export type { BackupView, RevertView } from './api/cluster/recovery-view.ts';
export { missedBackupsText, viewBackup, viewRevert } from './api/cluster/recovery-view.ts';
export { surveyMembers } from './api/cluster/survey.ts';
export { revisionSeenBy } from './core/state/group-channel.ts';
export type { TransactionView } from './api/cluster/transaction-view.ts';
export { stuckIntentText, viewTransactions } from './api/cluster/transaction-view.ts';
export { checkBackup } from './api/backup/check-backup.ts';
export { TAKEN_DURING_RESTORE, warningOf } from './api/backup/backup.ts';
export type { Caller, PooledClient } from './gateway/client-pool.ts';
export { ClientPool } from './gateway/client-pool.ts';
export type { Slot } from './gateway/gate.ts';
export { Gate } from './gateway/gate.ts';
export type { NodeScrub } from './api/cluster/scrub.ts';
export type { NodeClients } from './api/cluster/survey-clients.ts';
export { hasNoInstant } from './core/procedures/snapshot.ts';
export { accessTokenOf, clientsOf, createRootClient, recordBackup, scanWholeOf, scrubNodesOf } from './api/connect.ts';
export type { RecordRead, TransactionParts } from './gateway/transaction-parts.ts';
export { transactionPartsOf } from './gateway/transaction-parts.ts';
export type { Reservation } from './core/procedures/reservation.ts';
export { isSnapshot } from './core/procedures/snapshot-read.ts';
export {
  digestOf,
  hasIdempotencyKeys,
  idempotencyKeyExpiryMs,
  isIdempotencyKey,
} from './api/writes/idempotency-key.ts';
export { type FileKind, fileKindOf, FROM_CONSUL, FROM_ETCD } from './api/backup/file-kinds.ts';
export { momentOf } from './api/history/moment.ts';
export { type ConnectionUrl, formatConnectionUrl, isConnectionUrl } from './api/options/connection-url.ts';
export { resolveTarget, type Target, URL_VARIABLE } from './api/options/target.ts';
export { type Risk, riskOf } from './api/options/risky-options.ts';
export { IncompleteRestore, missingPagesText } from './api/backup/missing-pages.ts';
export { openBackup, savedEntriesOf } from './api/backup/open-backup.ts';
export type { BackupFacts } from './api/backup/check-backup.ts';
export type { BackupEntry } from './api/backup/backup-file.ts';
export { unlessForeign } from './api/pages/unless-foreign.ts';
export type { WholeResult } from './api/reads/whole-scan.ts';
export type { KeyStep } from './core/procedures/large-transaction.ts';
export { formOf } from './core/procedures/transaction-form.ts';
export { forEachInSlices } from './api/calls/time-slices.ts';
export { KeyQueue } from './api/key-queue.ts';
export { nextAction } from './core/procedures/contention.ts';
export { bufferedBytesOf } from './api/watch/open-watch.ts';
export { ALL_ATTACHMENTS_SAVED, SALVAGED } from './core/backup-blocks.ts';
export { eventFlagsIn, type SavedSettings, settingsBlocks } from './core/backup-settings.ts';
export { ageOf, hasExpired, ttlAfter } from './api/backup/restored-ttls.ts';
export { countUserKeys, keyCounts, ON_SUMMARY, type Summary, type SummaryOptions } from './api/backup/summary.ts';
export { connectAllowingExit } from './api/connect.ts';
export { connectEmbedded, type HeldServer } from './api/connect-embedded.ts';
export { refuseUnknownOptions } from './api/options/unknown-options.ts';
export { backgroundClock, delay } from './adapters/system-clock.ts';
