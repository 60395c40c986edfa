/** For Kvorum's own packages. These names may change in any release. */
export { Requests } from './procedures/requests.ts';
export { type Action, perform, performAll, type Steps } from './procedures/steps.ts';
export { type BodyRun, type KeyRead, transact, type TransactionHost } from './procedures/transaction.ts';
export { type ClusterSnapshot, hasNoInstant, openSnapshot } from './procedures/snapshot.ts';
