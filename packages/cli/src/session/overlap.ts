/**
 * Lines of a script that are worked on at the same time, though what they show stays in their order. Lines about the
 * same key are worked on one after the other, and one that is not about certain keys has all to itself.
 */
export interface LinePosition {
  /** Lines that were begun before and have not ended: this one may take as much longer as each of them may take. */
  readonly ahead: number;
  /** When it may show something; undefined: now. */
  readonly mayPrint: Promise<void> | undefined;
}

export class Overlap {
  readonly #width: number;
  /** What ends each line, the oldest first: since they show in order, they end in order. */
  readonly #lines: Promise<void>[] = [];
  /** The latest line about each key. */
  readonly #latest = new Map<string, Promise<void>>();

  constructor(width: number) {
    this.#width = width;
  }

  /** Resolves when the next line may begin. `keys`: undefined for one that could be about any. */
  async begin(keys: readonly string[] | undefined, run: (position: LinePosition) => Promise<void>): Promise<void> {
    if (keys === undefined) await this.end();
    for (const key of keys ?? []) await this.#latest.get(key);
    const line = run({ ahead: this.#lines.length, mayPrint: this.#lines.at(-1) });
    this.#lines.push(line);
    for (const key of keys ?? []) this.#latest.set(key, line);
    const forget = (): void => {
      for (const key of keys ?? []) if (this.#latest.get(key) === line) this.#latest.delete(key);
    };
    // What it throws is thrown where it is awaited, below or at the end.
    line.then(forget, forget);
    if (keys === undefined) await this.end();
    while (this.#lines.length >= this.#width) await this.#lines.shift();
  }

  /** All have ended. */
  async end(): Promise<void> {
    await this.#lines.at(-1);
    this.#lines.length = 0;
  }
}
