/**
 * The output file appears under its name only when it is complete, and never replaces another file.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { link, open, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { isSystemError, MigrationError } from './errors.ts';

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
  const part = `${file}.part-${randomUUID()}`;
  try {
    await writeFile(part, chunks, { flag: 'wx', mode: 0o600, flush: true, signal });
    // Unlike rename, link fails if the name has been taken in the meantime.
    await link(part, file);
    const directory = await open(path.dirname(file));
    await directory.sync().finally(() => directory.close());
  } catch (error) {
    throw writeFailure(file, error);
  } finally {
    if (existsSync(part)) await rm(part);
  }
}

function writeFailure(file: string, error: unknown): unknown {
  return isSystemError(error)
    ? new MigrationError(`cannot write ${file} (${error.message}); choose another --out`)
    : error;
}
