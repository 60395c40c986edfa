/**
 * A folder as a place for backups. The first write creates it, unless it has existed before.
 *
 * State: the device on which the folder was found, and the backups of its last listing.
 * Invariant: a folder that has vanished or changed its device is not used. Its share may have been unmounted, and the
 * backups would then go to the local disk.
 */
import type { Stats } from 'node:fs';
import { createReadStream } from 'node:fs';
import fs from 'node:fs/promises';
import { constants } from 'node:os';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import { writeNewFile } from '@kvorum/client/new-file';
import { ACCESS_DENIED, nameSystemError } from '@kvorum/common/internal';
import { UsageError } from '../text/words.ts';
import { explainFileError } from './file-error.ts';
import { NAME_START, parseName, PART_NAME } from './names.ts';
import type { Place, StoredFile, UnfinishedWrite } from './place.ts';
import { DiskOutage, MAKE_ROOM, MissingFile } from './place.ts';

/** A running backup writes to its file more often than this. */
const STALE_AFTER_MS = 3_600_000;
const SETUP_FAULTS = new Set(['EACCES', 'EPERM', 'EROFS', 'EEXIST', 'ENAMETOOLONG', 'ELOOP', ACCESS_DENIED]);

export class Folder implements Place {
  readonly #directory: string;
  readonly #signal: AbortSignal;
  #device: number | undefined;
  #backups = new Set<string>();

  /** Notes the folder's device at once, since the first backup may have to wait. A fault is left to the first use. */
  static async open(directory: string, signal: AbortSignal): Promise<Folder> {
    const folder = new Folder(directory, signal);
    await folder.#checkDevice().catch(() => undefined);
    return folder;
  }

  constructor(directory: string, signal: AbortSignal) {
    this.#directory = directory.endsWith(path.sep) ? directory : directory + path.sep;
    this.#signal = signal;
  }

  locate(name: string): string {
    return this.#directory + name;
  }

  async list(): Promise<StoredFile[]> {
    const files = await this.#files((name) => name.startsWith(NAME_START));
    this.#backups = new Set(files.map(([name]) => name).filter(parseName));
    return files.map(([name, stats]) => ({ name, stamp: stats === undefined ? '' : `${stats.size} ${stats.ctimeMs}` }));
  }

  async listUnfinished(): Promise<UnfinishedWrite[]> {
    const files = await this.#files((name) => PART_NAME.test(name));
    return files.map(([name, stats]) => ({
      name,
      isStale: stats !== undefined && Date.now() - stats.mtimeMs > STALE_AFTER_MS,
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
      if (this.#device === undefined) await fs.mkdir(this.#directory, { recursive: true, mode: 0o700 });
      await this.#checkDevice();
      // If the folder vanishes during the write, that is the cause to report.
      await writeNewFile(this.locate(name), chunks).catch(async (error: unknown) => {
        await this.#checkDevice();
        throw error;
      });
    } catch (error) {
      const remedy = isFull(error) ? ` (${MAKE_ROOM})` : '';
      throw explain(error, `cannot write to ${this.#directory}${remedy}`);
    }
  }

  async remove(name: string): Promise<void> {
    try {
      await this.#checkDevice();
      await retryIfHeld(() => fs.unlink(this.locate(name))).catch(ignoreMissing);
    } catch (error) {
      throw explain(error, `cannot delete ${this.locate(name)}`);
    }
  }

  async #checkDevice(): Promise<void> {
    const device = (await fs.stat(this.#directory).catch(ignoreMissing))?.dev;
    this.#device ??= device;
    if (device === this.#device) return;
    // A share that is mounted again may get another device number. Its backups identify it.
    if (device === undefined || !(await fs.readdir(this.#directory)).some((name) => this.#backups.has(name))) {
      const change = device === undefined ? 'has vanished' : 'is now on another device';
      throw new DiskOutage(
        `the folder ${this.#directory} ${change}; mount its file system again, or restart the backup to use the path as it is`,
      );
    }
    this.#device = device;
  }

  /**
   * Lists only regular files. Another agent may delete some meanwhile. A file whose metadata cannot be read is listed
   * without it, so that only the steps on that file fail.
   */
  async #files(isWanted: (name: string) => boolean): Promise<[string, Stats | undefined][]> {
    const files: [string, Stats | undefined][] = [];
    try {
      await this.#checkDevice();
      const names = (await fs.readdir(this.#directory).catch(ignoreMissing)) ?? [];
      for (const name of names.filter(isWanted)) {
        try {
          const stats = await fs.lstat(this.locate(name)).catch(ignoreMissing);
          if (stats?.isFile() === true) files.push([name, stats]);
        } catch {
          files.push([name, undefined]);
        }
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

function isFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code } = nameSystemError(error, constants.errno);
  return code === 'ENOSPC' || code === 'EDQUOT';
}

function explain(error: unknown, what: string): unknown {
  const explained = explainFileError(error, what);
  if (!(explained instanceof UsageError) || explained instanceof DiskOutage) return explained;
  const { code = '' } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT') return new MissingFile(explained.message);
  if (code === 'ENOTDIR') return new UsageError(`${what}: it is not a folder`);
  return SETUP_FAULTS.has(code) ? explained : new DiskOutage(explained.message);
}
