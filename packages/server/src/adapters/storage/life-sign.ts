/**
 * Shows that the process of a run folder is alive, by means that the operating system ends with the process:
 *
 * - The socket `lock` listens. Every container that mounts the directory can connect to it.
 * - On Windows, macOS and the BSDs, the file `held` is open exclusively. That needs no socket, and no short path.
 * - On Linux, if the socket or `flock` is missing, an abstract socket listens, and the file `abstract` says so. It
 *   needs nothing of the file system, but reaches only one network namespace.
 */
import { closeSync, existsSync, openSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { createServer } from 'node:net';
import path from 'node:path';
import { socketPath } from '@kvorum/common/internal';
import { holdFile, isHeld } from './system-locks.ts';
import { mayBeListening } from './socket-probe.ts';

const LOCK_SOCKET = 'lock';
const HELD_FILE = 'held';
const ABSTRACT_MARK = 'abstract';
/** Versions of Node.js pad a shorter name differently. */
const ABSTRACT_NAME_BYTES = 108;

export interface SocketFolder {
  readonly path: string;
  listen(server: Server, name: string): string | undefined;
}

/** Returns the function that ends the sign, or undefined if the system offers none. The folder closes its socket. */
export function showLife(folder: SocketFolder, hasFlock: boolean): (() => void) | undefined {
  const hasSocket = folder.listen(probedServer(), LOCK_SOCKET) !== undefined;
  const socketOnly = hasSocket ? () => undefined : undefined;
  if (process.platform !== 'linux') return holdFile(path.join(folder.path, HELD_FILE)) ?? socketOnly;
  return hasSocket && hasFlock ? socketOnly : (listenAbstractly(folder.path) ?? socketOnly);
}

/** Whether the process that made this run folder is alive. Throws if this user may not enter the folder. */
export function showsLife(folder: string): boolean {
  const has = (name: string): boolean => existsSync(path.join(folder, name));
  let descriptor: number;
  try {
    descriptor = openSync(folder, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    // Somebody may have deleted the folder of a running server.
    return listensAbstractly(folder);
  }
  try {
    return (
      isHeld(path.join(folder, HELD_FILE)) ||
      (has(LOCK_SOCKET) && mayBeListening(socketPath(folder, descriptor, LOCK_SOCKET))) ||
      (has(ABSTRACT_MARK) && listensAbstractly(folder))
    );
  } finally {
    closeSync(descriptor);
  }
}

function probedServer(): Server {
  return createServer((probe) => probe.destroy()).unref();
}

function listenAbstractly(folder: string): (() => void) | undefined {
  writeFileSync(path.join(folder, ABSTRACT_MARK), '', { mode: 0o600 });
  const server = probedServer().on('error', () => undefined);
  server.listen({ path: abstractName(folder), exclusive: true });
  return server.listening ? () => void server.close() : undefined;
}

function listensAbstractly(folder: string): boolean {
  return process.platform === 'linux' && mayBeListening(abstractName(folder));
}

function abstractName(folder: string): string {
  return `\0kvorum${path.basename(folder)}`.padEnd(ABSTRACT_NAME_BYTES, '-');
}
