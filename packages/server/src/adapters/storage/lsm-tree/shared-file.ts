/** Files that stay open while anybody reads them, also after a compaction has removed them. The creator is the first user. */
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
