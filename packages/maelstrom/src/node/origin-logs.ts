/**
 * One log per node, with the values that clients gave to that node, in order. A value is identified by its origin node
 * and its index there, so the lengths of the logs describe everything that a node has.
 */
export type Item = readonly [origin: string, place: number, value: unknown];

/** For each origin, the length of its log's prefix without a gap. */
export type Lengths = Readonly<Record<string, number>>;

interface OriginLog {
  /** There may be gaps at and after `length`. */
  readonly values: unknown[];
  length: number;
}

export class OriginLogs {
  /** The values of all origins, in the order in which they arrived here. */
  readonly values: unknown[] = [];
  readonly #logs = new Map<string, OriginLog>();

  get lengths(): Lengths {
    return Object.fromEntries([...this.#logs].map(([origin, { length }]) => [origin, length]));
  }

  /** Appends a new value to the origin's log. */
  append(origin: string, value: unknown): Item {
    const item: Item = [origin, this.#log(origin).values.length, value];
    this.merge([item]);
    return item;
  }

  /** Adds the items, and returns those that were new. */
  merge(items: readonly Item[]): Item[] {
    return items.filter(([origin, place, value]) => {
      const log = this.#log(origin);
      if (place in log.values) return false;
      log.values[place] = value;
      while (log.length in log.values) log.length += 1;
      this.values.push(value);
      return true;
    });
  }

  /** The items that a node with the given `lengths` lacks, up to `upTo`. */
  since(lengths: Lengths, upTo: Lengths = this.lengths): Item[] {
    const items: Item[] = [];
    for (const [origin, end] of Object.entries(upTo)) {
      const { values } = this.#log(origin);
      for (let place = lengths[origin] ?? 0; place < end; place += 1) items.push([origin, place, values[place]]);
    }
    return items;
  }

  #log(origin: string): OriginLog {
    let log = this.#logs.get(origin);
    if (log === undefined) this.#logs.set(origin, (log = { values: [], length: 0 }));
    return log;
  }
}
