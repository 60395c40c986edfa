/**
 * Times one read of a random page of a file, in the background. Where the system has O_DIRECT, the read bypasses the
 * page cache, which would hide a slow disk.
 */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { pageBuffer } from './page-buffer.ts';

const PAGE_BYTES = 4096;

/** Resolves with milliseconds, or with 0 if the file cannot be read. Other reads and the scrub report such errors. */
export function timeDiskRead(file: string): Promise<number> {
  return timeRead(file, constants.O_RDONLY | constants.O_DIRECT)
    .catch(() => timeRead(file, constants.O_RDONLY))
    .catch(() => 0);
}

async function timeRead(file: string, flags: number): Promise<number> {
  // A direct read needs memory that starts at a page.
  const page = new Uint8Array(pageBuffer(PAGE_BYTES));
  const handle = await open(file, flags);
  try {
    const { size } = await handle.stat();
    const position = Math.floor((Math.random() * size) / PAGE_BYTES) * PAGE_BYTES;
    const startedMs = performance.now();
    await handle.read(page, 0, PAGE_BYTES, position);
    return performance.now() - startedMs;
  } finally {
    await handle.close();
  }
}
