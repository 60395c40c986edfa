/**
 * Makes a stream readable twice, as a restore needs. The first pass copies it to a temporary file while it is verified,
 * so input that is no backup is refused at once.
 */
import { randomUUID } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import { fileFault } from '../process/file-fault.ts';
import { UsageError } from '../text/words.ts';

const CHUNK_BYTES = 64 * 1024;

/** `use` must finish the first pass before it begins another. */
export async function withSpool<T>(
  source: AsyncIterable<Uint8Array>,
  use: (read: () => AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const spool = await openSpoolFile();
  let isCopied = false;
  async function* copy(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of source) {
      await spool.writeFile(chunk).catch(failToSpool);
      yield chunk;
    }
    isCopied = true;
  }
  try {
    return await use(() => (isCopied ? chunksOf(spool) : copy()));
  } finally {
    await spool.close();
  }
}

/** A temporary file without a name, which is gone even if the process is killed. */
export async function openSpoolFile(): Promise<FileHandle> {
  const name = path.join(tmpdir(), `kvorum-spool-${randomUUID()}`);
  const spool = await open(name, 'wx+', 0o600).catch(failToSpool);
  await retryIfHeld(() => unlink(name)).catch((error: unknown) => spool.close().then(() => failToSpool(error)));
  return spool;
}

/** Reads from the beginning, and leaves the file open. */
export async function* chunksOf(file: FileHandle): AsyncGenerator<Uint8Array, void, undefined> {
  for (let position = 0; ;) {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

export function failToSpool(error: unknown): never {
  const fault = fileFault(error as NodeJS.ErrnoException);
  throw new UsageError(`cannot keep a copy of the input in ${tmpdir()}: ${fault}; set TMPDIR to another directory`);
}
