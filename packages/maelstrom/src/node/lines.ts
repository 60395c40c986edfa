/**
 * Splits a stream of text into lines, without their line breaks. A line that is longer than any valid message is
 * discarded.
 */
export const LINE_LENGTH_MAX = 64 * 1024 * 1024;

export class Lines {
  readonly #onLine: (line: string) => void;
  readonly #onTooLong: () => void;
  readonly #lengthMax: number;
  #pieces: string[] = [];
  #length = 0;

  constructor(onLine: (line: string) => void, onTooLong: () => void, lengthMax = LINE_LENGTH_MAX) {
    this.#onLine = onLine;
    this.#onTooLong = onTooLong;
    this.#lengthMax = lengthMax;
  }

  add(text: string): void {
    const parts = text.split('\n');
    const rest = parts.pop() as string;
    for (const part of parts) {
      this.#keep(part);
      this.#finish();
    }
    this.#keep(rest);
  }

  /** Ends the input. An unterminated last line is delivered too, unless it is empty. */
  end(): void {
    if (this.#length > 0) this.#finish();
  }

  #finish(): void {
    const line = this.#pieces.join('');
    const isTooLong = this.#length > this.#lengthMax;
    this.#pieces = [];
    this.#length = 0;
    if (isTooLong) this.#onTooLong();
    else this.#onLine(line);
  }

  #keep(part: string): void {
    this.#length += part.length;
    if (this.#length > this.#lengthMax) this.#pieces = [];
    else this.#pieces.push(part);
  }
}
