/** Reads the start of a file. A pipe or a device has no size to check beforehand. */
import { closeSync, openSync, readSync } from 'node:fs';

export function readUpTo(file: string, bytesMax: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytesMax);
  const descriptor = openSync(file, 'r');
  try {
    let length = 0;
    for (let read = -1; read !== 0 && length < bytesMax; length += read)
      read = readSync(descriptor, buffer, length, bytesMax - length, null);
    return buffer.subarray(0, length);
  } finally {
    closeSync(descriptor);
  }
}
