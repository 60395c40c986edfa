/**
 * An external sort. It reads its blocks in the order of their first keys, so every entry below the next block's first
 * key is final.
 *
 * State: the latest entries, and a temporary file with sorted runs of the others, cut into blocks.
 */
import { setImmediate } from 'node:timers/promises';
import type { Entry, Sorter } from '@kvorum/redis/internal';
import { encodeItems, fromBytes, parseItems, toBytes } from '@kvorum/redis/internal';
import { ScratchFile } from './scratch-file.ts';

const RUN_BYTES = 4 * 1024 * 1024;
const BLOCK_BYTES = 16 * 1024;
const ENTRY_OVERHEAD_BYTES = 96;
/** The most bytes of a block's first key that are kept as its lower bound. */
const BOUND_BYTES_MAX = 1024;

export class FileSorter implements Sorter {
  readonly #entries: Entry[] = [];
  #bytes = 0;
  #file: ScratchFile | undefined;
  #fileBytes = 0;
  readonly #blocks: { readonly bound: string; readonly position: number; readonly length: number }[] = [];

  async add(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#bytes += ENTRY_OVERHEAD_BYTES + entry[0].length + entry[1].length;
    }
    if (this.#bytes >= RUN_BYTES) await this.spill();
  }

  async *read(): AsyncIterable<Entry[]> {
    if (this.#file !== undefined) await this.spill();
    let [held, bytes] = [this.#entries.slice(), 0];
    for (const { bound, position, length } of this.#blocks.sort((a, b) => compare(a.bound, b.bound))) {
      if (bytes >= RUN_BYTES) {
        yield distinct(held.filter(([key]) => key < bound));
        [held, bytes] = [held.filter(([key]) => key >= bound), 0];
        // The reads are synchronous, and must not starve the connections.
        await setImmediate();
      }
      const buffer = (this.#file as ScratchFile).read(position, length);
      const items = parseItems(fromBytes(buffer)) as string[];
      for (let at = 0; at < items.length; at += 2) held.push([items[at], items[at + 1]] as Entry);
      bytes += length + (ENTRY_OVERHEAD_BYTES * items.length) / 2;
    }
    yield distinct(held);
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }

  /** Moves the entries that are in memory to the file. */
  async spill(): Promise<void> {
    const run = distinct(this.#entries.splice(0));
    const blocks: Buffer[] = [];
    for (let at = 0; at < run.length;) {
      // A mere slice would keep the whole key in memory.
      const bound = fromBytes(toBytes((run[at] as Entry)[0].slice(0, BOUND_BYTES_MAX)));
      let text = '';
      for (; at < run.length && text.length < BLOCK_BYTES; at += 1) text += encodeItems(run[at] as Entry);
      blocks.push(toBytes(text));
      this.#blocks.push({ bound, position: this.#fileBytes, length: text.length });
      this.#fileBytes += text.length;
    }
    this.#bytes = 0;
    this.#file ??= new ScratchFile();
    await this.#file.append(Buffer.concat(blocks));
  }
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a !== b);
}

function distinct(entries: Entry[]): Entry[] {
  entries.sort((a, b) => compare(a[0], b[0]) || compare(a[1], b[1]));
  return entries.filter(([key], at) => key !== entries[at + 1]?.[0]);
}
