/**
 * Holds the checked entries of an import until they are written. The input is parsed once, so a pipe works like a file,
 * and a file that changes meanwhile does no harm.
 *
 * State: blocks of entries, all but the last in a temporary file. An entry is the lengths of its key (16 bits) and
 * value (32 bits), whether it is a void link (8 bits), its line, TTL and deadline (a double each), the key and the
 * value.
 */
import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import type { Bytes } from '@kvorum/client';
import { defaultLimits } from '@kvorum/common';
import { isHidden, isOfKind, limitsFor, withoutAlias } from '@kvorum/common/internal';
import { failToSpool, openSpoolFile } from '../scratch/spool.ts';
import { hasTtl } from './entry-expiry.ts';
import type { Entry } from './entry.ts';
import { BadInput, quote } from './entry.ts';
import { withPrefixedOwner } from './redis/key-prefix.ts';

const BLOCK_BYTES = 256 * 1024;
const HEAD_BYTES = 31;
const NO_PREFIX = new Uint8Array();

export interface SpooledEntry extends Required<Entry<Buffer>> {
  /** The entry's offset in the spool. */
  readonly position: number;
}

export class EntrySpool {
  readonly #prefix: Uint8Array;
  #file: FileHandle | undefined;
  readonly #storedLengths: number[] = [];
  #storedBytes = 0;
  readonly #full: Buffer[] = [];
  #block = Buffer.allocUnsafe(BLOCK_BYTES);
  #used = 0;
  #count = 0;
  #keyWithTtl: Uint8Array | undefined;

  /** `prefix` is put before every key that is not hidden. */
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
  readonly add = (entry: Entry): void => {
    const {
      line,
      key,
      value,
      ttlMs,
      expiresAtMs,
      isVoid = false,
    } = withPrefixedOwner(this.#prefix, withoutAliases(entry));
    const isHiddenKey = typeof key !== 'string' && isHidden(key);
    const prefix = isHiddenKey ? NO_PREFIX : this.#prefix;
    const { keyBytesMax, valueBytesMax } = typeof key === 'string' ? defaultLimits : limitsFor(key, defaultLimits);
    const keyBytes = prefix.length + Buffer.byteLength(key);
    const valueBytes = Buffer.byteLength(value);
    if (key.length === 0) throw new BadInput(line, 'the key is empty');
    if (keyBytes > keyBytesMax) {
      const size = `${keyBytes} bytes${prefix.length > 0 ? ' with the prefix' : ''}`;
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
    let at = block.writeUInt16LE(keyBytes, this.#used);
    at = block.writeUInt32LE(valueBytes, at);
    at = block.writeUInt8(Number(isVoid), at);
    at = block.writeDoubleLE(line, at);
    at = block.writeDoubleLE(ttlMs ?? 0, at);
    at = block.writeDoubleLE(expiresAtMs ?? 0, at);
    put(block, at, prefix);
    put(block, at + prefix.length, key);
    put(block, at + keyBytes, value);
    if (hasTtl(entry)) this.#keyWithTtl ??= block.subarray(at, at + keyBytes);
    this.#used += size;
    this.#count += 1;
  };

  /** Moves the full blocks to the file. */
  async flush(): Promise<void> {
    for (const block of this.#full.splice(0)) {
      this.#file ??= await openSpoolFile();
      await this.#file.writeFile(block).catch(failToSpool);
      this.#storedLengths.push(block.length);
      this.#storedBytes += block.length;
    }
  }

  /** All entries in input order, a block at a time. */
  async *read(signal: AbortSignal): AsyncGenerator<SpooledEntry[], void, undefined> {
    let position = 0;
    for await (const block of this.#blocks(signal)) {
      yield entriesOf(block, position);
      position += block.length;
    }
  }

  /** Visits all keys in input order, without allocating anything for them. */
  async forEachKey(signal: AbortSignal, visit: (block: Buffer, start: number, end: number) => void): Promise<void> {
    for await (const block of this.#blocks(signal))
      for (let at = 0; at < block.length; at += sizeAt(block, at)) visit(block, at + HEAD_BYTES, keyEndAt(block, at));
  }

  async *#blocks(signal: AbortSignal): AsyncGenerator<Buffer, void, undefined> {
    let position = 0;
    for (const length of this.#storedLengths) {
      const block = Buffer.allocUnsafe(length);
      for (let filled = 0; filled < length;)
        filled += (await (this.#file as FileHandle).read(block, filled, length - filled, position + filled)).bytesRead;
      signal.throwIfAborted();
      yield block;
      position += length;
    }
    yield* this.#unstored;
  }

  entryAt(position: number): SpooledEntry {
    const head = this.#bytesAt(position, HEAD_BYTES);
    return entriesOf(this.#bytesAt(position, sizeAt(head, 0)), position)[0] as SpooledEntry;
  }

  get #unstored(): Buffer[] {
    return [...this.#full, this.#block.subarray(0, this.#used)];
  }

  /** Returns bytes that lie within one block. */
  #bytesAt(position: number, length: number): Buffer {
    let at = position - this.#storedBytes;
    for (const block of this.#unstored) {
      if (at >= 0 && at < block.length) return block.subarray(at, at + length);
      at -= block.length;
    }
    const bytes = Buffer.allocUnsafe(length);
    for (let filled = 0; filled < length;)
      filled += readSync((this.#file as FileHandle).fd, bytes, filled, length - filled, position + filled);
    return bytes;
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

/** An export by a client of 0.4 or 0.5 has aliases for long named keys, also in the values of owner records. */
function withoutAliases(entry: Entry): Entry {
  const { key, value } = entry;
  if (typeof key === 'string' || !isOfKind(key, 'owner')) return entry;
  const stored = withoutAlias(key);
  if (stored !== key) return { ...entry, key: stored };
  return typeof value === 'string' ? entry : { ...entry, value: withoutAlias(value) };
}

function put(block: Buffer, at: number, data: Bytes): void {
  if (typeof data === 'string') block.write(data, at);
  else block.set(data, at);
}

function sizeAt(block: Buffer, at: number): number {
  return HEAD_BYTES + block.readUInt16LE(at) + block.readUInt32LE(at + 2);
}

function keyEndAt(block: Buffer, at: number): number {
  return at + HEAD_BYTES + block.readUInt16LE(at);
}

function entriesOf(block: Buffer, blockPosition: number): SpooledEntry[] {
  const entries: SpooledEntry[] = [];
  for (let at = 0; at < block.length;) {
    const keyEnd = keyEndAt(block, at);
    const end = at + sizeAt(block, at);
    entries.push({
      position: blockPosition + at,
      isVoid: block[at + 6] === 1,
      line: block.readDoubleLE(at + 7),
      ttlMs: block.readDoubleLE(at + 15) || undefined,
      expiresAtMs: block.readDoubleLE(at + 23) || undefined,
      key: block.subarray(at + HEAD_BYTES, keyEnd),
      value: block.subarray(keyEnd, end),
    });
    at = end;
  }
  return entries;
}
