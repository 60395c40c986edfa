/**
 * Chooses nodes for groups, as a minimum-cost flow: group → (group, zone) → (group, host) → node → sink. Stateless.
 * A host is left out if it has one node, or all of them.
 *
 * The result is optimal in this order: each group is spread evenly over zones, then over hosts; the nodes' loads are
 * even; the fewest choices differ from the current ones. "Even" means the least sum of squares. A current assignment
 * that is optimal is therefore returned unchanged.
 */
import type { NodeId } from '../ids.ts';
import type { Computation } from './computation.ts';
import type { Arc, Vertex } from './flow-network.ts';
import { FlowNetwork } from './flow-network.ts';
import { Topology } from './topology.ts';

/** Allocating an arc takes as long as visiting this many. */
const NEW_ARC_WORK = 4;

/** The choice to be made for one group. */
export interface Choice {
  /** Nodes that the group has in any case. They count towards its spread and their own loads. */
  readonly fixed: readonly NodeId[];
  /** At least `count` nodes, none of them fixed. */
  readonly candidates: readonly NodeId[];
  readonly count: number;
  /** Choosing one of these nodes changes nothing. */
  readonly current: readonly NodeId[];
}

/** A zone or a host. */
interface Domain {
  /** An estimate of the load that the domain's nodes are filled up to. It affects only the running time. */
  level: number;
  /** The members that the group being estimated has in this domain. */
  taken: number;
}

interface Node {
  readonly id: NodeId;
  readonly zone: Domain;
  /** Undefined if the host is left out. */
  readonly host: Domain | undefined;
  readonly vertex: Vertex;
  fixedLoad: number;
  estimatedLoad: number;
}

interface Demand extends Pick<Choice, 'count' | 'current'> {
  readonly fixed: readonly Node[];
  readonly candidates: readonly Node[];
}

/** The weights of the goals. A change costs 1. */
interface Costs {
  readonly load: number;
  readonly host: number;
  readonly zone: number;
}

/**
 * Returns the chosen candidates of each group.
 *
 * The first choice is the metadata group's. That group has almost no load, so the partitions are evened out without
 * it, and it then takes the nodes that have the fewest of them.
 */
export function* assign(
  [metadata, ...partitions]: readonly Choice[],
  topology = new Topology([]),
): Computation<NodeId[][]> {
  if (metadata === undefined) return [];
  const chosen = yield* solve(partitions, topology);
  const settled = partitions.map(({ fixed }, index) => ({
    fixed: [...fixed, ...(chosen[index] ?? [])],
    candidates: [],
    count: 0,
    current: [],
  }));
  const [ofMetadata = []] = yield* solve([metadata, ...settled], topology);
  return [ofMetadata, ...chosen];
}

/** Makes all these choices in one flow. */
function* solve(choices: readonly Choice[], topology: Topology): Computation<NodeId[][]> {
  const network = new FlowNetwork();
  const nodes = new Map<NodeId, Node>();
  const zones = new Map<string | undefined, Domain>();
  const hosts = new Map<string, Domain>();
  const newDomain = (): Domain => ({ level: 0, taken: 0 });
  const newNode = (id: NodeId): Node => {
    const zone = getOrAdd(zones, topology.zoneOf(id), newDomain);
    const isShared = topology.hasSharedHosts && topology.nodesOn(topology.hostOf(id)).length > 1;
    const host = isShared ? getOrAdd(hosts, topology.hostOf(id), newDomain) : undefined;
    return { id, zone, host, vertex: network.addVertex(), fixedLoad: 0, estimatedLoad: 0 };
  };
  const toNodes = (ids: readonly NodeId[]): Node[] => ids.map((id) => getOrAdd(nodes, id, newNode));
  const demands = yield* mapInSteps(choices, 1, ({ fixed, candidates, count, current }) => ({
    fixed: toNodes(fixed),
    candidates: count > 0 ? toNodes(candidates) : [],
    count,
    current,
  }));
  for (const node of demands.flatMap(({ fixed }) => fixed)) node.fixedLoad += 1;
  yield* estimateLevels(demands, nodes.values());

  const costs = costsFor(choices, nodes.size, topology);
  // A level is added on the way to a node and subtracted on the way out, so every node starts at its level.
  const sink = network.addVertex(-choices.reduce((sum, { count }) => sum + count, 0));
  for (const { vertex, zone, host, fixedLoad } of nodes.values()) {
    network.addArc(vertex, sink, choices.length, (fixedLoad - (host ?? zone).level) * costs.load, costs.load);
  }
  const arcs = yield* mapInSteps(demands, NEW_ARC_WORK, (demand) => addGroup(network, demand, costs));
  yield* network.solve();
  return yield* mapInSteps(demands, 1, ({ candidates }, group) => {
    const ofGroup = arcs[group] as Arc[];
    return candidates.filter((_, index) => (ofGroup[index] as Arc).flow > 0).map(({ id }) => id);
  });
}

