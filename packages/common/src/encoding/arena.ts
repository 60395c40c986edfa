/**
 * A bump allocator for small byte arrays that die at about the same time. An array with a buffer of its own costs a
 * call of the system's allocator and an entry in a list of the garbage collector, which is more than the rest of the
 * work on a short message. Arrays share buffers, called pieces, and a piece stays in memory as long as any array in it
 * does.
 */

/** Each piece is twice as large as the one before, up to the largest. */
const PIECE_BYTES_MIN = 512;
const PIECE_BYTES_MAX = 64 * 1024;
/** The default length beyond which an array gets a buffer of its own. */
export const ARENA_BYTES_MAX = 4000;

export class Arena {
  readonly #bytesMax: number;
  #piece = new ArrayBuffer(0);
  #pieceBytes = 0;
  #end = 0;

  /**
   * With `inOrder`, the caller drops arrays in the order of their allocation, so larger arrays may share a piece too.
   */
  constructor({ inOrder = false } = {}) {
    this.#bytesMax = inOrder ? PIECE_BYTES_MAX / 4 : ARENA_BYTES_MAX;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** Returns a zero-filled array. */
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
