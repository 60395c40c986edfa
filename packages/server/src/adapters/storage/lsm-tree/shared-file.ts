/**
 * A reference-counted file, which stays open while it has readers, even after a compaction has removed it. The creator
 * holds the first reference.
 */
export abstract class SharedFile {
  #users = 1;
  #onClosed = (): void => undefined;
  /** Resolves when the last user has called `release`. */
  readonly closed = new Promise<void>((resolve) => (this.#onClosed = resolve));

  retain(): this {
    this.#users += 1;
    return this;
  }

  release(): void {
    this.#users -= 1;
    if (this.#users > 0) return;
    this.close();
    this.#onClosed();
  }

  protected abstract close(): void;
}
