/**
 * The neighbours that each node is told at the start of a broadcast run. They are only a suggestion, because every node
 * reaches all others.
 */
export const topologies = ['grid', 'line', 'total', 'tree', 'tree2', 'tree3', 'tree4'] as const;
export type Topology = (typeof topologies)[number];

/** Each node's neighbours. A line of one node has no entry at all. */
export function neighboursOf(
  topology: Topology,
  nodes: readonly string[],
): Readonly<Record<string, readonly string[]>> {
  if (topology === 'line' && nodes.length === 1) return {};
  const isNeighbour = (a: number, b: number): boolean => {
    const [low, high] = [Math.min(a, b), Math.max(a, b)];
    switch (topology) {
      case 'grid': {
        const width = Math.ceil(Math.sqrt(nodes.length));
        return high - low === width || (high - low === 1 && high % width !== 0);
      }
      case 'line':
        return high - low === 1;
      case 'total':
        return true;
      default: {
        const branches = topology === 'tree' ? 2 : Number(topology.slice(4));
        return Math.floor((high - 1) / branches) === low;
      }
    }
  };
  return Object.fromEntries(nodes.map((node, a) => [node, nodes.filter((_, b) => a !== b && isNeighbour(a, b))]));
}
