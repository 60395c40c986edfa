/** The graph of dependencies between transactions, and the search for a cycle, which rules out every order. */

/**
 * The kind of an edge from A to B. `ww`: B writes the version after A's. `wr`: B reads A's version. `rw`: B writes the
 * version after the one that A read. `process`: the same client ran B after A. `realtime`: B began after A had ended.
 */
export type Dependency = 'ww' | 'wr' | 'rw' | 'process' | 'realtime';

interface Edge {
  readonly to: number;
  readonly kinds: Set<Dependency>;
}

export interface Step {
  readonly from: number;
  readonly kind: Dependency;
  readonly to: number;
}

export class DependencyGraph {
  readonly #edges: Map<number, Edge>[];

  constructor(size: number) {
    this.#edges = Array.from({ length: size }, () => new Map<number, Edge>());
  }

  add(from: number, kind: Dependency, to: number): void {
    if (from === to) return;
    const edges = this.#edges[from] as Map<number, Edge>;
    const edge = edges.get(to);
    if (edge === undefined) edges.set(to, { to, kinds: new Set([kind]) });
    else edge.kinds.add(kind);
  }

  /**
   * Finds a short cycle of edges of these kinds, if there is one. With `apart`, only cycles without two consecutive
   * `rw` edges count, which are those that snapshot isolation forbids.
   */
  findCycle(kinds: ReadonlySet<Dependency>, apart = false): readonly Step[] | undefined {
    // With `apart`, each node has a second search state, `size + node`, which means that it was reached by an rw edge.
    const size = this.#edges.length;
    const next = (state: number): readonly (Step & { readonly state: number })[] => {
      const afterRw = state >= size;
      const from = afterRw ? state - size : state;
      return [...(this.#edges[from] as Map<number, Edge>).values()].flatMap(({ to, kinds: all }) => {
        const usable = [...all].filter((kind) => kinds.has(kind));
        // If two nodes have edges of several kinds, prefer one that is not rw.
        const kind = usable.find((each) => each !== 'rw') ?? usable[0];
        if (kind === undefined || (apart && afterRw && kind === 'rw')) return [];
        return [{ from, kind, to, state: apart && kind === 'rw' ? size + to : to }];
      });
    };
    for (const component of components(apart ? 2 * size : size, (state) => next(state).map((step) => step.state))) {
      const inside = new Set(component);
      const start = component[0] as number;
      return shortestWay(start, (state) => next(state).filter((step) => inside.has(step.state)));
    }
    return undefined;
  }
}

/** The shortest path from `start` back to itself, by breadth-first search. */
function shortestWay(
  start: number,
  next: (state: number) => readonly (Step & { readonly state: number })[],
): readonly Step[] {
  const ways = new Map<number, readonly Step[]>([[start, []]]);
  const queue = [start];
  for (const state of queue) {
    for (const { from, kind, to, state: reached } of next(state)) {
      const way = [...(ways.get(state) ?? []), { from, kind, to }];
      if (reached === start) return way;
      if (ways.has(reached)) continue;
      ways.set(reached, way);
      queue.push(reached);
    }
  }
  return [];
}

/**
 * The strongly connected components of more than one node (Tarjan, 1972). The search is iterative, because a long
 * history would overflow the call stack.
 */
function* components(size: number, next: (node: number) => readonly number[]): Generator<readonly number[]> {
  const index = new Int32Array(size).fill(-1);
  const low = new Int32Array(size);
  const onStack = new Uint8Array(size);
  const stack: number[] = [];
  let count = 0;
  for (let root = 0; root < size; root += 1) {
    if (index[root] !== -1) continue;
    const path: { readonly node: number; readonly targets: readonly number[]; at: number }[] = [];
    const enter = (node: number): void => {
      index[node] = low[node] = count;
      count += 1;
      stack.push(node);
      onStack[node] = 1;
      path.push({ node, targets: next(node), at: 0 });
    };
    enter(root);
    for (let frame = path.at(-1); frame !== undefined; frame = path.at(-1)) {
      const { node, targets } = frame;
      const target = targets[frame.at];
      frame.at += 1;
      if (target !== undefined) {
        if (index[target] === -1) enter(target);
        else if (onStack[target] === 1) low[node] = Math.min(low[node] as number, index[target] as number);
        continue;
      }
      path.pop();
      const parent = path.at(-1)?.node;
      if (parent !== undefined) low[parent] = Math.min(low[parent] as number, low[node] as number);
      if (low[node] !== index[node]) continue;
      const component = stack.splice(stack.lastIndexOf(node));
      for (const member of component) onStack[member] = 0;
      if (component.length > 1) yield component;
    }
  }
}
