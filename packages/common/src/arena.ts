/**
 * Memory for many small things that go at about the same time. An array with memory of its own costs a call of the system's allocator and an entry in a
 * list of the garbage collector, which is more than all else about a short message. A piece stays as long as anything in it does.
 */

/** Each piece is twice as large as the one before, up to the largest. */
const PIECE_BYTES_MIN = 512;
const PIECE_BYTES_MAX = 64 * 1024;
/** What is longer has memory of its own. */
export const ARENA_BYTES_MAX = 4000;

export class Arena {
  #piece = new ArrayBuffer(0);
  #pieceBytes = 0;
  #end = 0;

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** So many zeros. */
  allocate(length: number): Uint8Array {
    if (length > ARENA_BYTES_MAX) return new Uint8Array(length);
    if (this.#end + length > this.#pieceBytes) {
      this.#pieceBytes = Math.max(length, PIECE_BYTES_MIN, Math.min(2 * this.#pieceBytes, PIECE_BYTES_MAX));
      this.#piece = new ArrayBuffer(this.#pieceBytes);
      this.#end = 0;
    }
    this.#end += length;
    return new Uint8Array(this.#piece, this.#end - length, length);
  }
}
