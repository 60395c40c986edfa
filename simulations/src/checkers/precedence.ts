/**
 * A graph of "must precede" constraints. The items have a total order that satisfies them if the graph has no cycle.
 */
export class Precedence<T> {
  readonly #places = new Map<T, number>();
  /** The edges, as two parallel arrays of item indexes. */
  readonly #earlier: number[] = [];
  readonly #later: number[] = [];

  /**
   * Adds the constraint that `earlier` precedes `later`. Does nothing if either is undefined, or if both are the same
   * item.
   */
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
   * Returns the items of a cycle in order, or undefined if there is none. The depth-first search keeps its own stack,
   * because a long history would overflow the call stack.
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
   * The adjacency lists in one array: `after` holds the successors of item 0, then those of item 1, and so on. `ends`
   * holds the offset at which each item's successors end.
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
