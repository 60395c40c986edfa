/**
 * Incremental reverse search of the history (Ctrl-R), which node:readline lacks.
 *
 * State: the query, and the history line that matches it. Enter runs that line, Ctrl-R finds an older match, Backspace
 * shortens the query, Ctrl-C and Ctrl-G cancel, and any other control key passes the line to the editor.
 */

export type SearchOutcome =
  | { readonly type: 'more' }
  /** `rest` is the input that followed the search. It goes to the line editor. */
  | { readonly type: 'run' | 'edit'; readonly line: string; readonly rest: Buffer }
  | { readonly type: 'cancelled'; readonly rest: Buffer };

export const CTRL_R = 0x12;
const CTRL_C = 0x03;
const CTRL_G = 0x07;
const BACKSPACE = 0x7f;
const CTRL_H = 0x08;
const ENTER = 0x0d;
const LINE_FEED = 0x0a;
const FIRST_PRINTABLE = 0x20;

export class ReverseSearch {
  readonly #history: readonly string[];
  #query: Buffer = Buffer.alloc(0);
  /** The index of the match in the history; the history's length until there is a match. */
  #matchIndex: number;
  #hasFailed = false;

  /** `history` lists the oldest line first. */
  constructor(history: readonly string[]) {
    this.#history = history;
    this.#matchIndex = history.length;
  }

  get found(): string {
    return this.#history[this.#matchIndex] ?? '';
  }

  /** The search line to show on the terminal. */
  get display(): string {
    return `(${this.#hasFailed ? 'failed ' : ''}search) ${this.#query.toString()}: ${this.found}`;
  }

  onData(chunk: Buffer): SearchOutcome {
    for (let i = 0; i < chunk.length; i += 1) {
      const byte = chunk[i] as number;
      const rest = chunk.subarray(i + 1);
      if (byte === CTRL_R) this.#findOlder();
      else if (byte === CTRL_C || byte === CTRL_G) return { type: 'cancelled', rest };
      else if (byte === ENTER || byte === LINE_FEED) return { type: 'run', line: this.found, rest };
      else if (byte === BACKSPACE || byte === CTRL_H) this.#shortenQuery();
      else if (byte < FIRST_PRINTABLE) return { type: 'edit', line: this.found, rest: chunk.subarray(i) };
      else this.#extendQuery(byte);
    }
    return { type: 'more' };
  }

  /** Finds an older match. It skips adjacent repeats of the current one, which would look as if nothing happened. */
  #findOlder(): void {
    let from = this.#matchIndex - 1;
    while (from >= 0 && this.#history[from] === this.found) from -= 1;
    this.#find(from);
  }

  #find(from: number): void {
    const text = this.#query.toString();
    for (let i = from; i >= 0; i -= 1) {
      if (!this.#history[i]?.includes(text)) continue;
      this.#matchIndex = i;
      this.#hasFailed = false;
      return;
    }
    this.#hasFailed = true;
  }

  #extendQuery(byte: number): void {
    this.#query = Buffer.concat([this.#query, Buffer.of(byte)]);
    // Wait for the last byte of a multi-byte character before searching.
    if (this.#query.toString().endsWith('\ufffd')) return;
    this.#find(Math.min(this.#matchIndex, this.#history.length - 1));
  }

  #shortenQuery(): void {
    const characters = [...this.#query.toString()];
    characters.pop();
    this.#query = Buffer.from(characters.join(''));
    this.#matchIndex = this.#history.length;
    this.#hasFailed = false;
    if (this.#query.length > 0) this.#find(this.#history.length - 1);
  }
}
