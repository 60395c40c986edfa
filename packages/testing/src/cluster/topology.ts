/**
 * Which hosts of the in-process cluster can reach each other.
 *
 * State: the side of each listed host. Invariant: reachability is symmetric.
 */

/** A node by its number, or a client by a symbol of its own. */
export type Host = number | symbol;

/** The side of the nodes that a split does not list. */
const REST = -1;

export class Topology {
  #sides: ReadonlyMap<Host, number> = new Map();
  readonly #listeners = new Set<() => void>();

  split(sides: readonly (readonly Host[])[]): void {
    this.#sides = new Map(sides.flatMap((hosts, side) => hosts.map((host) => [host, side] as const)));
    for (const listener of [...this.#listeners]) listener();
  }

  reaches(from: Host, node: number): boolean {
    if (typeof from === 'symbol' && !this.#sides.has(from)) return true;
    return (this.#sides.get(from) ?? REST) === (this.#sides.get(node) ?? REST);
  }

  /** Calls back after each split. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
