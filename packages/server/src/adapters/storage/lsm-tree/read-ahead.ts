/**
 * Reads the blocks of a file for one reader that goes through them in order, in either direction. Each read is larger than the one before, so
 * a short scan reads little and a long one needs few reads.
 */
import type { StorageView } from '../storage-files.ts';

const GROWTH = 8;
const READ_BYTES_MAX = 256 * 1024;

export class ReadAhead {
  readonly #view: StorageView;
  readonly #end: number;
  /** The last read, and where it began. */
  #bytes = new Uint8Array();
  #at = 0;

  /** Nothing is read beyond `end`. */
  constructor(view: StorageView, end: number) {
    this.#view = view;
    this.#end = end;
  }

  /** Returns a view that is never overwritten. A call that throws changes nothing. */
  read(position: number, length: number): Uint8Array {
    const end = position + length;
    if (position < this.#at || end > this.#at + this.#bytes.length) {
      const size = Math.max(length, Math.min(READ_BYTES_MAX, GROWTH * this.#bytes.length));
      const from = position < this.#at ? Math.max(0, end - size) : position;
      const bytes = Buffer.allocUnsafeSlow(Math.min(size, Math.max(end, this.#end) - from));
      this.#view.read(bytes, from);
      this.#bytes = new Uint8Array(bytes.buffer);
      this.#at = from;
    }
    return this.#bytes.subarray(position - this.#at, end - this.#at);
  }
}
