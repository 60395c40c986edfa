/**
 * Counters without a service or a leader. Each node keeps the totals of its own increments and decrements, and sends
 * them to the others. The counter is the sum over all nodes. Both totals only grow, so the greater of two reports is
 * the newer one (Shapiro and others, "A comprehensive study of convergent and commutative replicated data types", 2011,
 * sections 3.1.1 and 3.1.3).
 *
 * Cost: in every 200 ms with a change, one message with the node's totals to each peer, and its acknowledgement
 * (delta-map.ts). Failure: every node stays available, and the sums converge soon after a partition heals.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { integerOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { DeltaMap } from '../node/delta-map.ts';

type Counted = readonly [added: number, taken: number];

export function pnCounter(node: MaelstromNode): void {
  counter(node, -Infinity);
}

/** A counter that refuses negative deltas. */
export function gCounter(node: MaelstromNode): void {
  counter(node, 0);
}

function counter(node: MaelstromNode, deltaMin: number): void {
  const counts = new DeltaMap<Counted>(
    node,
    (a, b) => [Math.max(a[0], b[0]), Math.max(a[1], b[1])],
    (value): value is Counted => Array.isArray(value) && value.length === 2 && value.every(Number.isSafeInteger),
  );
  node.handle('add', (body) => {
    const delta = integerOf(body, 'delta');
    if (delta < deltaMin) throw new RpcError('malformed-request', `this counter only grows: ${delta} cannot be added`);
    const [added, taken] = counts.entries.get(node.id) ?? [0, 0];
    const counted: Counted = delta > 0 ? [added + delta, taken] : [added, taken - delta];
    // Peers would reject such a total, and with it all later changes of this node.
    if (!counted.every(Number.isSafeInteger))
      throw new RpcError('precondition-failed', `this node cannot count as far as ${delta} more`);
    counts.add(node.id, counted);
    return { type: 'add_ok' };
  });
  node.handle('read', () => {
    const value = [...counts.entries.values()].reduce((sum, [added, taken]) => sum + added - taken, 0);
    return { type: 'read_ok', value };
  });
}
