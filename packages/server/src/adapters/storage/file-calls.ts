/** The calls of Node.js on which storage-files.ts is built. By default they run in the thread pool of libuv. */
import type { Stats } from 'node:fs';
import { close, write } from 'node:fs';
import { readdir, rename, stat, truncate, unlink } from 'node:fs/promises';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import { openFile } from '@kvorum/client/open-file/internal';

/** The subset of `FileHandle` that storage uses. */
export interface OpenFile {
  readonly fd: number;
  read(into: Buffer, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
  datasync(): Promise<void>;
  sync(): Promise<void>;
  truncate(): Promise<void>;
  close(): Promise<void>;
}

export interface FileCalls {
  open(file: string, flags: string | number, mode?: number): Promise<OpenFile>;
  readdir(directory: string): Promise<string[]>;
  rename(from: string, to: string): Promise<void>;
  stat(file: string): Promise<Stats>;
  truncate(file: string, bytes: number): Promise<void>;
  unlink(file: string): Promise<void>;
  /** Returns the number of bytes written. */
  write(file: OpenFile, bytes: Uint8Array, position: number): Promise<number>;
  /**
   * Closes the descriptor of a view. Closing a large, removed file is slow, because the system frees its space only
   * then.
   */
  close(descriptor: number): void;
}

/** Waits for files that another program holds. Only calls that name a file are retried, so no write or sync is. */
export function outlastingHolds(calls: FileCalls): FileCalls {
  return {
    ...calls,
    open: (...args) => retryIfHeld(() => calls.open(...args)),
    rename: (...args) => retryIfHeld(() => calls.rename(...args)),
    truncate: (...args) => retryIfHeld(() => calls.truncate(...args)),
    unlink: (...args) => retryIfHeld(() => calls.unlink(...args)),
  };
}

export const pooledCalls: FileCalls = {
  open: openFile,
  readdir,
  rename,
  stat,
  truncate,
  unlink,
  // The same as `FileHandle.write`, which takes a quarter more CPU time.
  write: ({ fd }, bytes, position) =>
    new Promise((resolve, reject) => {
      write(fd, bytes, 0, bytes.length, position, (error, written) => {
        if (error === null) resolve(written);
        else reject(error);
      });
    }),
  close,
};
