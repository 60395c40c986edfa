/**
 * The private folder in which the owner of a data directory keeps its sockets. Each claim has its own, with mode 0700,
 * so no process replaces a socket of another. The kernel closes a socket with its process, and every container that
 * mounts the directory can connect to it. So the socket `lock` tells whether an owner is alive.
 *
 * State: the folder's descriptor and its listening sockets.
 */
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { createServer } from 'node:net';
import path from 'node:path';
import { isRunFolderName, RUN_FOLDER_PREFIX, socketPath } from '@kvorum/common/internal';
import { mayBeListening } from './socket-probe.ts';

const LOCK_SOCKET = 'lock';
/** An empty file, which tells the owner's folder from that of a process that is still claiming the directory. */
const OWNER_MARK = 'owner';

export class RunFolder {
  readonly path: string;
  readonly #servers: Server[] = [];
  #descriptor: number | undefined;

  private constructor(folder: string) {
    this.path = folder;
  }

  static create(directory: string): RunFolder {
    const folder = new RunFolder(mkdtempSync(path.join(directory, RUN_FOLDER_PREFIX)));
    try {
      folder.listen(createServer((probe) => probe.destroy()).unref(), LOCK_SOCKET);
      return folder;
    } catch (error) {
      folder.remove();
      throw error;
    }
  }

  get name(): string {
    return path.basename(this.path);
  }

  /** Returns the socket's path, or undefined if the system or the file system cannot have this socket. */
  listen(server: Server, name: string): string | undefined {
    if (process.platform === 'win32') return undefined;
    this.#descriptor ??= openSync(this.path, 'r');
    // Node.js binds a socket at once, but reports a failure later.
    server.on('error', () => undefined);
    const socket = socketPath(this.path, this.#descriptor, name);
    server.listen({ path: socket, exclusive: true });
    if (!server.listening) return undefined;
    this.#servers.push(server);
    return socket;
  }

  markAsOwner(): void {
    writeFileSync(path.join(this.path, OWNER_MARK), '', { mode: 0o600 });
  }

  /** Whether another process owns the directory, whatever the lock file says. */
  hasOtherOwner(): boolean {
    return this.#others().some((folder) => existsSync(path.join(folder, OWNER_MARK)) && isOwnerListening(folder));
  }

  /** Removes the folders that crashed processes have left. Only the owner of the directory may call this. */
  removeOthers(): void {
    for (const folder of this.#others()) removeFolder(folder);
  }

  #others(): string[] {
    const directory = path.dirname(this.path);
    const names = readdirSync(directory).filter((name) => isRunFolderName(name) && name !== this.name);
    return names.map((name) => path.join(directory, name));
  }

  /** Accepted connections stay open. */
  remove(): void {
    for (const server of this.#servers) server.close();
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    removeFolder(this.path);
  }
}

/** Whether the process that made this run folder still listens in it. */
export function isOwnerListening(folder: string): boolean {
  // Unlike an absent folder, one that this user may not enter proves nothing.
  let descriptor: number;
  try {
    descriptor = openSync(folder, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
  try {
    return existsSync(path.join(folder, LOCK_SOCKET)) && mayBeListening(socketPath(folder, descriptor, LOCK_SOCKET));
  } finally {
    closeSync(descriptor);
  }
}

function removeFolder(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    // The next owner tries again.
  }
}
