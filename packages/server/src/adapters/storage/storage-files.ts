/**
 * What storage asks of the file system: few calls, so that a test can stand in for it and know what a power failure leaves of each.
 */
import { constants, existsSync, openSync, readSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { CorruptRecord } from '../../core/index.ts';
import { asNoRoom } from './disk-room.ts';
import type { FileCalls, OpenFile } from './file-calls.ts';
import { pooledCalls } from './file-calls.ts';
import { canSyncDirectories, makeDirectory, syncPath } from './sync-directory.ts';

/** The files of one directory. Every call rejects with the system's error. */
export interface StorageFiles {
  names(): Promise<string[]>;
  /** Fills the buffer with what the file begins with. Throws CorruptRecord for what the disk cannot read. */
  read(name: string, into: Buffer): Promise<void>;
  /** In bytes. */
  size(name: string): Promise<number>;
  /** Makes a file of so many zeros, which is on disk when it returns. Rejects with NoRoom if there is none for it. */
  create(name: string, bytes: number): Promise<void>;
  open(name: string): Promise<StorageFile>;
  /** Makes an empty file. What is written to it is on disk once it was synced. */
  make(name: string): Promise<FreshFile>;
  /** For bytes that are never written again. What is read of it stays there, also when the file is removed. */
  view(name: string): StorageView;
  /** Replaces what has the new name. */
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  /** Whether the file has another name, as in a copy that was made with hard links. */
  isShared(name: string): Promise<boolean>;
  /** Shortens a file. A power failure may undo that. */
  truncate(name: string, bytes: number): Promise<void>;
  /** Until then a power failure may take back what was created, renamed and removed. */
  syncNames(): Promise<void>;
  /** How errors name a file. */
  pathOf(name: string): string;
}

export interface StorageFile {
  /** Returns how many of the bytes it has written, which may be fewer than asked for; on disk, but for a fresh file. */
  write(bytes: Uint8Array, position: number): Promise<number>;
  close(): Promise<void>;
}

export interface FreshFile extends StorageFile {
  sync(): Promise<void>;
}

export interface StorageView {
  /** Of a real file, for other threads. */
  readonly descriptor?: number;
  /** Fills the bytes with what stands there. Throws CorruptRecord for what the disk cannot read, and behind the end. */
  read(into: Uint8Array, position: number): void;
  close(): void;
}

/**
 * Linux keeps a file in memory in pieces as large as it was written in, and a change of some bytes counts as one of the whole piece
 * where it limits and reports what a process writes.
 */
const PIECE_BYTES = 8 * 1024;
/** So many are written at a time: a busy event loop would make a long way of one after the other. */
const PIECES_AT_ONCE = 64;

/** The files of a real directory, which is made if it is missing. */
export function openFiles(directory: string, calls = pooledCalls): StorageFiles {
  makeDirectory(directory);
  return filesOf(directory, calls);
}

/** The same, for whoever only looks: nothing is written, though it seems so. */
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
        // Others need what room it has taken.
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
    view: (name) => viewOf(pathOf(name), calls),
    rename: async (from, to) => {
      await calls.rename(pathOf(from), pathOf(to));
      // In place of the directory. Windows flushes only a file that is open for writing.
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
 * Opens a file whose writes resolve only once they are durable. On Linux O_DSYNC does that in one system call. On macOS it leaves
 * the bytes in the drive's cache, and on Windows Node.js does not have it. There every write is followed by `datasync`, which is
 * F_FULLFSYNC on macOS and FlushFileBuffers on Windows.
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
  for (let at = 0; at < bytes;) {
    const pieces: Promise<void>[] = [];
    for (; at < bytes && pieces.length < PIECES_AT_ONCE; at += PIECE_BYTES)
      pieces.push(writeAll(file, zeros.subarray(0, bytes - at), at));
    // After a failure the others must have ended, too, before anything else is done with the file.
    const failed = (await Promise.allSettled(pieces)).find(({ status }) => status === 'rejected');
    if (failed?.status === 'rejected') throw failed.reason;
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

/** So that names are in the order of their numbers. */
export function numberedName(kind: string, number: number): string {
  return `${kind}-${`${number}`.padStart(12, '0')}`;
}

/** Writes all of the bytes. */
export async function writeAll(file: StorageFile, bytes: Uint8Array, position: number): Promise<void> {
  let done = 0;
  while (done < bytes.length) done += await file.write(bytes.subarray(done), position + done);
}
