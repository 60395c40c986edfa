import { fdatasync, fsync } from 'node:fs';
import fs from 'node:fs/promises';
import { promisify } from 'node:util';

/**
 * Opens a file that will be synced. Yarn's Plug'n'Play replaces `FileHandle` with a class whose syncs only throw.
 *
 * @internal
 */
export async function openFile(file: string, flags: string | number, mode?: number): Promise<fs.FileHandle> {
  const handle = await fs.open(file, flags, mode);
  if (!('pnp' in process.versions)) return handle;
  return Object.assign(handle, {
    sync: () => promisify(fsync)(handle.fd),
    datasync: () => promisify(fdatasync)(handle.fd),
  });
}
