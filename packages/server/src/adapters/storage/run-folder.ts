/**
 * The private folder of a process that claims or owns a data directory. It holds the process's sockets and its
 * {@link showLife sign of life}. Each claim has its own, with mode 0700, so no process replaces a socket of another.
 *
 * State: the folder's descriptor, its listening sockets and its sign of life.
 */
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import path from 'node:path';
import { BRIEF_WAIT_MS_MAX, retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { isRunFolderName, RUN_FOLDER_PREFIX, socketPath } from '@kvorum/common/internal';
import { showLife, showsLife } from './life-sign.ts';
import { holdFile } from './system-locks.ts';

/** An empty file, which tells the owner's folder from that of a process that is still claiming the directory. */
const OWNER_MARK = 'owner';

/** The run folder of another process that is alive. */
export interface Rival {
  readonly name: string;
  readonly isOwner: boolean;
}

export class RunFolder {
  readonly path: string;
  readonly #servers: Server[] = [];
  #descriptor: number | undefined;
  #unlock: (() => void) | undefined;
  #endLifeSign: (() => void) | undefined;

  constructor(directory: string) {
    this.path = mkdtempSync(path.join(directory, RUN_FOLDER_PREFIX));
  }

  get name(): string {
    return path.basename(this.path);
  }

  showLife(): void {
    this.#endLifeSign = showLife(this);
  }

  /** Creates and locks the folder's one held file. Returns false if the system or the file system has no locks. */
  hold(name: string): boolean {
    this.#unlock ??= holdFile(path.join(this.path, name));
    return this.#unlock !== undefined;
  }

  /** Returns the socket's path, or undefined if the system or the file system cannot have this socket. */
  listen(server: Server, name: string): string | undefined {
    this.#descriptor ??= openSync(this.path, 'r');
    // Node.js binds a socket at once, but reports a failure later.
    server.on('error', () => undefined);
    const socket = socketPath(this.path, this.#descriptor, name);
    server.listen({ path: socket, exclusive: true });
    if (!server.listening) return undefined;
    this.#servers.push(server);
    return socket;
  }

  /** Divides the other run folders of the directory by whether their processes are alive. */
  surveyOthers(): { readonly rivals: Rival[]; readonly abandoned: string[] } {
    const directory = path.dirname(this.path);
    const rivals: Rival[] = [];
    const abandoned: string[] = [];
    for (const name of readdirSync(directory).filter((each) => isRunFolderName(each) && each !== this.name)) {
      const folder = path.join(directory, name);
      // Windows refuses to open a folder that is being removed.
      const isAlive = retryIfHeldSync(() => showsLife(folder), BRIEF_WAIT_MS_MAX);
      if (isAlive) rivals.push({ name, isOwner: existsSync(path.join(folder, OWNER_MARK)) });
      else abandoned.push(folder);
    }
    return { rivals, abandoned };
  }

  markAsOwner(): void {
    writeFileSync(path.join(this.path, OWNER_MARK), '', { mode: 0o600 });
  }

  /** Accepted connections stay open. */
  remove(): void {
    for (const server of this.#servers) server.close();
    this.#endLifeSign?.();
    this.#unlock?.();
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    removeRunFolder(this.path);
  }
}

export function removeRunFolder(folder: string): void {
  try {
    retryIfHeldSync(() => rmSync(folder, { recursive: true, force: true }), BRIEF_WAIT_MS_MAX);
  } catch {
    // The next owner tries again.
  }
}
