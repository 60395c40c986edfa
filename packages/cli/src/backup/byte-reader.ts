/** Reads a stream in pieces of the caller's size. State: the bytes that were received and not yet taken. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Returns the next `count` bytes without taking them, or fewer at the end of the stream. */
  async peek(count: number): Promise<Buffer> {
    while (this.#buffered.length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      const { buffer, byteOffset, length } = next.value;
      const chunk = Buffer.from(buffer, byteOffset, length);
      this.#buffered = this.#buffered.length === 0 ? chunk : Buffer.concat([this.#buffered, chunk]);
    }
    return this.#buffered.subarray(0, count);
  }

  async take(count: number): Promise<Buffer> {
    const bytes = await this.peek(count);
    this.#buffered = this.#buffered.subarray(bytes.length);
    return bytes;
  }

  /** Returns the part of `target` that was filled, which is all of it unless the stream ends. */
  async fill(target: Buffer): Promise<Buffer> {
    let filled = 0;
    while (filled < target.length && !(await this.isAtEnd())) {
      const copied = this.#buffered.copy(target, filled);
      this.#buffered = this.#buffered.subarray(copied);
      filled += copied;
    }
    return target.subarray(0, filled);
  }

  async isAtEnd(): Promise<boolean> {
    return (await this.peek(1)).length === 0;
  }

  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    while (!(await this.isAtEnd())) yield await this.take(this.#buffered.length);
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
