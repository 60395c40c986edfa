/**
 * A priority queue of deadlines, at most one for each id: a binary heap with an index. Equal deadlines are ordered by
 * id, so the order does not depend on the history of the queue.
 */

export interface Deadline<Id> {
  readonly id: Id;
  readonly atMs: number;
}

interface Slot<Id> extends Deadline<Id> {
  atMs: number;
  place: number;
}

export class DeadlineQueue<Id extends number | string> {
  readonly #heap: Slot<Id>[] = [];
  readonly #byId = new Map<Id, Slot<Id>>();

  get size(): number {
    return this.#heap.length;
  }

  get first(): Deadline<Id> | undefined {
    return this.#heap.length === 0 ? undefined : this.#heap[0];
  }

  /** All deadlines, in no particular order. */
  get all(): readonly Deadline<Id>[] {
    return this.#heap;
  }

  /** Yields the deadlines, earliest first. The queue must not change meanwhile. */
  *inOrder(): Generator<Deadline<Id>, void, void> {
    // A slot can be next only once its parent was yielded.
    const candidates = new DeadlineQueue<Id>();
    for (let slots = this.#heap.slice(0, 1); ;) {
      for (const { id, atMs } of slots) candidates.set(id, atMs);
      const slot = candidates.first && this.#byId.get(candidates.first.id);
      if (slot === undefined) return;
      candidates.delete(slot.id);
      yield slot;
      slots = this.#heap.slice(2 * slot.place + 1, 2 * slot.place + 3);
    }
  }

  get(id: Id): number | undefined {
    return this.#byId.get(id)?.atMs;
  }

  set(id: Id, atMs: number): void {
    let slot = this.#byId.get(id);
    if (slot === undefined) {
      slot = { id, atMs, place: this.#heap.length };
      this.#byId.set(id, slot);
      this.#heap.push(slot);
    }
    slot.atMs = atMs;
    this.#settle(slot);
  }

  delete(id: Id): void {
    const slot = this.#byId.get(id);
    if (slot === undefined) return;
    this.#byId.delete(id);
    const last = this.#at(this.#heap.length - 1);
    this.#swap(slot, last);
    this.#heap.pop();
    if (last !== slot) this.#settle(last);
  }

  clear(): void {
    this.#heap.length = 0;
    this.#byId.clear();
  }

  /** Moves the slot up or down to its place. */
  #settle(slot: Slot<Id>): void {
    while (slot.place > 0) {
      const parent = this.#at((slot.place - 1) >> 1);
      if (!isBefore(slot, parent)) break;
      this.#swap(slot, parent);
    }
    for (let left = 2 * slot.place + 1; left < this.size; left = 2 * slot.place + 1) {
      const takesRight = left + 1 < this.size && isBefore(this.#at(left + 1), this.#at(left));
      const child = this.#at(takesRight ? left + 1 : left);
      if (!isBefore(child, slot)) break;
      this.#swap(slot, child);
    }
  }

  #swap(one: Slot<Id>, other: Slot<Id>): void {
    const { place } = one;
    one.place = other.place;
    other.place = place;
    this.#heap[one.place] = one;
    this.#heap[other.place] = other;
  }

  #at(place: number): Slot<Id> {
    return this.#heap[place] as Slot<Id>;
  }
}

export function isBefore<Id extends number | string>(one: Deadline<Id>, other: Deadline<Id>): boolean {
  return one.atMs === other.atMs ? one.id < other.id : one.atMs < other.atMs;
}
