/**
 * Reuses the memory of closed segments, and of their previous values, once they are flushed. Each lives long enough to
 * reach V8's old generation, and V8 starts a full garbage collection whenever the buffers there have grown by some tens
 * of MiB. The records that a split sorts among its heirs share the pool, for the same reason.
 *
 * State: the buffers that this owner has taken since its last flush began, and the free buffers of the process.
 */
import { copyBytes } from '@kvorum/common';

/** The size from which a segment is full. */
export const SEGMENT_BYTES = 32 * 1024;
const BUFFER_BYTES = 40 * 1024;
/** The most free buffers that are kept: about as many as one flush frees. */
const FREE_BUFFERS_MAX = 256;

const free: Uint8Array[] = [];
let freeMax = FREE_BUFFERS_MAX;

/** Fits the free buffers of the process to their share of its memory budget. */
export function limitSegmentPool(bytesMax: number): void {
  freeMax = Math.min(FREE_BUFFERS_MAX, Math.floor(bytesMax / BUFFER_BYTES));
  free.splice(freeMax);
}

export class SegmentMemory {
  #taken: Uint8Array[] = [];

  /** Copies the bytes. The copy is valid until the next flush that begins has ended. */
  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length < BUFFER_BYTES / 2 || bytes.length > BUFFER_BYTES) return copyBytes(bytes);
    const buffer = this.take(bytes.length);
    buffer.set(bytes);
    return buffer.subarray(0, bytes.length);
  }

  /** Returns a buffer of at least this size, with any content. It is valid as long as a copy. */
  take(bytes: number): Uint8Array {
    if (bytes > BUFFER_BYTES) return new Uint8Array(bytes);
    const buffer = free.pop() ?? new Uint8Array(BUFFER_BYTES);
    this.#taken.push(buffer);
    return buffer;
  }

  /** Returns the function to call when the flush has ended. */
  startFlush(): () => void {
    const taken = this.#taken;
    this.#taken = [];
    return () => void free.push(...taken.splice(0, freeMax - free.length));
  }
}
