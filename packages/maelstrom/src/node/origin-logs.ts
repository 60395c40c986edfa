/**
 * What each node was told first, in the order it was told: a value is known by its node and its place there. How far
 * somebody has the log of each node says all that he has.
 */
export type Item = readonly [origin: string, place: number, value: unknown];

/** By node: so many values, without a gap. */
export type Lengths = Readonly<Record<string, number>>;

interface OriginLog {
  /** Some may be missing, beyond `length`. */
  readonly values: unknown[];
  length: number;
}

export class OriginLogs {
  /** All of them, in the order in which they came here. */
  readonly values: unknown[] = [];
  readonly #logs = new Map<string, OriginLog>();

  get lengths(): Lengths {
    return Object.fromEntries([...this.#logs].map(([origin, { length }]) => [origin, length]));
  }

  /** A new value of that node. */
  append(origin: string, value: unknown): Item {
    const item: Item = [origin, this.#log(origin).values.length, value];
    this.merge([item]);
    return item;
  }

  /** Returns those that were new here. */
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

  /** What somebody who has so much lacks of what is here, up to there. */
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
