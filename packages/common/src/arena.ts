/**
 * Memory for many small things that go at about the same time. An array with memory of its own costs a call of the system's allocator and an entry in a
 * list of the garbage collector, which is more than all else about a short message. A piece stays as long as anything in it does.
 */

/** Each piece is twice as large as the one before, up to the largest. */
const PIECE_BYTES_MIN = 512;
const PIECE_BYTES_MAX = 64 * 1024;
/** What is longer has memory of its own, by default. */
export const ARENA_BYTES_MAX = 4000;

export class Arena {
  readonly #bytesMax: number;
  #piece = new ArrayBuffer(0);
  #pieceBytes = 0;
  #end = 0;

  /** `inOrder`: things go in the order in which they came, so that larger ones may share a piece, too. */
  constructor({ inOrder = false } = {}) {
    this.#bytesMax = inOrder ? PIECE_BYTES_MAX / 4 : ARENA_BYTES_MAX;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** So many zeros. */
  allocate(length: number): Uint8Array {
    if (length > this.#bytesMax) return new Uint8Array(length);
    if (this.#end + length > this.#pieceBytes) {
      this.#pieceBytes = Math.max(length, PIECE_BYTES_MIN, Math.min(2 * this.#pieceBytes, PIECE_BYTES_MAX));
      this.#piece = new ArrayBuffer(this.#pieceBytes);
      this.#end = 0;
    }
    this.#end += length;
    return new Uint8Array(this.#piece, this.#end - length, length);
  }
}
