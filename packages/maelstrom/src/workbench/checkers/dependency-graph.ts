/**
 * Who must come before whom, and why; and the cycles that forbid every order.
 */

/**
 * `ww`: writes the version after its. `wr`: reads its version. `rw`: writes the version after the one that it read.
 * `process`: the same client asked it later. `realtime`: it began when the other had ended.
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
   * A shortest cycle of edges of these kinds, if there is one. With `apart`, no two `rw` edges may follow each other in
   * it: that is what snapshot isolation forbids.
   */
  findCycle(kinds: ReadonlySet<Dependency>, apart = false): readonly Step[] | undefined {
    // With `apart`, a node stands for itself after an rw edge, too: as `size + node`.
    const size = this.#edges.length;
    const next = (state: number): readonly (Step & { readonly state: number })[] => {
      const afterRw = state >= size;
      const from = afterRw ? state - size : state;
      return [...(this.#edges[from] as Map<number, Edge>).values()].flatMap(({ to, kinds: all }) => {
        const usable = [...all].filter((kind) => kinds.has(kind));
        // Another kind beside it makes an rw edge of no account.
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

/** Back to the start, breadth first. */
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

/** Strongly connected components of more than one node (Tarjan, 1972), without recursion: histories are long. */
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
