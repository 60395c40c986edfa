/// <reference types="node" preserve="true" />
/** The adapters that the server exports besides its core, for programs that compose a node in-process. */
export { refusalByOrigin } from './adapters/http/origin-check.ts';
export { unblockTerminal } from './adapters/logs/unblock-terminal.ts';
export type { DataDirectory } from './adapters/storage/data-directory.ts';
export { claimDirectory, DirectoryInUse, DirectoryUnusable, runningOwner } from './adapters/storage/data-directory.ts';
export { hideFromGit } from './adapters/storage/ignored-directory.ts';
export type { StorageOptions } from './adapters/storage/log-storage.ts';
export type { StorageEvents, Storages } from './adapters/storage/storages.ts';
export { checkState, logRecord, openStorages, readLogRecord } from './adapters/storage/storages.ts';
export { makeDirectory, syncDirectory } from './adapters/storage/sync-directory.ts';
