export { type BackupEntry, encodeBlock as encodeBackupBlock } from './backup-blocks.ts';
export * from './client-core.ts';
export * from './levels.ts';
export type { Answer, OnPushed, ReplyStream } from './node-link.ts';
export type { Call, Done, KeyOperation, Operation, OperationResult } from './task.ts';
export type { ClientPorts, ConnectionEvent } from './routes.ts';
export { type ClientTimings, defaultClientTimings } from './timings.ts';
