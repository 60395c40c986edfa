/**
 * Shows that the process of a run folder is alive, by means that the operating system ends with the process:
 *
 * - The file `held` is locked. Only this sign reaches another machine.
 * - The socket `lock` listens. Every container that mounts the directory can connect to it.
 * - On Linux, if the socket or `flock` is missing, an abstract socket listens, and the file `abstract` says so. It
 *   needs nothing of the file system, but reaches only one network namespace.
 */
import { closeSync, existsSync, openSync, statfsSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { createServer } from 'node:net';
import path from 'node:path';
import { socketPath } from '@kvorum/common/internal';
import { DirectoryUnusable } from './directory-unusable.ts';
import { elsewhere } from './other-directory.ts';
import { isHeld } from './system-locks.ts';
import { mayBeListening } from './socket-probe.ts';

const LOCK_SOCKET = 'lock';
const HELD_FILE = 'held';
const ABSTRACT_MARK = 'abstract';
/** Versions of Node.js pad a shorter name differently. */
const ABSTRACT_NAME_BYTES = 108;
/** The types that Linux reports for NFS, CIFS, SMB2 and Ceph. */
const NETWORK_FILE_SYSTEMS = [0x6969, 0xff53_4d42, 0xfe53_4d42, 0x00c3_6400];

/** Keeps what it has opened until it is removed. */
export interface SignFolder {
  readonly path: string;
  listen(server: Server, name: string): string | undefined;
  hold(name: string): boolean;
}

/** Returns the function that closes the abstract socket, if one is needed. Throws {@link DirectoryUnusable}. */
export function showLife(folder: SignFolder): (() => void) | undefined {
  const hasLock = folder.hold(HELD_FILE);
  const hasSocket = folder.listen(probedServer(), LOCK_SOCKET) !== undefined;
  if (hasLock && hasSocket) return undefined;
  if (!hasLock && isOnNetwork(folder.path)) {
    const cause = 'it is on a network file system, where only a file lock keeps other machines out';
    throw unusable(folder, `${cause}; install the program flock and enable the mount's locks, or`);
  }
  const close = process.platform === 'linux' ? listenAbstractly(folder.path) : undefined;
  if (hasLock || hasSocket || close !== undefined) return close;
  throw unusable(folder, 'its file system has neither locks nor sockets;');
}

function unusable(folder: SignFolder, reason: string): DirectoryUnusable {
  const directory = path.dirname(folder.path);
  return new DirectoryUnusable(`the data directory ${directory} cannot be used: ${reason} ${elsewhere(directory)}`);
}

function isOnNetwork(folder: string): boolean {
  return NETWORK_FILE_SYSTEMS.includes(statfsSync(folder).type);
}

/** Whether the process that made this run folder may be alive. Throws if this user may not enter the folder. */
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
      (isHeld(path.join(folder, HELD_FILE)) ?? isOnNetwork(folder)) ||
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
