/// <reference types="node" preserve="true" />
/** What others may use of the server besides its core: the adapters, for whoever composes a node in-process. */
export { refusalByOrigin } from './adapters/http/origin-check.ts';
export { unblockTerminal } from './adapters/logs/unblock-terminal.ts';
export type { DataDirectory } from './adapters/storage/data-directory.ts';
export { claimDirectory, DirectoryInUse, DirectoryUnusable, runningOwner } from './adapters/storage/data-directory.ts';
export type { StorageOptions } from './adapters/storage/log-storage.ts';
export type { StorageEvents, Storages } from './adapters/storage/storages.ts';
export { checkState, logRecord, openStorages, readLogRecord } from './adapters/storage/storages.ts';
export { makeDirectory, syncDirectory } from './adapters/storage/sync-directory.ts';
