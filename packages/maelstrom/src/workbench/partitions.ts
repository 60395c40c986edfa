/**
 * Which links a partition cuts. Each start of the nemesis picks one of four shapes.
 */
import type { Cut } from './network.ts';
import type { Chance } from './random.ts';

export const partitionShapes = ['one', 'minority-third', 'majority', 'majorities-ring'] as const;
export type PartitionShape = (typeof partitionShapes)[number];

export function cutsOf(shape: PartitionShape, nodes: readonly string[], chance: Chance): readonly Cut[] {
  const shuffled = chance.shuffle(nodes);
  switch (shape) {
    case 'one':
      return between(shuffled.slice(0, 1), shuffled.slice(1));
    case 'minority-third': {
      const size = Math.floor((nodes.length - 1) / 3);
      return between(shuffled.slice(0, size), shuffled.slice(size));
    }
    case 'majority': {
      const size = Math.floor(nodes.length / 2);
      return between(shuffled.slice(0, size), shuffled.slice(size));
    }
    case 'majorities-ring':
      return ring(shuffled);
  }
}

/** Cuts all links between the two sides, in both directions. */
function between(some: readonly string[], others: readonly string[]): readonly Cut[] {
  return some.flatMap((a) =>
    others.flatMap((b): Cut[] => [
      [a, b],
      [b, a],
    ]),
  );
}

/**
 * Every node receives from a majority, and no two from the same one. With three nodes, each receives only from its
 * predecessor in the ring, so every link works in one direction. With more, each has two-way links to its nearest
 * neighbours on both sides.
 */
function ring(nodes: readonly string[]): readonly Cut[] {
  const size = nodes.length;
  if (size < 3) return [];
  const reach = Math.floor(size / 2);
  return nodes.flatMap((src, place) =>
    nodes.flatMap((dest, other): Cut[] => {
      const forward = (other - place + size) % size;
      const isHeard = size === 3 ? forward <= 1 : Math.min(forward, size - forward) <= Math.ceil(reach / 2);
      return isHeard ? [] : [[src, dest]];
    }),
  );
}
