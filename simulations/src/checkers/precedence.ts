/**
 * What must come before what: there is an order of all if nothing comes before itself.
 */
export class Precedence<T> {
  readonly #places = new Map<T, number>();
  /** Both by place, a pair for each that was added. */
  readonly #earlier: number[] = [];
  readonly #later: number[] = [];

  /** Where one of the two is missing, nothing is said. */
  add(earlier: T | undefined, later: T | undefined): void {
    if (earlier === undefined || later === undefined || earlier === later) return;
    this.#earlier.push(this.#placeOf(earlier));
    this.#later.push(this.#placeOf(later));
  }

  #placeOf(item: T): number {
    let place = this.#places.get(item);
    if (place === undefined) this.#places.set(item, (place = this.#places.size));
    return place;
  }

  /**
   * Some that each come before the next, and the last before the first. By depth first; the stack is a list, because a
   * history is long.
   */
  cycle(): readonly T[] | undefined {
    const { ends, after } = this.#sorted();
    const next = Int32Array.from(ends, (_, place) => ends[place - 1] ?? 0);
    const done = new Uint8Array(ends.length);
    const onPath = new Uint8Array(ends.length);
    for (let root = 0; root < ends.length; root += 1) {
      const path = done[root] === 1 ? [] : [root];
      for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
        onPath[top] = 1;
        const edge = next[top] as number;
        next[top] = edge + 1;
        const later = after[edge] as number;
        if (edge === ends[top]) {
          done[top] = 1;
          onPath[top] = 0;
          path.pop();
        } else if (onPath[later] === 1) {
          const items = [...this.#places.keys()];
          return path.slice(path.indexOf(later)).map((place) => items[place] as T);
        } else if (done[later] === 0) path.push(later);
      }
    }
    return undefined;
  }

  /**
   * What comes after each place: those of the first place, then those of the second one; and where those of each end.
   */
  #sorted(): { readonly ends: Int32Array; readonly after: Int32Array } {
    const ends = new Int32Array(this.#places.size);
    for (const place of this.#earlier) ends[place] = (ends[place] as number) + 1;
    for (let place = 1; place < ends.length; place += 1)
      ends[place] = (ends[place] as number) + (ends[place - 1] as number);
    const after = new Int32Array(this.#later.length);
    const free = ends.slice();
    for (const [edge, place] of this.#earlier.entries()) {
      free[place] = (free[place] as number) - 1;
      after[free[place]] = this.#later[edge] as number;
    }
    return { ends, after };
  }
}
