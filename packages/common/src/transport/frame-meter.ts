/**
 * Follows the framing of a WebSocket stream (RFC 6455, section 5.2) to tell how much of an unfinished message has
 * arrived, which ws does not report. It reads headers only, and leaves validation to ws.
 *
 * State: the position within the current frame. Invariant: control frames between the fragments of a message do not end
 * that message.
 */
const FINAL = 0x80;
const CONTROL = 0x08;
const MASKED = 0x80;
const MASK_BYTES = 4;
/** These values of the 7-bit length announce a length of two and of eight bytes. */
const LENGTH_16 = 126;
const LENGTH_64 = 127;

/** @internal */
export class FrameMeter {
  /** The total size of the earlier fragments of the current message. */
  #fragmentBytes = 0;
  /** The bytes of the current frame that have arrived. */
  #frameBytes = 0;
  #firstByte = 0;
  /** The offset at which the length field ends. */
  #lengthEnd = 2;
  #maskBytes = 0;
  #payloadBytes = 0;

  get unfinishedBytes(): number {
    return this.#fragmentBytes + this.#frameBytes;
  }

  /** Returns whether the chunk completes a message. */
  feed(chunk: Uint8Array): boolean {
    let completes = false;
    for (let at = 0; at < chunk.length;) {
      if (this.#frameBytes < this.#lengthEnd) {
        this.#readHeader(chunk[at] as number);
        at += 1;
        if (this.#frameBytes < this.#lengthEnd) continue;
      }
      const missing = this.#lengthEnd + this.#maskBytes + this.#payloadBytes - this.#frameBytes;
      const skipped = Math.min(missing, chunk.length - at);
      at += skipped;
      this.#frameBytes += skipped;
      if (skipped === missing && this.#endFrame()) completes = true;
    }
    return completes;
  }

  #readHeader(byte: number): void {
    if (this.#frameBytes === 0) this.#firstByte = byte;
    else if (this.#frameBytes === 1) {
      const length = byte & ~MASKED;
      this.#maskBytes = (byte & MASKED) === 0 ? 0 : MASK_BYTES;
      this.#lengthEnd = length === LENGTH_64 ? 10 : length === LENGTH_16 ? 4 : 2;
      this.#payloadBytes = length < LENGTH_16 ? length : 0;
    } else this.#payloadBytes = this.#payloadBytes * 256 + byte;
    this.#frameBytes += 1;
  }

  /** Returns whether the frame ends a message. */
  #endFrame(): boolean {
    const bytes = this.#frameBytes;
    this.#frameBytes = 0;
    if ((this.#firstByte & CONTROL) !== 0) return false;
    const isFinal = (this.#firstByte & FINAL) !== 0;
    this.#fragmentBytes = isFinal ? 0 : this.#fragmentBytes + bytes;
    return isFinal;
  }
}
