/**
 * The consistent-hash ring that proposes the members of each group. Each node has many points on it, and a group gets
 * the first distinct nodes that follow its own point.
 *
 * Invariant: the points depend only on the nodes' ids and their order. The package's default points come from
 * Math.random, so the ring computes its own.
 */
import ConsistentHash from 'consistent-hash';
import { encodeUtf8 } from '../encoding/codec.ts';
import type { GroupId, NodeId } from '../ids.ts';
import { murmur3 } from './key-hash.ts';

const RING_RANGE = 1_000_003;
const POINTS_PER_NODE = 320;

export class Ring {
  readonly #ring = new ConsistentHash({ range: RING_RANGE });

  constructor(nodes: readonly NodeId[]) {
    const taken = new Set<number>();
    for (const node of nodes) {
      const points: number[] = [];
      for (let i = 0; i < POINTS_PER_NODE; i += 1) {
        let point = murmur3(encodeUtf8(`node/${node}#${i}`)) % RING_RANGE;
        // Colliding points would shadow each other.
        while (taken.has(point)) point = (point + 1) % RING_RANGE;
        taken.add(point);
        points.push(point);
      }
      this.#ring.add(String(node), POINTS_PER_NODE, points);
    }
  }

  membersOf(group: GroupId, count: number): NodeId[] {
    const name = murmur3(encodeUtf8(`group/${group}`))
      .toString(16)
      .padStart(8, '0');
    return this.#ring.get(name, count).map(Number);
  }
}
