/**
 * Keeps the reading of a stream a fixed distance ahead of its upload. Reading whole parts at once would leave long
 * pauses on a slow link, and the cluster ends a snapshot that is not read for a minute.
 *
 * State: the position in the stream up to which bytes were sent, and the reader that waits for it to advance.
 */
export class ReadAhead {
  readonly #distanceBytes: number;
  #sentBytes = 0;
  #wake: (() => void) | undefined;

  constructor(distanceBytes: number) {
    this.#distanceBytes = distanceBytes;
  }

  /** An earlier position, as of a part that is sent again, is ignored. */
  advanceTo(sentBytes: number): void {
    this.#sentBytes = Math.max(this.#sentBytes, sentBytes);
    this.#wake?.();
  }

  async *pace(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    let readBytes = 0;
    for await (const chunk of chunks) {
      yield chunk;
      readBytes += chunk.length;
      while (readBytes > this.#sentBytes + this.#distanceBytes) await new Promise<void>((wake) => (this.#wake = wake));
    }
  }
}
