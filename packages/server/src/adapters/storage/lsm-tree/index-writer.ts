/**
 * Collects the index of a table that is being written. The index follows the blocks in the file, so a large one waits
 * in a temporary file instead of in memory. A file that a crash leaves behind is removed when the tree is opened.
 *
 * State: the entries in that file, those since, and the offsets of all. Invariant: the checksum covers the bytes as
 * they were added, so corruption of the temporary file is detected.
 */
import { crc32 } from 'node:zlib';
import { Writer } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { asNoRoom } from '../disk-room.ts';
import type { FreshFile, StorageFiles } from '../storage-files.ts';
import { writeAll } from '../storage-files.ts';
import { writeRecord } from './block.ts';

/** The size of the entries that are kept in memory, and that are copied at a time. */
const PART_BYTES = 128 * 1024;

export class IndexWriter {
  readonly #files: StorageFiles;
  readonly #name: string;
  readonly #entries = new Writer();
  readonly #offsets = new Writer();
  #file: FreshFile | undefined;
  #spilledBytes = 0;
  #checksum = 0;

  constructor(files: StorageFiles, name: string) {
    this.#files = files;
    this.#name = name;
  }

  add(entry: RecordSpan): void {
    this.#offsets.u32(this.#spilledBytes + this.#entries.length);
    writeRecord(this.#entries, entry);
  }

  /** Moves the entries to the temporary file if they are many. May reject with NoRoom. */
  async spill(): Promise<void> {
    if (this.#entries.length < PART_BYTES) return;
    const { written } = this.#entries;
    this.#file ??= await this.#files.make(this.#name);
    await writeAll(this.#file, written, this.#spilledBytes).catch((error: unknown) => {
      throw asNoRoom(error);
    });
    this.#checksum = crc32(written, this.#checksum);
    this.#spilledBytes += written.length;
    this.#entries.truncate(0);
  }

  /** Passes the index to `write` in parts, and returns its checksum. */
  async finish(write: (part: Uint8Array) => Promise<void>): Promise<number> {
    if (this.#file !== undefined) await this.#copySpilled(write);
    await this.discard();
    const rest = this.#entries.raw(this.#offsets.written).u32(this.#offsets.length / 4).written;
    await write(rest);
    const checksum = crc32(rest, this.#checksum);
    this.#entries.release();
    this.#offsets.release();
    return checksum;
  }

  /** Removes the temporary file. */
  async discard(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    this.#file = undefined;
    await file.close();
    await this.#files.remove(this.#name);
  }

  async #copySpilled(write: (part: Uint8Array) => Promise<void>): Promise<void> {
    const view = this.#files.view(this.#name);
    const memory = new Uint8Array(PART_BYTES);
    try {
      for (let at = 0; at < this.#spilledBytes; at += PART_BYTES) {
        const part = memory.subarray(0, this.#spilledBytes - at);
        view.read(part, at);
        await write(part);
      }
    } finally {
      view.close();
    }
  }
}
