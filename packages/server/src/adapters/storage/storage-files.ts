/**
 * The file system interface of the storage engine. It has few calls, so that a test can replace it and model a power
 * failure during each.
 */
import { constants, existsSync, openSync, readSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { CorruptRecord } from '../../core/index.ts';
import { directView } from './direct-view.ts';
import { asNoRoom } from './disk-room.ts';
import type { FileCalls, OpenFile } from './file-calls.ts';
import { outlastingHolds, pooledCalls } from './file-calls.ts';
import { canSyncDirectories, makeDirectory, syncPath } from './sync-directory.ts';

/** The files of one directory. Every call rejects with the system's error. */
export interface StorageFiles {
  names(): Promise<string[]>;
  /** Fills the buffer from the start of the file. Rejects with CorruptRecord if the disk cannot read it. */
  read(name: string, into: Buffer): Promise<void>;
  /** Returns the file's size in bytes. */
  size(name: string): Promise<number>;
  /**
   * Creates a zero-filled file of this size, whose contents are on disk when this resolves. Rejects with NoRoom if the
   * disk is full.
   */
  create(name: string, bytes: number): Promise<void>;
  open(name: string): Promise<StorageFile>;
  /** Creates an empty file, whose writes are durable only after `sync`. */
  make(name: string): Promise<FreshFile>;
  /** Opens immutable bytes for synchronous reads. The view stays readable after the file is removed. */
  view(name: string, options?: { readonly isDirect: boolean }): StorageView;
  /** Replaces any file that has the new name. */
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  /** Whether the file has another name, as in a copy that was made with hard links. */
  isShared(name: string): Promise<boolean>;
  /** Shortens a file. A power failure may undo that. */
  truncate(name: string, bytes: number): Promise<void>;
  /** Syncs the directory. Until then, a power failure may undo the creation, renaming or removal of a file. */
  syncNames(): Promise<void>;
  /** Returns the path by which errors name the file. */
  pathOf(name: string): string;
}

export interface StorageFile {
  /**
   * Returns the number of bytes written, which may be fewer than requested. They are on disk then, except in a
   * `FreshFile`.
   */
  write(bytes: Uint8Array, position: number): Promise<number>;
  close(): Promise<void>;
}

export interface FreshFile extends StorageFile {
  sync(): Promise<void>;
}

export interface StorageView {
  /** The descriptor of a real file, for reads by other threads. */
  readonly descriptor?: number;
  /**
   * Fills `into` from this position. Throws CorruptRecord if the disk cannot read it, or if the file ends too early.
   */
  read(into: Uint8Array, position: number): void;
  close(): void;
}

/**
 * The size of the pieces in which files are zero-filled. Linux caches a file in pieces as large as the writes that made
 * it, and counts a small change as a write of the whole piece when it throttles and reports a process's I/O.
 */
const PIECE_BYTES = 8 * 1024;
/**
 * The number of pieces in the first batch. A commit queues behind one batch of pieces in the thread pool. Each batch
 * also waits for the event loop, so a slow one is followed by larger ones.
 */
const PIECES_AT_ONCE = 64;
const SLOW_PIECES_AT_ONCE = 1024;
const SLOW_BATCH_MS = 50;

/** The files of a real directory, which is made if it is missing. */
export function openFiles(directory: string, calls = pooledCalls): StorageFiles {
  makeDirectory(directory);
  return filesOf(directory, outlastingHolds(calls));
}

/** Opens a directory for a reader. Writes to the files that `open` returns appear to succeed, but do nothing. */
export function viewFiles(directory: string): StorageFiles {
  const unwritten: StorageFile = { write: ({ length }) => Promise.resolve(length), close: () => Promise.resolve() };
  const names = (): Promise<string[]> => (existsSync(directory) ? readdir(directory) : Promise.resolve([]));
  return {
    ...filesOf(directory, pooledCalls),
    names,
    open: () => Promise.resolve(unwritten),
    syncNames: () => Promise.resolve(),
  };
}

function filesOf(directory: string, calls: FileCalls): StorageFiles {
  const pathOf = (name: string): string => path.join(directory, name);
  return {
    pathOf,
    names: () => calls.readdir(directory),
    read: async (name, into) => {
      const handle = await calls.open(pathOf(name), 'r');
      try {
        for (let at = 0; at < into.length;) {
          const { bytesRead } = await handle.read(into, at, into.length - at, at).catch((error: Error) => {
            throw new CorruptRecord(`${pathOf(name)} cannot be read at offset ${at}: ${error.message}`);
          });
          if (bytesRead === 0) throw new CorruptRecord(`${pathOf(name)} became shorter while it was read`);
          at += bytesRead;
        }
      } finally {
        await handle.close();
      }
    },
    size: async (name) => (await calls.stat(pathOf(name))).size,
    create: async (name, bytes) => {
      const handle = await calls.open(pathOf(name), 'w', 0o600).catch(orNoRoom);
      try {
        await fillWithZeros(fileOf(handle, calls), bytes);
        await handle.datasync();
      } catch (error) {
        // Frees the space that the failed attempt has taken.
        await handle.truncate().catch(() => undefined);
        throw asNoRoom(error);
      } finally {
        await handle.close();
      }
    },
    open: (name) => openDurable(pathOf(name), calls),
    make: async (name) => {
      const handle = await calls.open(pathOf(name), 'w', 0o600).catch(orNoRoom);
      return { ...fileOf(handle, calls), sync: () => handle.datasync().catch(orNoRoom) };
    },
    view: (name, options) => {
      const view = viewOf(pathOf(name), calls);
      return options?.isDirect === true ? directView(pathOf(name), view) : view;
    },
    rename: async (from, to) => {
      await calls.rename(pathOf(from), pathOf(to));
      // Where directories cannot be synced, the file is synced instead. Windows flushes only a file that is open for
      // writing.
      if (!canSyncDirectories()) await syncPath(pathOf(to), 'r+', calls);
    },
    remove: (name) => calls.unlink(pathOf(name)),
    isShared: async (name) => (await calls.stat(pathOf(name))).nlink > 1,
    truncate: (name, bytes) => calls.truncate(pathOf(name), bytes),
    syncNames: async () => {
      if (canSyncDirectories()) await syncPath(directory, 'r', calls);
    },
  };
}

/**
 * Opens a file whose writes resolve only once they are durable. On Linux O_DSYNC does that in one system call. On macOS
 * it leaves the bytes in the drive's cache, and on Windows Node.js does not have it. There every write is followed by
 * `datasync`, which is F_FULLFSYNC on macOS and FlushFileBuffers on Windows.
 */
async function openDurable(file: string, calls: FileCalls): Promise<StorageFile> {
  if (process.platform === 'linux')
    return fileOf(await calls.open(file, constants.O_WRONLY | constants.O_DSYNC), calls);
  const handle = await calls.open(file, constants.O_WRONLY);
  const unsynced = fileOf(handle, calls);
  return {
    ...unsynced,
    write: async (bytes, position) => {
      const written = await unsynced.write(bytes, position);
      await handle.datasync();
      return written;
    },
  };
}

async function fillWithZeros(file: StorageFile, bytes: number): Promise<void> {
  const zeros = Buffer.alloc(PIECE_BYTES);
  for (let at = 0, piecesMax = PIECES_AT_ONCE; at < bytes;) {
    const startMs = performance.now();
    const pieces: Promise<void>[] = [];
    for (; at < bytes && pieces.length < piecesMax; at += PIECE_BYTES)
      pieces.push(writeAll(file, zeros.subarray(0, bytes - at), at));
    // After a failure, the other writes must have ended too before anything else is done with the file.
    const failed = (await Promise.allSettled(pieces)).find(({ status }) => status === 'rejected');
    if (failed?.status === 'rejected') throw failed.reason;
    if (performance.now() - startMs > SLOW_BATCH_MS) piecesMax = SLOW_PIECES_AT_ONCE;
  }
}

function orNoRoom(error: unknown): never {
  throw asNoRoom(error);
}

function fileOf(handle: OpenFile, calls: FileCalls): StorageFile {
  return { write: (bytes, position) => calls.write(handle, bytes, position), close: () => handle.close() };
}

function viewOf(file: string, calls: FileCalls): StorageView {
  if (!existsSync(file)) throw new CorruptRecord(`${file} is missing`);
  const descriptor = openSync(file, 'r');
  return {
    descriptor,
    read: (into, position) => {
      for (let at = 0; at < into.length;) {
        let read = 0;
        try {
          read = readSync(descriptor, into, at, into.length - at, position + at);
        } catch (error) {
          const { message } = error as Error;
          throw new CorruptRecord(`${file} cannot be read at offset ${position + at}: ${message}`);
        }
        if (read === 0) throw new CorruptRecord(`${file} is corrupt: it ends at offset ${position + at}`);
        at += read;
      }
    },
    close: () => calls.close(descriptor),
  };
}

/** Pads the number, so that names sort in numeric order. */
export function numberedName(kind: string, number: number): string {
  return `${kind}-${`${number}`.padStart(12, '0')}`;
}

export async function writeAll(file: StorageFile, bytes: Uint8Array, position: number): Promise<void> {
  let done = 0;
  while (done < bytes.length) done += await file.write(bytes.subarray(done), position + done);
}
