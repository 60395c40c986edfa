/** A folder as a place for backups. The first write creates it. */
import type { Stats } from 'node:fs';
import { createReadStream } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import { writeNewFile } from '@kvorum/client/new-file';
import { UsageError } from '../text/words.ts';
import { explainFileError } from './file-error.ts';
import { NAME_START, PART_NAME } from './names.ts';
import type { Place, StoredFile, UnfinishedWrite } from './place.ts';
import { DiskOutage, MissingFile } from './place.ts';

/** A running backup writes to its file more often than this. */
const STALE_AFTER_MS = 3_600_000;
const SETUP_FAULTS = new Set(['EACCES', 'EPERM', 'EROFS', 'EEXIST', 'ENAMETOOLONG', 'ELOOP']);

export class Folder implements Place {
  readonly #directory: string;
  readonly #signal: AbortSignal;

  constructor(directory: string, signal: AbortSignal) {
    this.#directory = directory.endsWith(path.sep) ? directory : directory + path.sep;
    this.#signal = signal;
  }

  locate(name: string): string {
    return this.#directory + name;
  }

  async list(): Promise<StoredFile[]> {
    const files = await this.#files((name) => name.startsWith(NAME_START));
    return files.map(([name, { size, ctimeMs }]) => ({ name, stamp: `${size} ${ctimeMs}` }));
  }

  async listUnfinished(): Promise<UnfinishedWrite[]> {
    const files = await this.#files((name) => PART_NAME.test(name));
    return files.map(([name, { mtimeMs }]) => ({
      name,
      isStale: Date.now() - mtimeMs > STALE_AFTER_MS,
      discard: () => this.remove(name),
    }));
  }

  async *read(name: string): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      this.#signal.throwIfAborted();
      yield* createReadStream(this.locate(name), { signal: this.#signal }) as AsyncIterable<Uint8Array>;
    } catch (error) {
      throw explain(error, `cannot read ${this.locate(name)}`);
    }
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      await fs.mkdir(this.#directory, { recursive: true, mode: 0o700 });
      await writeNewFile(this.locate(name), chunks);
    } catch (error) {
      throw explain(error, `cannot write to ${this.#directory}`);
    }
  }

  async remove(name: string): Promise<void> {
    try {
      await fs.unlink(this.locate(name)).catch(ignoreMissing);
    } catch (error) {
      throw explain(error, `cannot delete ${this.locate(name)}`);
    }
  }

  /** Lists only regular files. Another agent may delete some meanwhile. */
  async #files(isWanted: (name: string) => boolean): Promise<[string, Stats][]> {
    const files: [string, Stats][] = [];
    try {
      const names = (await fs.readdir(this.#directory).catch(ignoreMissing)) ?? [];
      for (const name of names.filter(isWanted)) {
        const stats = await fs.lstat(this.locate(name)).catch(ignoreMissing);
        if (stats?.isFile() === true) files.push([name, stats]);
      }
    } catch (error) {
      throw explain(error, `cannot list ${this.#directory}`);
    }
    return files;
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}

function explain(error: unknown, what: string): unknown {
  const explained = explainFileError(error, what);
  if (!(explained instanceof UsageError)) return explained;
  const { code = '' } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return new MissingFile(explained.message);
  if (code === 'ENOTDIR') return new UsageError(`${what}: it is not a folder`);
  return SETUP_FAULTS.has(code) ? explained : new DiskOutage(explained.message);
}
