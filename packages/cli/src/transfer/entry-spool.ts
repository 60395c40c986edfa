/**
 * Holds the checked entries of an import until they are written. The input is parsed once, so a pipe works like a file, and a file that
 * changes meanwhile does no harm.
 *
 * State: blocks of entries, all but the last in a temporary file. An entry is its line and TTL (48 bits each), the lengths of its key
 * (16 bits) and value (32 bits), the key and the value.
 */
import type { FileHandle } from 'node:fs/promises';
import type { Bytes } from '@kvorum/client';
import { defaultLimits } from '@kvorum/common';
import { isHidden } from '@kvorum/common/internal';
import { failToSpool, openSpoolFile } from '../input/spool.ts';
import type { Entry } from './entry.ts';
import { BadInput, quote } from './entry.ts';

const BLOCK_BYTES = 256 * 1024;
const HEAD_BYTES = 18;

export class EntrySpool {
  hasHiddenKeys = false;
  readonly #prefix: Uint8Array;
  #file: FileHandle | undefined;
  readonly #storedLengths: number[] = [];
  readonly #full: Buffer[] = [];
  #block = Buffer.allocUnsafe(BLOCK_BYTES);
  #used = 0;
  #count = 0;
  #keyWithTtl: Uint8Array | undefined;

  /** `prefix` is put before every key. */
  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  get count(): number {
    return this.#count;
  }

  /** One of the keys that have a TTL. */
  get keyWithTtl(): Uint8Array | undefined {
    return this.#keyWithTtl;
  }

  /** Throws a BadInput for an entry that no cluster would accept. */
  readonly add = ({ line, key, value, ttlMs }: Entry): void => {
    const { keyBytesMax, valueBytesMax } = defaultLimits;
    const keyBytes = this.#prefix.length + Buffer.byteLength(key);
    const valueBytes = Buffer.byteLength(value);
    if (key.length === 0) throw new BadInput(line, 'the key is empty');
    this.hasHiddenKeys ||= typeof key !== 'string' && isHidden(key);
    if (this.hasHiddenKeys && this.#prefix.length > 0)
      throw new BadInput(line, 'a Redis database or large collection cannot get a prefix; import it without one');
    if (keyBytes > keyBytesMax) {
      const size = `${keyBytes} bytes${this.#prefix.length > 0 ? ' with the prefix' : ''}`;
      throw new BadInput(line, `the key ${quote(key)} has ${size}; the limit is ${keyBytesMax} bytes`);
    }
    if (valueBytes > valueBytesMax)
      throw new BadInput(
        line,
        `the value of ${quote(key)} has ${valueBytes} bytes; the limit is ${valueBytesMax} bytes`,
      );
    const size = HEAD_BYTES + keyBytes + valueBytes;
    if (this.#used + size > this.#block.length) {
      this.#full.push(this.#block.subarray(0, this.#used));
      this.#block = Buffer.allocUnsafe(Math.max(BLOCK_BYTES, size));
      this.#used = 0;
    }
    const block = this.#block;
    let at = block.writeUIntLE(line, this.#used, 6);
    at = block.writeUIntLE(ttlMs ?? 0, at, 6);
    at = block.writeUInt16LE(keyBytes, at);
    at = block.writeUInt32LE(valueBytes, at);
    put(block, at, this.#prefix);
    put(block, at + this.#prefix.length, key);
    put(block, at + keyBytes, value);
    if (ttlMs !== undefined) this.#keyWithTtl ??= block.subarray(at, at + keyBytes);
    this.#used += size;
    this.#count += 1;
  };

  /** Moves the full blocks to the file. */
  async flush(): Promise<void> {
    for (const block of this.#full.splice(0)) {
      this.#file ??= await openSpoolFile();
      await this.#file.writeFile(block).catch(failToSpool);
      this.#storedLengths.push(block.length);
    }
  }

  /** All entries in input order, a block at a time. */
  async *read(signal: AbortSignal): AsyncGenerator<Entry<Buffer>[], void, undefined> {
    let position = 0;
    for (const length of this.#storedLengths) {
      const block = Buffer.allocUnsafe(length);
      for (let filled = 0; filled < length;)
        filled += (await (this.#file as FileHandle).read(block, filled, length - filled, position + filled)).bytesRead;
      position += length;
      signal.throwIfAborted();
      yield entriesOf(block);
    }
    for (const block of [...this.#full, this.#block.subarray(0, this.#used)]) yield entriesOf(block);
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

function put(block: Buffer, at: number, data: Bytes): void {
  if (typeof data === 'string') block.write(data, at);
  else block.set(data, at);
}

function entriesOf(block: Buffer): Entry<Buffer>[] {
  const entries: Entry<Buffer>[] = [];
  for (let at = 0; at < block.length;) {
    const keyEnd = at + HEAD_BYTES + block.readUInt16LE(at + 12);
    const end = keyEnd + block.readUInt32LE(at + 14);
    entries.push({
      line: block.readUIntLE(at, 6),
      ttlMs: block.readUIntLE(at + 6, 6) || undefined,
      key: block.subarray(at + HEAD_BYTES, keyEnd),
      value: block.subarray(keyEnd, end),
    });
    at = end;
  }
  return entries;
}
