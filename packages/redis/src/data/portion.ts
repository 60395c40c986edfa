/**
 * The part of a backlog that one read of streams returns. A consumer repeats a refused read unchanged, and so would
 * never catch up. It gets fewer entries instead. The sizes come from inner nodes, so no entry is read in vain.
 *
 * State: the leaves taken so far. Invariant: the first entry is taken at any size, so every read makes progress.
 */
import { RESULT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import type { DraftHost } from './draft-host.ts';
import { DECODED_ENTRY_BYTES } from './pages.ts';
import type { Node, Tree } from './tree.ts';

/** The fraction of a request's limit for the entries. The rest is for pending entries and the reply's framing. */
const SHARE = 1 / 2;

export class Portion {
  readonly #bytesMax: number;
  /** The leaves that a search has paid for. */
  readonly #searched = new Set<Node>();
  #bytes = 0;
  #hasEntry = false;

  constructor({ resultBytesMax }: DraftHost) {
    this.#bytesMax = SHARE * Math.min(resultBytesMax, RESULT_BYTES_MAX);
  }

  /** Takes the leaves that `countUpTo` reads for these ids, and returns whether they fit. A search reads no chunk. */
  takeSearches(entries: Tree, ids: readonly string[]): boolean {
    for (const leaf of new Set(entries.leavesOf(ids.map((id) => `${id}\0`)))) {
      if (leaf.bytes > VALUE_BYTES_MAX) continue;
      if (!this.#charge(leaf)) return false;
      this.#searched.add(leaf);
    }
    return true;
  }

  /** Takes entries from rank `start` up to `end`, and returns the rank after the last one that fits. */
  takeRange(entries: Tree, start: number, end: number): number {
    // No more can fit, and a long range has many inner nodes.
    const endMax = Math.min(end, start + Math.ceil(this.#bytesMax / DECODED_ENTRY_BYTES));
    for (const { node, rank } of entries.leavesIn(start, endMax)) if (!this.#take(node)) return Math.max(start, rank);
    return endMax;
  }

  /** Returns the leading items whose entries fit. */
  takeListed<Item extends { readonly id: string }>(entries: Tree, ascending: readonly Item[]): readonly Item[] {
    const leaves = entries.leavesOf(ascending.map(({ id }) => id));
    for (const [at, leaf] of leaves.entries())
      if (leaf !== leaves[at - 1] && !this.#take(leaf)) return ascending.slice(0, at);
    return ascending;
  }

  #take(leaf: Node): boolean {
    const fits = this.#searched.delete(leaf) || this.#charge(leaf);
    this.#hasEntry ||= fits;
    return fits;
  }

  #charge(leaf: Node): boolean {
    const bytes = this.#bytes + leaf.bytes + DECODED_ENTRY_BYTES * leaf.count;
    if (this.#hasEntry && bytes > this.#bytesMax) return false;
    this.#bytes = bytes;
    return true;
  }
}
