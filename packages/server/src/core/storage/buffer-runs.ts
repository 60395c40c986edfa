/**
 * Turns views into offsets within their buffers. Successive log entries share a buffer, so an index that keeps offsets
 * holds one object per buffer. A view per request would outlive the young generation, and every full garbage collection
 * would have to visit it.
 */
export class BufferRuns {
  /** The whole buffer of the current view. */
  bytes: Uint8Array = new Uint8Array(0);
  /** Where the current view begins in `bytes`. */
  offset = 0;
  #view: Uint8Array | undefined;
  #buffer: ArrayBufferLike | undefined;

  /** Returns whether the view begins a run, because its buffer is not that of the previous view. */
  moveTo(view: Uint8Array): boolean {
    if (view === this.#view) return false;
    const { buffer, byteOffset } = view;
    this.#view = view;
    this.offset = byteOffset;
    if (buffer === this.#buffer) return false;
    this.#buffer = buffer;
    this.bytes = new Uint8Array(buffer);
    return true;
  }
}
