/**
 * The files of a security directory:
 *
 *   DIR/       ca.crt, ca.key, admin.token                       stays with the operator
 *   DIR/HOST/  ca.crt, node.crt, node.key, admin.token.sha256    goes to that host
 *
 * Invariants: only the owner can enter a folder or read a secret, from the moment it exists. A reader never sees half a file.
 * What `write` has written survives a power failure.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';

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
  return readFileSync(path.join(folder, name), 'utf8');
}

/** Creates or replaces files, in the order given. */
export function write(folder: string, files: Readonly<Record<string, string>>): void {
  makeFolder(folder);
  for (const [name, text] of Object.entries(files)) {
    const temporary = path.join(folder, `.${name}.tmp`);
    rmSync(temporary, { force: true });
    writeFileSync(temporary, text, { flag: 'wx', mode: name.endsWith('.crt') ? 0o644 : 0o600, flush: true });
    renameSync(temporary, path.join(folder, name));
    syncFolder(folder);
  }
}

function makeFolder(folder: string): void {
  const parent = path.dirname(folder);
  if (existsSync(folder)) return;
  if (parent !== folder) makeFolder(parent);
  mkdirSync(folder, { mode: 0o700 });
  syncFolder(parent);
}

/** The error codes of an fsync that is not possible: on Windows, on some file systems, and in a folder that this user may not read. */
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
