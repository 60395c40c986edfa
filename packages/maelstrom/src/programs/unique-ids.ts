/**
 * Unique ids without coordination. An id consists of the time, a counter within the millisecond, the node's id and a
 * random number for this start of the node.
 *
 * Cost: no messages. Failure: the network has no effect. If the clock is set back, the node keeps its last time and
 * increments the counter, so its ids always sort by time. A restarted node could repeat an id only if it drew the same
 * random number and used the same millisecond again.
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

/** Formats a number as fixed-width hexadecimal, so that ids sort by time as text. */
function digits(value: number, width: number): string {
  return value.toString(16).padStart(width, '0');
}
