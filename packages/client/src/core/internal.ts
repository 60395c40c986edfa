/** For Kvorum's own packages. These names may change in any release. */
export { LargeTransaction } from './procedures/large-transaction.ts';
export { readHost } from './procedures/read-host.ts';
export { Requests } from './procedures/requests.ts';
export { Reservation } from './procedures/reservation.ts';
export { type KeyRead, type KeyReader, type ReadHost, readSnapshot } from './procedures/snapshot-read.ts';
export { addressesOf, addressOfKey, GroupSplitError, heirsAfter } from './routing/addresses.ts';
export { type Action, perform, performAll, type Steps } from './steps/steps.ts';
export { type BodyRun, transact, type TransactionHost } from './procedures/transaction.ts';
export { type ClusterSnapshot, hasNoInstant, openSnapshot } from './procedures/snapshot.ts';
