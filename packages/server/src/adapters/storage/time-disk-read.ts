/**
 * Times one read of a random page of a file, in the background. Where the system has O_DIRECT, the read bypasses the
 * page cache, which would hide a slow disk.
 */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';

const PAGE_BYTES = 4096;

/** The constructor of ES2024, which Node.js 20 has. */
const ResizableBuffer = ArrayBuffer as new (bytes: number, options: { maxByteLength: number }) => ArrayBuffer;

/** Resolves with milliseconds, or with 0 if the file cannot be read. Other reads and the scrub report such errors. */
export function timeDiskRead(file: string): Promise<number> {
  return timeRead(file, constants.O_RDONLY | constants.O_DIRECT)
    .catch(() => timeRead(file, constants.O_RDONLY))
    .catch(() => 0);
}

async function timeRead(file: string, flags: number): Promise<number> {
  // A direct read needs memory that starts at a page, as that of a resizable buffer does.
  const page = new Uint8Array(new ResizableBuffer(PAGE_BYTES, { maxByteLength: PAGE_BYTES }));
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
