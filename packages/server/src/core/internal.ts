/** For Kvorum's own packages. These names may change in any release. */
export { STALE_ROUNDS } from './replication/contention/intent-waits.ts';
export type { Silence } from './messages/peer-protocol.ts';
export { SYNC_WINDOW_MS } from './cluster/peers/disk-speed.ts';
export { isReadOnDemand, isTallies } from './state/side-records.ts';
export { storedCounts } from './state/stored-counts.ts';
export { COLD } from './storage/cold-read.ts';
export type { DiskSpace, Prefetch } from './storage/storage-ports.ts';
export { lookUpSealed } from './storage/look-up.ts';
export { MemoryShadows, writeAll } from './storage/memory-shadows.ts';
export { decodeLog } from './storage/log-record.ts';
export { FORGET_ROUNDS } from './features/transactions/finisher.ts';
