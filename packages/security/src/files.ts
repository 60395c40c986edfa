/**
 * The files of a security directory:
 *
 *   DIR/       ca.crt, ca.key, admin.token                       stays with the operator
 *   DIR/HOST/  ca.crt, node.crt, node.key, admin.token.sha256    goes to that host
 *
 * Invariants: only the owner can enter a folder or read a secret, from the moment it exists. A reader never sees half a
 * file. What `write` has written survives a power failure. It changes nothing until all new contents are on disk.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { OversizedFile, readTextFile, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { SetupError } from './setup-error.ts';

const FILE_BYTES_MAX = 4 * 2 ** 20;

export const FILES: Readonly<Record<'caCert' | 'caKey' | 'adminToken' | 'adminHash' | 'nodeCert' | 'nodeKey', string>> =
  {
    caCert: 'ca.crt',
    caKey: 'ca.key',
    adminToken: 'admin.token',
    adminHash: 'admin.token.sha256',
    nodeCert: 'node.crt',
    nodeKey: 'node.key',
  };

/** Windows allows no colon in a file name, and an IPv6 address has some. */
export function hostFolder(directory: string, host: string): string {
  return path.join(directory, process.platform === 'win32' ? host.replaceAll(':', '_') : host);
}

export function hostFolders(directory: string): string[] {
  return readdirSync(directory)
    .sort()
    .map((name) => path.join(directory, name))
    .filter((folder) => existsSync(path.join(folder, FILES.nodeCert)));
}

export function read(folder: string, name: string): string {
  const file = path.join(folder, name);
  try {
    return readTextFile(file, FILE_BYTES_MAX).text;
  } catch (error) {
    const isRefused = error instanceof OversizedFile || error instanceof UnsupportedEncoding;
    throw isRefused ? new SetupError(`${file} ${error.message}`) : error;
  }
}

/** The new contents of some files of a folder, by name. */
export interface FolderUpdate {
  readonly folder: string;
  readonly files: Readonly<Record<string, string>>;
}

/** A write has failed after it began to put its files in place. */
export class PartialWrite extends Error {}

interface StagedFile {
  readonly temporary: string;
  readonly target: string;
}

/**
 * Creates or replaces files, in the order given, with one update for each folder. After any error but a
 * {@link PartialWrite}, nothing has changed.
 */
export function write(updates: readonly FolderUpdate[]): void {
  // Host folders may be links to one folder, whose files can be staged only once.
  const lastByFolder = new Map(updates.map((update) => [realFolder(update.folder), update]));
  const staged = stage([...lastByFolder.values()]);
  let renamed = 0;
  try {
    for (const { temporary, target } of staged) {
      retryIfHeldSync(() => renameSync(temporary, target));
      renamed += 1;
      syncFolder(path.dirname(target));
    }
  } catch (cause) {
    const steps = staged.slice(renamed).map(({ temporary, target }) => `\n  rename ${temporary} to ${target}`);
    const remedy =
      steps.length === 0
        ? 'all files are written, but may not survive a power failure; check the disk'
        : `the command stopped part of the way. To complete it:${steps.join('')}`;
    throw new PartialWrite(`${(cause as Error).message}; ${remedy}`, { cause });
  }
}

function realFolder(folder: string): string {
  return existsSync(folder) ? realpathSync(folder) : folder;
}

/** Writes the files under temporary names. If that fails, it removes them and the folders that it has created. */
function stage(updates: readonly FolderUpdate[]): StagedFile[] {
  const staged: StagedFile[] = [];
  const created: string[] = [];
  try {
    for (const { folder, files } of updates) {
      makeFolder(folder, created);
      for (const [name, text] of Object.entries(files)) {
        const temporary = path.join(folder, `.${name}.tmp`);
        retryIfHeldSync(() => rmSync(temporary, { force: true }));
        staged.push({ temporary, target: path.join(folder, name) });
        writeFileSync(temporary, text, { flag: 'wx', mode: name.endsWith('.crt') ? 0o644 : 0o600, flush: true });
      }
    }
    return staged;
  } catch (error) {
    for (const { temporary } of staged) retryIfHeldSync(() => rmSync(temporary, { force: true }));
    for (const folder of created.toReversed()) retryIfHeldSync(() => rmdirSync(folder));
    throw error;
  }
}

/** Appends the folders that it creates to `created`, parents first. */
function makeFolder(folder: string, created: string[]): void {
  const parent = path.dirname(folder);
  if (existsSync(folder)) return;
  if (parent !== folder) makeFolder(parent, created);
  mkdirSync(folder, { mode: 0o700 });
  created.push(folder);
  syncFolder(parent);
}

/**
 * The error codes of an fsync that is not possible: on Windows, on some file systems, and in a folder that this user
 * may not read.
 */
const CANNOT_SYNC = ['EPERM', 'EACCES', 'EISDIR', 'EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF'];

function syncFolder(folder: string): void {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(folder, 'r');
    fsyncSync(descriptor);
  } catch (error) {
    if (!CANNOT_SYNC.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
