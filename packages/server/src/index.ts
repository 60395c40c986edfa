/// <reference types="node" preserve="true" />
/** What others may use of the server besides its core: the adapters, for whoever composes a node in-process. */
export { refusalByOrigin } from './adapters/http/origin-check.ts';
export * from './adapters/storage/data-directory.ts';
export type { StorageOptions } from './adapters/storage/log-storage.ts';
export * from './adapters/storage/storages.ts';
export { syncDirectory } from './adapters/storage/sync-directory.ts';
