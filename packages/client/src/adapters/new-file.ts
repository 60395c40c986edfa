/**
 * Writes a file that appears under its name only when it is complete and durable, and that never replaces another file.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs/promises';
import path from 'node:path';
import { retryIfHeld } from './held-files.ts';
import { openFile } from './open-file.ts';

/** Leaves room for the suffix within the 255 bytes of a file name. */
const STEM_CHARACTERS_MAX = 50;

/** Errors of file systems and permissions that do not allow fsync on a directory. */
const CANNOT_SYNC_DIRECTORY = new Set(['EPERM', 'EACCES', 'EISDIR', 'EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF']);

/**
 * Only the owner can read the file. Rejects with the system's error, EEXIST if the name is taken, or with the error of
 * `chunks`, and then leaves no file. A killed process leaves a `.part-*` file behind, which no later run uses.
 *
 * @internal
 */
export async function writeNewFile(
  file: string,
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  signal?: AbortSignal,
): Promise<void> {
  const directory = path.dirname(file);
  const stem = [...path.basename(file)].slice(0, STEM_CHARACTERS_MAX).join('');
  // Not path.join, which would resolve ".." without regard to symbolic links.
  const part = `${directory}${path.sep}${stem}.part-${randomBytes(8).toString('hex')}`;
  const handle = await openFile(part, 'wx', 0o600);
  try {
    try {
      // Under Yarn's Plug'n'Play, `writeFile` takes no iterable.
      for await (const chunk of chunks) await fs.writeFile(handle, chunk, { signal });
      await handle.sync();
    } finally {
      await handle.close();
    }
    await publish(part, file);
  } catch (error) {
    await remove(part);
    throw error;
  }
  try {
    await remove(part);
    await syncName(file);
  } catch (error) {
    await remove(file);
    throw error;
  }
}

async function publish(part: string, file: string): Promise<void> {
  try {
    // Unlike rename, link fails if the name has been taken in the meantime.
    await fs.link(part, file);
  } catch {
    // File systems without hard links (FAT, SMB, FUSE) disagree on the error code. A name that is taken fails again
    // here.
    await fs.writeFile(file, '', { flag: 'wx', mode: 0o600 });
    await retryIfHeld(() => fs.rename(part, file)).catch(async (error: unknown) => {
      await remove(file);
      throw error;
    });
  }
}

function remove(file: string): Promise<void> {
  return retryIfHeld(() => fs.rm(file, { force: true }));
}

/** Windows cannot sync a directory, but makes a name durable with its file, if that is open for writing. */
async function syncName(file: string): Promise<void> {
  if (process.platform !== 'win32') return syncDirectory(path.dirname(file));
  const handle = await retryIfHeld(() => openFile(file, 'r+'));
  await handle.sync().finally(() => handle.close());
}

async function syncDirectory(directory: string): Promise<void> {
  try {
    const handle = await openFile(directory, 'r');
    await handle.sync().finally(() => handle.close());
  } catch (error) {
    if (!CANNOT_SYNC_DIRECTORY.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
