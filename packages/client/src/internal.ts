/** For Kvorum's own packages. These names may change in any release. */
export { surveyMembers } from './api/cluster/survey.ts';
export { revisionSeenBy } from './core/group-channel.ts';
export type { TransactionView } from './api/cluster/transaction-view.ts';
export { stuckIntentText, viewTransactions } from './api/cluster/transaction-view.ts';
export { checkBackup, warningOf } from './api/backup.ts';
