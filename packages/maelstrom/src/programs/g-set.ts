/**
 * A grow-only set, without a service or a leader. Each node accepts elements at all times, and sends them to the others
 * (delta-map.ts).
 *
 * Cost: in every 200 ms with an addition, one message with the new elements to each peer, and its acknowledgement.
 * Failure: every node stays available, and missing elements arrive soon after a partition heals.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { fieldOf } from '../node/message.ts';
import { DeltaMap } from '../node/delta-map.ts';

export function gSet(node: MaelstromNode): void {
  const elements = new DeltaMap<true>(
    node,
    () => true,
    (value) => value === true,
  );
  node.handle('add', (body) => {
    elements.add(JSON.stringify(fieldOf(body, 'element')), true);
    return { type: 'add_ok' };
  });
  node.handle('read', () => ({
    type: 'read_ok',
    value: [...elements.entries.keys()].map((element): unknown => JSON.parse(element)),
  }));
}
