/**
 * The output file appears under its name only when it is complete, and never replaces another file.
 */
import { existsSync, lstatSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { writeNewFile } from '@kvorum/client/new-file';
import { isRefusedCall } from '@kvorum/common/internal';
import { MigrationError, systemSays } from './errors.ts';

/** Refuses an unusable path before the inputs are read. */
export function checkOutput(file: string, inputs: readonly string[]): void {
  try {
    if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) {
      throw new MigrationError(`${file} already exists and is never overwritten; choose another --out`);
    }
    if (file.endsWith(path.sep) || !existsSync(path.dirname(file))) {
      throw new MigrationError(`the directory of ${file} does not exist; create it, or choose another --out`);
    }
    const parent = realpathSync(path.dirname(file)) + path.sep;
    const input = inputs.find((directory) => parent.startsWith(realpathSync(directory) + path.sep));
    if (input !== undefined) throw new MigrationError(`${file} is inside the input ${input}; choose another --out`);
  } catch (error) {
    throw writeFailure(file, error);
  }
}

export async function writeOutput(file: string, chunks: Iterable<Uint8Array>, signal?: AbortSignal): Promise<void> {
  try {
    await writeNewFile(file, chunks, signal);
  } catch (error) {
    throw writeFailure(file, error);
  }
}

function writeFailure(file: string, error: unknown): unknown {
  return isRefusedCall(error)
    ? new MigrationError(`cannot write ${file} (${systemSays(error)}); choose another --out`)
    : error;
}
