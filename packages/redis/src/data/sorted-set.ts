/** Members with scores. Invariant: `entries` has the members of `#scores`, ordered by score and then by their bytes. */

export interface Scored {
  readonly member: string;
  readonly score: number;
}

export class SortedSet {
  readonly #entries: Scored[] = [];
  readonly #scores = new Map<string, number>();

  get size(): number {
    return this.#entries.length;
  }

  get entries(): readonly Scored[] {
    return this.#entries;
  }

  scoreOf(member: string): number | undefined {
    return this.#scores.get(member);
  }

  rankOf(member: string): number | undefined {
    const score = this.#scores.get(member);
    return score === undefined ? undefined : this.#placeOf(member, score);
  }

  set(member: string, score: number): void {
    this.delete(member);
    this.#scores.set(member, score);
    this.#entries.splice(this.#placeOf(member, score), 0, { member, score });
  }

  delete(member: string): boolean {
    const rank = this.rankOf(member);
    if (rank !== undefined) this.deleteRanks(rank, rank + 1);
    return rank !== undefined;
  }

  deleteRanks(start: number, end: number): Scored[] {
    const removed = this.#entries.splice(start, end - start);
    for (const { member } of removed) this.#scores.delete(member);
    return removed;
  }

  /** The number of leading entries that pass `isBefore`, which no later entry may pass. */
  countWhile(isBefore: (entry: Scored) => boolean): number {
    let [low, high] = [0, this.size];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.#entries[middle] as Scored)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #placeOf(member: string, score: number): number {
    return this.countWhile((entry) => entry.score < score || (entry.score === score && entry.member < member));
  }
}