/** Each weight exceeds all that a cycle of exchanges can save in the lesser goals. A cycle visits each node once. */
function costsFor(choices: readonly Choice[], nodeCount: number, { hasSharedHosts }: Topology): Costs {
  const load = nodeCount + 1;
  const host = load * (choices.length + 2);
  const sizeMax = Math.max(0, ...choices.map(({ fixed, count }) => fixed.length + count));
  return { load, host, zone: hasSharedHosts ? host * (nodeCount * sizeMax + 1) : host };
}

/** Connects a group to its candidates, and returns the last arc to each. A host has an entry in each of its zones. */
function addGroup(network: FlowNetwork, { fixed, candidates, count, current }: Demand, costs: Costs): Arc[] {
  const group = network.addVertex(count);
  const entries = new Map<Vertex, Map<Domain, Vertex>>();
  const enter = (from: Vertex, domain: Domain, weight: number, level: number): Vertex => {
    const children = getOrAdd(entries, from, () => new Map<Domain, Vertex>());
    return getOrAdd(children, domain, () => {
      const entry = network.addVertex();
      const taken = fixed.filter(({ zone, host }) => zone === domain || host === domain).length;
      network.addArc(from, entry, count, taken * weight + level * costs.load, weight);
      return entry;
    });
  };
  return candidates.map(({ id, zone, host, vertex }) => {
    const inZone = enter(group, zone, costs.zone, zone.level);
    const onHost = host === undefined ? inZone : enter(inZone, host, costs.host, host.level - zone.level);
    return network.addArc(onHost, vertex, 1, current.includes(id) ? -1 : 0);
  });
}

function getOrAdd<Key, Value>(map: Map<Key, Value>, key: Key, create: (key: Key) => Value): Value {
  let value = map.get(key);
  if (value === undefined) {
    value = create(key);
    map.set(key, value);
  }
  return value;
}

/** Maps the groups, and yields after each one. The yielded amount is `work` for each of the group's candidates. */
function* mapInSteps<Group extends { readonly candidates: readonly unknown[] }, Result>(
  groups: readonly Group[],
  work: number,
  map: (group: Group, index: number) => Result,
): Computation<Result[]> {
  const results: Result[] = [];
  for (const group of groups) {
    results.push(map(group, results.length));
    yield work * group.candidates.length;
  }
  return results;
}

/** Places the groups greedily, without regard to their current nodes, and records the load that each domain reaches. */
function* estimateLevels(demands: readonly Demand[], nodes: Iterable<Node>): Computation<void> {
  const take = ({ zone, host }: Node): void => {
    zone.taken += 1;
    if (host !== undefined) host.taken += 1;
  };
  const compare = (a: Node, b: Node): number =>
    a.zone.taken - b.zone.taken || (a.host?.taken ?? 0) - (b.host?.taken ?? 0) || a.estimatedLoad - b.estimatedLoad;
  for (const node of nodes) node.estimatedLoad = node.fixedLoad;
  for (const { fixed, candidates, count } of demands) {
    const free = [...candidates];
    for (const { zone, host } of free) {
      zone.taken = 0;
      if (host !== undefined) host.taken = 0;
    }
    fixed.forEach(take);
    for (let place = 0; place < count; place += 1) {
      const best = free.reduce((a, b) => (compare(b, a) < 0 ? b : a));
      free.splice(free.indexOf(best), 1);
      take(best);
      (best.host ?? best.zone).level = best.estimatedLoad;
      best.estimatedLoad += 1;
    }
    yield count * candidates.length;
  }
}
