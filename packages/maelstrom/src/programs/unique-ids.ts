/**
 * Unique ids without a word to anybody: time, a counter within the millisecond, and who made it.
 *
 * Cost: no message. Failure: none, whatever the network does; a clock that is set back is waited for by counting on.
 * The ids of a node sort by time. A node that is started again goes by another number, drawn at random: two of them
 * would have to meet within one millisecond.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';

export function uniqueIds(node: MaelstromNode): void {
  node.replyMsMax = Infinity;
  const incarnation = digits(node.random.nextUint32(), 8);
  let lastMs = 0;
  let count = 0;
  node.handle('generate', () => {
    const nowMs = node.clock.wallMs();
    count = nowMs > lastMs ? 0 : count + 1;
    lastMs = Math.max(nowMs, lastMs);
    return { type: 'generate_ok', id: `${digits(lastMs, 12)}-${digits(count, 8)}-${node.id}-${incarnation}` };
  });
}

/** Hexadecimal, as wide as the others, so that order as text is order in time. */
function digits(value: number, width: number): string {
  return value.toString(16).padStart(width, '0');
}
