/**
 * Runs several lines of a script concurrently, and keeps their output in script order. Lines that use the same key run
 * one after another. A line whose keys are unknown runs alone.
 */
export interface LinePosition {
  /** The number of earlier lines that are still pending. Each extends this line's deadline by one timeout. */
  readonly ahead: number;
  /** Resolves when this line may print; undefined if it may print at once. */
  readonly mayPrint: Promise<void> | undefined;
}

export class Overlap {
  readonly #linesMax: number;
  /** The pending lines, oldest first. They end in order, because they print in order. */
  readonly #lines: Promise<void>[] = [];
  /** The latest line that uses each key. */
  readonly #latestByKey = new Map<string, Promise<void>>();

  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  /** Starts a line, and resolves when the next may start. `keys` is undefined if the line may use any key. */
  async begin(keys: readonly string[] | undefined, run: (position: LinePosition) => Promise<void>): Promise<void> {
    if (keys === undefined) await this.end();
    for (const key of keys ?? []) await this.#latestByKey.get(key);
    const line = run({ ahead: this.#lines.length, mayPrint: this.#lines.at(-1) });
    this.#lines.push(line);
    for (const key of keys ?? []) this.#latestByKey.set(key, line);
    const forget = (): void => {
      for (const key of keys ?? []) {
        if (this.#latestByKey.get(key) === line) this.#latestByKey.delete(key);
      }
    };
    // A line's error surfaces where the line is awaited: below, or in `end`.
    line.then(forget, forget);
    if (keys === undefined) await this.end();
    while (this.#lines.length >= this.#linesMax) await this.#lines.shift();
  }

  /** Resolves when all lines have ended. */
  async end(): Promise<void> {
    await this.#lines.at(-1);
    this.#lines.length = 0;
  }
}
