/**
 * Reads the blocks of a file for one reader that goes through them in order, in either direction. Each read is larger
 * than the one before, so a short scan reads little and a long one needs few reads.
 */
import type { StorageView } from '../storage-files.ts';

const GROWTH = 8;
const READ_BYTES_MAX = 128 * 1024;

export class ReadAhead {
  readonly #view: StorageView;
  readonly #end: number;
  readonly #isReusing: boolean;
  /** The last read, and where it began. */
  #bytes = new Uint8Array();
  #at = 0;

  /**
   * Nothing is read beyond `end`. `isReusing`: for a reader that is done with each block before the next, and stops at
   * an error.
   */
  constructor(view: StorageView, end: number, { isReusing = false } = {}) {
    this.#isReusing = isReusing;
    this.#view = view;
    this.#end = end;
  }

  /** Unless memory is reused, the result is never overwritten, and a call that throws changes nothing. */
  read(position: number, length: number): Uint8Array {
    if (position < this.#at || position + length > this.#at + this.#bytes.length) this.#moveTo(position, length);
    return this.#bytes.subarray(position - this.#at, position - this.#at + length);
  }

  #moveTo(position: number, length: number): void {
    const [held, heldAt] = [this.#bytes, this.#at];
    const size = Math.max(length, Math.min(READ_BYTES_MAX, GROWTH * held.length));
    const isBackward = position < heldAt;
    const from = isBackward ? Math.max(0, position + length - size) : position;
    const to = isBackward ? position + length : Math.max(position + length, Math.min(position + size, this.#end));
    const fits = this.#isReusing && to - from <= held.buffer.byteLength;
    const bytes = new Uint8Array(fits ? held.buffer : Buffer.allocUnsafeSlow(to - from).buffer, 0, to - from);
    // The last read may hold a part of the block.
    const kept = isBackward
      ? held.subarray(0, to <= heldAt + held.length ? Math.max(0, to - heldAt) : 0)
      : held.subarray(from - heldAt);
    bytes.set(kept, isBackward ? bytes.length - kept.length : 0);
    if (isBackward) this.#view.read(bytes.subarray(0, bytes.length - kept.length), from);
    else this.#view.read(bytes.subarray(kept.length), from + kept.length);
    this.#bytes = bytes;
    this.#at = from;
  }
}
