/**
 * A file that holds part of the reserve, so that a node can still delete keys and restart after another program has
 * filled the volume. Nothing reads it, and it may be missing.
 */
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { appendFile, stat, truncate } from 'node:fs/promises';
import path from 'node:path';
import { Serial } from './lsm-tree/serial.ts';

/**
 * The space that a start needs, for the lock file and a journal of the node records. A running node releases it only to
 * erase its replicas.
 */
export const START_BYTES = 256 * 1024;
const PIECE_BYTES = 1024 * 1024;

/** The path of the ballast file. It is hidden, so every release ignores it as a system file. */
export function ballastPath(directory: string): string {
  return path.join(directory, 'state', '.reserve');
}

export class Ballast {
  readonly #file: string;
  readonly #changes = new Serial();
  #bytes: number;

  constructor(directory: string) {
    this.#file = ballastPath(directory);
    this.#bytes = statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Grows the file as far as there is space. Random bytes take space on a compressing file system too. */
  grow(bytes: number): Promise<void> {
    return this.#change(async () => {
      while (this.#bytes < bytes) {
        const piece = randomBytes(Math.min(PIECE_BYTES, bytes - this.#bytes));
        this.#bytes += piece.length;
        await appendFile(this.#file, piece, { mode: 0o600 });
      }
    });
  }

  /** Returns whether that freed any space. */
  async release(keptBytes = START_BYTES): Promise<boolean> {
    if (this.#bytes <= keptBytes) return false;
    await this.#change(() => truncate(this.#file, keptBytes));
    return this.#bytes <= keptBytes;
  }

  #change(change: () => Promise<void>): Promise<void> {
    return this.#changes.run(async () => {
      await change().catch(() => undefined);
      this.#bytes = (await stat(this.#file).catch(() => undefined))?.size ?? 0;
    });
  }
}
