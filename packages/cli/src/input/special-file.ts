/**
 * Opens FIFOs and devices as streams. A FIFO is opened without blocking, because a blocked open or read cannot be
 * cancelled and would keep the process from exiting.
 */
import type { Stats } from 'node:fs';
import { closeSync, constants, createReadStream, createWriteStream, openSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { UsageError } from '../text/words.ts';

const READER_POLL_MS = 20;

export function isSpecialFile(stats: Stats): boolean {
  return stats.isFIFO() || stats.isCharacterDevice();
}

export function readSpecialFile(file: string, stats: Stats): Readable {
  if (!stats.isFIFO()) return createReadStream(file, { fd: openDevice(file, constants.O_RDONLY) });
  return new Socket({ fd: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
}

/** Waits until a FIFO has a reader. */
export async function writeSpecialFile(file: string, stats: Stats, signal: AbortSignal): Promise<Writable> {
  if (!stats.isFIFO()) return createWriteStream(file, { fd: openDevice(file, constants.O_WRONLY) });
  for (;;) {
    try {
      return new Socket({ fd: openSync(file, constants.O_WRONLY | constants.O_NONBLOCK), readable: false });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw error;
    }
    await delay(READER_POLL_MS, undefined, { signal });
  }
}

function openDevice(file: string, flags: number): number {
  const descriptor = openSync(file, flags);
  if (!isatty(descriptor)) return descriptor;
  closeSync(descriptor);
  throw new UsageError(`${file} is a terminal; name a file or a pipe`);
}
