/**
 * The violations that a check has found, as text. Only the first ones are kept and the rest are counted, because one
 * bug can cause very many.
 */

export const COMPLAINTS_MAX = 20;

export class Complaints {
  readonly #first: string[] = [];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** `text` is called only if the violation is kept. */
  add(text: () => string): void {
    this.#count++;
    if (this.#first.length < COMPLAINTS_MAX) this.#first.push(text());
  }

  /** The first violations, and a line that counts the others. */
  list(): string[] {
    const others = this.#count - this.#first.length;
    return others === 0 ? [...this.#first] : [...this.#first, `and ${others} more like these`];
  }
}
