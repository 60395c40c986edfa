/** Assigns numbers to values. Values with the same text get the same number. */
export class Interned {
  #numbers = new Map();
  #values = [];

  /** If the text is new, `make` creates the value that is stored under its number. */
  numberOf(text, make) {
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#values.length;
    this.#numbers.set(text, number);
    this.#values.push(make(number));
    return number;
  }

  at(number) {
    return this.#values[number];
  }

  get size() {
    return this.#values.length;
  }
}
