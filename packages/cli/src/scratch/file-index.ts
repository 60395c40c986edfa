/**
 * A map of strings on disk, which is filled, sealed and then read.
 *
 * State: the entries in sorted blocks in a temporary file, and the first key of each block in memory.
 */
import type { Entry } from '@kvorum/redis/internal';
import { encodeItems, fromBytes, parseItems, toBytes } from '@kvorum/redis/internal';
import { ScratchFile } from './scratch-file.ts';
import { FileSorter } from './file-sorter.ts';

const BLOCK_ENTRIES = 64;

interface Block {
  readonly firstKey: string;
  readonly position: number;
  readonly length: number;
}

export class FileIndex {
  readonly #sorter = new FileSorter();
  readonly #file = new ScratchFile();
  readonly #blocks: Block[] = [];
  #lastRead: { readonly block: Block; readonly items: readonly string[] } | undefined;

  add(entries: readonly Entry[]): Promise<void> {
    return this.#sorter.add(entries);
  }

  async seal(onProgress: (entries: number) => Promise<void>): Promise<void> {
    let count = 0;
    for await (const entries of this.#sorter.read()) {
      let text = '';
      for (let at = 0; at < entries.length; at += BLOCK_ENTRIES) {
        const block = encodeItems(entries.slice(at, at + BLOCK_ENTRIES).flat());
        // The key is a slice, which would keep the sorter's whole block in memory.
        const firstKey = fromBytes(toBytes((entries[at] as Entry)[0]));
        this.#blocks.push({ firstKey, position: this.#file.size + text.length, length: block.length });
        text += block;
      }
      await this.#file.append(toBytes(text));
      count += entries.length;
      await onProgress(count);
    }
  }

  get(key: string): string | undefined {
    const block = this.#blockOf(key);
    if (block === undefined) return undefined;
    if (this.#lastRead?.block !== block)
      this.#lastRead = { block, items: parseItems(fromBytes(this.#file.read(block.position, block.length))) ?? [] };
    const { items } = this.#lastRead;
    for (let at = 0; at < items.length; at += 2) if (items[at] === key) return items[at + 1];
    return undefined;
  }

  async close(): Promise<void> {
    await Promise.all([this.#sorter.close(), this.#file.close()]);
  }

  /** Returns the last block that begins at or before the key. */
  #blockOf(key: string): Block | undefined {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#blocks[middle] as Block).firstKey <= key) low = middle + 1;
      else high = middle;
    }
    return this.#blocks[low - 1];
  }
}
