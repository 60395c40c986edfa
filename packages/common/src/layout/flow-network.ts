/**
 * Minimum-cost flow with convex costs, by successive shortest paths (Ahuja, Magnanti and Orlin, "Network Flows",
 * chapters 9 and 14).
 *
 * State: the flow on each arc, and the excess of each vertex: its supply plus inflow minus outflow.
 * Invariant: the residual network has no cycle of negative cost. So the flow is optimal once no vertex has an excess.
 */
import type { Computation } from './computation.ts';

/** Each yield has a cost of its own, so a step covers about this many arcs. */
const STEP_ARCS = 4096;

export interface Vertex {
  excess: number;
  /** Incoming and outgoing. */
  readonly arcs: Arc[];
  /** The cost of the cheapest residual path from any vertex with an excess. */
  distance: number;
  /** Arcs before this index lead to no deficit in this phase. */
  cursor: number;
  /** Whether the vertex is in the queue of `measure`, or on the path of `push`. */
  isActive: boolean;
}

export interface Arc {
  readonly from: Vertex;
  readonly to: Vertex;
  readonly capacity: number;
  /** The first unit of flow costs `cost`, and each further unit `slope` more than the one before. Both are integers. */
  readonly cost: number;
  readonly slope: number;
  flow: number;
}

export class FlowNetwork {
  readonly #vertices: Vertex[] = [];
  /** The arcs visited since the last yield. */
  #work = 0;

  /** A negative supply is a demand. */
  addVertex(supply = 0): Vertex {
    const vertex = { excess: supply, arcs: [], distance: Infinity, cursor: 0, isActive: false };
    this.#vertices.push(vertex);
    return vertex;
  }

  /**
   * The arc starts with all units of negative cost in use. The nearer that is to the optimum, the faster `solve` is.
   */
  addArc(from: Vertex, to: Vertex, capacity: number, cost: number, slope = 0): Arc {
    const arc = { from, to, capacity, cost, slope, flow: 0 };
    while (marginalCost(arc, from) < 0) arc.flow += 1;
    from.excess -= arc.flow;
    to.excess += arc.flow;
    from.arcs.push(arc);
    to.arcs.push(arc);
    return arc;
  }

  /** Routes all supply to the demands at the least total cost. Throws if the capacities do not allow it. */
  *solve(): Computation<void> {
    yield* this.#shuffleArcs();
    let sources = this.#vertices.filter(hasExcess);
    while (sources.length > 0) {
      yield* this.#measure(sources);
      let hasProgressed = false;
      for (const source of sources) {
        for (; hasExcess(source) && this.#push(source); hasProgressed = true) source.excess -= 1;
        if (this.#work >= STEP_ARCS) yield this.#takeWork();
      }
      if (!hasProgressed) throw new Error('the flow network cannot carry its supply');
      sources = sources.filter(hasExcess);
    }
  }

  /** Starts a phase: computes all distances by Bellman-Ford with a queue. */
  *#measure(sources: readonly Vertex[]): Computation<void> {
    for (const vertex of this.#vertices) {
      vertex.isActive = hasExcess(vertex);
      vertex.distance = vertex.isActive ? 0 : Infinity;
      vertex.cursor = 0;
    }
    yield this.#vertices.length;
    const queue = [...sources];
    for (const vertex of queue) {
      relax(vertex, queue);
      this.#work += vertex.arcs.length;
      if (this.#work >= STEP_ARCS) yield this.#takeWork();
    }
  }

  /** Sends one unit from the vertex to a deficit along a shortest path. Returns false if it finds none. */
  #push(vertex: Vertex): boolean {
    if (vertex.excess < 0) {
      vertex.excess += 1;
      return true;
    }
    vertex.isActive = true;
    for (; vertex.cursor < vertex.arcs.length; vertex.cursor += 1) {
      this.#work += 1;
      const arc = vertex.arcs[vertex.cursor] as Arc;
      const next = otherEnd(arc, vertex);
      const isShortest = marginalCost(arc, vertex) === next.distance - vertex.distance && next.distance < Infinity;
      if (!isShortest || next.isActive || !this.#push(next)) continue;
      arc.flow += arc.from === vertex ? 1 : -1;
      break;
    }
    vertex.isActive = false;
    return vertex.cursor < vertex.arcs.length;
  }

  /**
   * Breaks ties in a fixed pseudo-random order. In insertion order, all vertices would favour the same few neighbours.
   */
  *#shuffleArcs(): Computation<void> {
    let state = 1;
    for (const { arcs } of this.#vertices) {
      for (let last = arcs.length - 1; last > 0; last -= 1) {
        state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
        const other = Math.floor(((state >>> 8) / 2 ** 24) * (last + 1));
        const arc = arcs[other] as Arc;
        arcs[other] = arcs[last] as Arc;
        arcs[last] = arc;
      }
      this.#work += arcs.length;
      if (this.#work >= STEP_ARCS) yield this.#takeWork();
    }
  }

  #takeWork(): number {
    const work = this.#work;
    this.#work = 0;
    return work;
  }
}

/** Lowers the distances of the vertex's neighbours, and queues those that change. */
function relax(vertex: Vertex, queue: Vertex[]): void {
  vertex.isActive = false;
  for (const arc of vertex.arcs) {
    const next = otherEnd(arc, vertex);
    const distance = vertex.distance + marginalCost(arc, vertex);
    if (distance >= next.distance) continue;
    next.distance = distance;
    if (!next.isActive) queue.push(next);
    next.isActive = true;
  }
}

/**
 * The cost of sending one more unit over the arc from this end. Against the arc's direction, that takes a unit back.
 */
function marginalCost({ from, capacity, cost, slope, flow }: Arc, end: Vertex): number {
  if (end === from) return flow < capacity ? cost + slope * flow : Infinity;
  return flow > 0 ? slope * (1 - flow) - cost : Infinity;
}

function otherEnd({ from, to }: Arc, end: Vertex): Vertex {
  return end === from ? to : from;
}

function hasExcess({ excess }: Vertex): boolean {
  return excess > 0;
}
