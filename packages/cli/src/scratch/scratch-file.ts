/**
 * An append-only temporary file with random reads. It is encrypted with a key that exists only in memory, so the
 * contents of an encrypted backup never reach the disk as plain text.
 *
 * Invariant: the file is one AES-CTR stream, whose counter is the offset in cipher blocks.
 */
import { createCipheriv, createDecipheriv, generateKeySync } from 'node:crypto';
import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { failToSpool, openSpoolFile } from './spool.ts';

const CIPHER = 'aes-256-ctr';
const CIPHER_BLOCK_BYTES = 16;

export class ScratchFile {
  readonly #key = generateKeySync('aes', { length: 256 });
  readonly #cipher = createCipheriv(CIPHER, this.#key, counterAt(0));
  #file: FileHandle | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Each call must end before the next begins. */
  async append(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    this.#file ??= await openSpoolFile();
    await this.#file.writeFile(this.#cipher.update(bytes)).catch(failToSpool);
    this.#size += bytes.length;
  }

  read(position: number, length: number): Buffer {
    if (length === 0) return Buffer.alloc(0);
    const lead = position % CIPHER_BLOCK_BYTES;
    const start = position - lead;
    const bytes = Buffer.allocUnsafe(lead + length);
    try {
      for (let filled = 0; filled < bytes.length;) {
        const count = readSync((this.#file as FileHandle).fd, bytes, filled, bytes.length - filled, start + filled);
        if (count === 0) throw new Error('the file was truncated');
        filled += count;
      }
    } catch (error) {
      failToSpool(error);
    }
    return createDecipheriv(CIPHER, this.#key, counterAt(start)).update(bytes).subarray(lead);
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }
}

function counterAt(position: number): Buffer {
  const counter = Buffer.alloc(CIPHER_BLOCK_BYTES);
  counter.writeUIntBE(position / CIPHER_BLOCK_BYTES, CIPHER_BLOCK_BYTES - 6, 6);
  return counter;
}
