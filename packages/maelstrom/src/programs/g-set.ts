/**
 * A set that only grows, without a service or a leader: each node takes elements at any time and tells the others
 * (delta-map.ts).
 *
 * Cost: a message and its confirmation to each other node every 200 ms in which something was added, with what is new.
 * Failure: every node goes on by itself; what others lack arrives soon after the links are back.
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
