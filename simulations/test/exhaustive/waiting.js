/** The states that wait to be expanded. The lowest rank comes first, and within a rank the newest state. */
export class Waiting {
  #byRank = [];
  #lowest = 0;

  add(rank, item) {
    (this.#byRank[rank] ??= []).push(item);
    this.#lowest = Math.min(this.#lowest, rank);
  }

  /** Undefined when nothing is left. */
  next() {
    while (this.#lowest < this.#byRank.length && !(this.#byRank[this.#lowest]?.length > 0)) this.#lowest += 1;
    return this.#byRank[this.#lowest]?.pop();
  }
}
