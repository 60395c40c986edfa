/**
 * Chooses nodes for groups, as a minimum-cost flow: group → (group, zone) → node → sink. Stateless.
 *
 * The result is optimal in this order: each group is spread evenly over zones; the nodes' loads are even; the fewest choices differ from
 * the current ones. "Even" means the least sum of squares. A current assignment that is optimal is therefore returned unchanged.
 */
import type { NodeId } from '../ids.ts';
import type { Computation } from './computation.ts';
import type { Arc, Vertex } from './flow-network.ts';
import { FlowNetwork } from './flow-network.ts';

/** Allocating an arc takes as long as visiting this many. */
const NEW_ARC_WORK = 4;

/** The choice to be made for one group. */
export interface Choice {
  /** Nodes that the group has in any case. They count towards its zones and their own loads. */
  readonly fixed: readonly NodeId[];
  /** At least `count` nodes, none of them fixed. */
  readonly candidates: readonly NodeId[];
  readonly count: number;
  /** Choosing one of these nodes changes nothing. */
  readonly current: readonly NodeId[];
}

type Zones = ReadonlyMap<NodeId, string | undefined>;

interface Zone {
  /** An estimate of the load that the zone's nodes are filled up to. It affects only the running time. */
  level: number;
  /** The members that the group being estimated has in this zone. */
  taken: number;
}

interface Host {
  readonly id: NodeId;
  readonly zone: Zone;
  readonly vertex: Vertex;
  fixedLoad: number;
  estimatedLoad: number;
}

interface Demand extends Pick<Choice, 'count' | 'current'> {
  readonly fixed: readonly Host[];
  readonly candidates: readonly Host[];
}

/**
 * Returns the chosen candidates of each group. Nodes without an entry in `zones` share one zone.
 *
 * The first choice is the metadata group's. That group has almost no load, so the partitions are evened out without
 * it, and it then takes the nodes that have the fewest of them.
 */
export function* assign([metadata, ...partitions]: readonly Choice[], zones?: Zones): Computation<NodeId[][]> {
  if (metadata === undefined) return [];
  const chosen = yield* solve(partitions, zones);
  const settled = partitions.map(({ fixed }, index) => ({
    fixed: [...fixed, ...(chosen[index] ?? [])],
    candidates: [],
    count: 0,
    current: [],
  }));
  const [ofMetadata = []] = yield* solve([metadata, ...settled], zones);
  return [ofMetadata, ...chosen];
}

/** Makes all these choices in one flow. */
function* solve(choices: readonly Choice[], zones?: Zones): Computation<NodeId[][]> {
  const network = new FlowNetwork();
  const hosts = new Map<NodeId, Host>();
  const zonesByLabel = new Map<string | undefined, Zone>();
  const addHost = (id: NodeId): Host => {
    const zone = zonesByLabel.get(zones?.get(id)) ?? { level: 0, taken: 0 };
    const host = { id, zone, vertex: network.addVertex(), fixedLoad: 0, estimatedLoad: 0 };
    zonesByLabel.set(zones?.get(id), zone);
    hosts.set(id, host);
    return host;
  };
  const toHosts = (ids: readonly NodeId[]): Host[] => ids.map((id) => hosts.get(id) ?? addHost(id));
  const demands = yield* mapInSteps(choices, 1, ({ fixed, candidates, count, current }) => ({
    fixed: toHosts(fixed),
    candidates: count > 0 ? toHosts(candidates) : [],
    count,
    current,
  }));
  for (const host of demands.flatMap(({ fixed }) => fixed)) host.fixedLoad += 1;
  yield* estimateLevels(demands, hosts.values());

  // A change costs 1. Each weight exceeds all that a cycle of exchanges can save in the lesser goals.
  const loadCost = hosts.size + 1;
  const zoneCost = loadCost * (choices.length + 2);
  // A zone's level is added on the way into the zone and subtracted on the way out, so the flow starts with every node at that level.
  const sink = network.addVertex(-choices.reduce((sum, { count }) => sum + count, 0));
  for (const { vertex, zone, fixedLoad } of hosts.values()) {
    network.addArc(vertex, sink, choices.length, (fixedLoad - zone.level) * loadCost, loadCost);
  }
  const arcs = yield* mapInSteps(demands, NEW_ARC_WORK, ({ fixed, candidates, count, current }) => {
    const group = network.addVertex(count);
    const entries = new Map<Zone, Vertex>();
    const addEntry = (zone: Zone): Vertex => {
      const entry = network.addVertex();
      const taken = fixed.filter((host) => host.zone === zone).length;
      network.addArc(group, entry, count, taken * zoneCost + zone.level * loadCost, zoneCost);
      entries.set(zone, entry);
      return entry;
    };
    return candidates.map(({ id, zone, vertex }) =>
      network.addArc(entries.get(zone) ?? addEntry(zone), vertex, 1, current.includes(id) ? -1 : 0),
    );
  });
  yield* network.solve();
  return yield* mapInSteps(demands, 1, ({ candidates }, group) => {
    const ofGroup = arcs[group] as Arc[];
    return candidates.filter((_, index) => (ofGroup[index] as Arc).flow > 0).map(({ id }) => id);
  });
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

/** Places the groups greedily, without regard to their current nodes, and records the load that each zone reaches. */
function* estimateLevels(demands: readonly Demand[], hosts: Iterable<Host>): Computation<void> {
  for (const host of hosts) host.estimatedLoad = host.fixedLoad;
  for (const { fixed, candidates, count } of demands) {
    const free = [...candidates];
    for (const { zone } of free) zone.taken = 0;
    for (const { zone } of fixed) zone.taken += 1;
    for (let place = 0; place < count; place += 1) {
      const best = free.reduce((a, b) =>
        (b.zone.taken - a.zone.taken || b.estimatedLoad - a.estimatedLoad) < 0 ? b : a,
      );
      free.splice(free.indexOf(best), 1);
      best.zone.taken += 1;
      best.zone.level = best.estimatedLoad;
      best.estimatedLoad += 1;
    }
    yield count * candidates.length;
  }
}
