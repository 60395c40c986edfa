/**
 * Echo: says what it hears. The least that a node can be. Cost: no message to any other node. Failure: none but its
 * own; who reaches the node is answered.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { fieldOf } from '../node/message.ts';

export function echo(node: MaelstromNode): void {
  node.handle('echo', (body) => ({ type: 'echo_ok', echo: fieldOf(body, 'echo') }));
}
