/** For Kvorum's own packages. These names may change in any release. */
export { clockSkewText, foreseenFaults } from './api/cluster/node-warnings.ts';
export { surveyMembers } from './api/cluster/survey.ts';
export { revisionSeenBy } from './core/group-channel.ts';
export type { TransactionView } from './api/cluster/transaction-view.ts';
export { stuckIntentText, viewTransactions } from './api/cluster/transaction-view.ts';
export { checkBackup, warningOf } from './api/backup.ts';
export type { Caller, PooledClient } from './api/client-pool.ts';
export { ClientPool } from './api/client-pool.ts';
export type { Turn } from './api/gate.ts';
export { Gate } from './api/gate.ts';
export type { NodeClients } from './api/cluster/survey-clients.ts';
export { accessTokenOf, clientsOf, scanWholeOf, transactionPartsOf } from './api/connect.ts';
export type { RecordRead, TransactionParts } from './api/transactions/transaction-parts.ts';
export type { Reservation } from './core/procedures/reservation.ts';
export { isSnapshot } from './core/procedures/snapshot-read.ts';
export { digestOf, hasIdempotencyKeys, idempotencyKeyExpiryMs } from './api/writes/idempotency-key.ts';
export { type FileKind, fileKindOf, FROM_CONSUL, FROM_ETCD } from './api/file-kinds.ts';
