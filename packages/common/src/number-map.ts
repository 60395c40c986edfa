/**
 * What a Map from whole numbers does, for values that pass through: most come in the order of their numbers, and go soon.
 *
 * V8 gives a Map or a Set a new table again and again while others come and go, and the old one keeps pointing to it. Once one of them has outlived two
 * collections of young objects, all that passes through afterwards is kept until the next full one, and copied twice: that costs more than
 * the values themselves.
 */

/** Of those that went, so many places stay open, and as many as there are others. */
const OPEN_MAX = 16;

export class NumberMap<Value extends object> {
  /** Ascending. */
  readonly #numbers: number[] = [];
  /** At the same places. Undefined: it went. */
  readonly #values: (Value | undefined)[] = [];
  /** The place of the lowest: all before it went. */
  #first = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Those that are wanted, in the order of their numbers. */
  values(isWanted: (value: Value) => boolean = () => true): Value[] {
    const values: Value[] = [];
    for (let place = this.#first; place < this.#values.length; place += 1) {
      const value = this.#values[place];
      if (value !== undefined && isWanted(value)) values.push(value);
    }
    return values;
  }

  get(number: number): Value | undefined {
    const place = this.#placeOf(number);
    return this.#numbers[place] === number ? this.#values[place] : undefined;
  }

  set(number: number, value: Value): void {
    const place = this.#placeOf(number);
    if (place === this.#numbers.length) {
      this.#numbers.push(number);
      this.#values.push(undefined);
    } else if (this.#numbers[place] !== number) {
      this.#numbers.splice(place, 0, number);
      this.#values.splice(place, 0, undefined);
    }
    if (this.#values[place] === undefined) this.#size += 1;
    this.#values[place] = value;
  }

  /** Returns whether it was there. */
  delete(number: number): boolean {
    const place = this.#placeOf(number);
    if (this.#numbers[place] !== number || this.#values[place] === undefined) return false;
    this.#values[place] = undefined;
    this.#size -= 1;
    this.#close();
    return true;
  }

  /** The first place, from that of the lowest on, whose number is not below this one. */
  #placeOf(number: number): number {
    const last = this.#numbers.length - 1;
    if (last < this.#first || number > (this.#numbers[last] as number)) return last + 1;
    let low = this.#first;
    // Whole numbers in order are no closer than that, and most have no others between them.
    let high = Math.min(last, low + Math.max(0, number - (this.#numbers[low] as number)));
    if (this.#numbers[high] === number) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#numbers[middle] as number) < number) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Moves the others together once too many places are open. */
  #close(): void {
    while (this.#first < this.#values.length && this.#values[this.#first] === undefined) this.#first += 1;
    if (this.#values.length <= 2 * this.#size + OPEN_MAX) return;
    let end = 0;
    for (let place = this.#first; place < this.#values.length; place += 1) {
      const value = this.#values[place];
      if (value === undefined) continue;
      this.#numbers[end] = this.#numbers[place] as number;
      this.#values[end] = value;
      end += 1;
    }
    this.#numbers.length = end;
    this.#values.length = end;
    this.#first = 0;
  }
}
