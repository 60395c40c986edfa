/** Frees the space that a start needs, from files that hold no data. */
import { closeSync, fsyncSync, openSync, readSync, rmSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { ballastPath } from './ballast.ts';
import { SUBDIRECTORIES, namesIn } from './subdirectories.ts';
import { syncDirectory } from './sync-directory.ts';
import { segmentName, segmentsIn } from './write-ahead-log/recovery.ts';
import { decodeHeader, HEADER_BYTES } from './write-ahead-log/segment-format.ts';

/**
 * Removes the ballast, unfinished files and free WAL segments. No server may be running in the directory. Throws
 * CorruptRecord.
 */
export function removeSpareFiles(directory: string): void {
  const unfinished = SUBDIRECTORIES.map((part) => path.join(directory, part, 'fresh'));
  for (const file of [ballastPath(directory), ...unfinished, ...freeSegments(path.join(directory, 'log'))])
    retryIfHeldSync(() => rmSync(file, { force: true }));
}

function freeSegments(log: string): string[] {
  const segments = segmentsIn(namesIn(log));
  const newest = segments.at(-1);
  if (newest === undefined) return [];
  // The segment that declares the others free must survive a power failure.
  syncDirectory(log);
  const file = path.join(log, segmentName(newest));
  const header = Buffer.alloc(HEADER_BYTES);
  const descriptor = retryIfHeldSync(() => openSync(file, 'r+'));
  fsyncSync(descriptor);
  readSync(descriptor, header);
  closeSync(descriptor);
  const { oldest } = decodeHeader(header, file);
  return segments.filter((segment) => segment < oldest).map((segment) => path.join(log, segmentName(segment)));
}
