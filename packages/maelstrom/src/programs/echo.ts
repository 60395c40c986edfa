/**
 * Echo, the smallest possible node: it returns each request's payload. Cost: no messages between nodes. Failure: a node
 * answers whenever it is running.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { fieldOf } from '../node/message.ts';

export function echo(node: MaelstromNode): void {
  node.handle('echo', (body) => ({ type: 'echo_ok', echo: fieldOf(body, 'echo') }));
}
