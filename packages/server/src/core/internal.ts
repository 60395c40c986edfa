/** For Kvorum's own packages. These names may change in any release. */
export type { Silence } from './peer-protocol.ts';
export type { DiskSpace } from './storage/storage-ports.ts';
