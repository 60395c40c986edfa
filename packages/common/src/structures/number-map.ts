/**
 * A map with integer keys for short-lived values, most of which are inserted in ascending order of their keys.
 *
 * Under constant inserts and deletes, V8 keeps replacing the hash table of a Map or Set, and each old table points to
 * its successor. Once one table has survived two minor GCs, every later value is copied twice and retained until the
 * next full GC. That costs more than the values themselves, so this class uses sorted arrays.
 */

/** The excess of empty slots over live entries beyond which the arrays are compacted. */
const OPEN_MAX = 16;

export class NumberMap<Value extends object> {
  /** The keys, in ascending order. */
  readonly #numbers: number[] = [];
  /** The value of the key at the same index; undefined if it was deleted. */
  readonly #values: (Value | undefined)[] = [];
  /** The index of the lowest live key. All earlier slots are empty. */
  #first = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the values that satisfy `isWanted`, in key order. */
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

  /** Returns whether the key was present. */
  delete(number: number): boolean {
    const place = this.#placeOf(number);
    if (this.#numbers[place] !== number || this.#values[place] === undefined) return false;
    this.#values[place] = undefined;
    this.#size -= 1;
    this.#close();
    return true;
  }

  /** Returns the first index, from `#first` on, whose key is at least `number`. */
  #placeOf(number: number): number {
    const last = this.#numbers.length - 1;
    if (last < this.#first || number > (this.#numbers[last] as number)) return last + 1;
    let low = this.#first;
    // Distinct integers are at least 1 apart, which bounds the index. Keys are usually consecutive, so the bound is
    // usually exact.
    let high = Math.min(last, low + Math.max(0, number - (this.#numbers[low] as number)));
    if (this.#numbers[high] === number) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#numbers[middle] as number) < number) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Skips the leading empty slots, and compacts the arrays if too many slots are empty. */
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
