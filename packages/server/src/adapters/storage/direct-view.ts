/**
 * Reads a file past the operating system's cache, whose intact copy would hide damage on the disk. Such reads also
 * evict nothing. They need Linux and a file system with O_DIRECT.
 *
 * State: one buffer per thread. Node.js does not reveal its address, so reads shift in it until the kernel accepts one.
 */
import { closeSync, constants, openSync, readSync } from 'node:fs';
import { CorruptRecord } from '../../core/index.ts';

interface View {
  read(into: Uint8Array, position: number): void;
  close(): void;
}

/** The address, the position and the length of a direct read are multiples of this. */
const PAGE_BYTES = 4096;
const WINDOW_BYTES = 64 * PAGE_BYTES;
const ALLOCATION_ALIGNMENT = 8;

let memory: Buffer | undefined;
let shift = 0;

/**
 * `cached` is a view of the same file. It serves the reads that cannot be direct, and reports a file that is too short.
 */
export function directView(file: string, cached: View): View {
  if (process.platform !== 'linux') return cached;
  let descriptor: number;
  try {
    descriptor = openSync(file, constants.O_RDONLY | constants.O_DIRECT);
  } catch {
    return cached;
  }
  let isDirect = true;
  return {
    read: (into, position) => {
      let done = 0;
      while (isDirect && done < into.length) {
        const bytes = readWindow(file, descriptor, position + done, into.length - done);
        into.set(bytes, done);
        done += bytes.length;
        isDirect = bytes.length > 0;
      }
      cached.read(into.subarray(done), position + done);
    },
    close: () => {
      closeSync(descriptor);
      cached.close();
    },
  };
}

/** Returns up to `length` bytes, valid until the next call; none at the end of the file, or if no shift is accepted. */
function readWindow(file: string, descriptor: number, position: number, length: number): Uint8Array {
  memory ??= Buffer.allocUnsafeSlow(WINDOW_BYTES + PAGE_BYTES);
  const skipped = position % PAGE_BYTES;
  const wanted = Math.min(WINDOW_BYTES, Math.ceil((skipped + length) / PAGE_BYTES) * PAGE_BYTES);
  for (let tried = 0; tried < PAGE_BYTES; tried += ALLOCATION_ALIGNMENT) {
    try {
      const read = readSync(descriptor, memory, shift, wanted, position - skipped);
      return memory.subarray(shift + skipped, shift + Math.min(read, skipped + length));
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'EINVAL') throw new CorruptRecord(`${file} cannot be read at offset ${position}: ${message}`);
      shift = (shift + ALLOCATION_ALIGNMENT) % PAGE_BYTES;
    }
  }
  return new Uint8Array();
}
