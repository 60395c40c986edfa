/**
 * Counters without a service or a leader: each node counts what was added and what was taken away at itself, tells the
 * others, and the counter is the sum of all. The two only grow, so the greater of two reports is the newer one (Shapiro
 * and others, "A comprehensive study of convergent and commutative replicated data types", 2011, sections 3.1.1 and
 * 3.1.3).
 *
 * Cost: a message and its confirmation to each other node every 200 ms in which something was counted, with one pair of
 * numbers for each node that counted (delta-map.ts). Failure: every node goes on by itself; sums are equal soon after
 * the links are back.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { integerOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { DeltaMap } from '../node/delta-map.ts';

type Counted = readonly [added: number, taken: number];

export function pnCounter(node: MaelstromNode): void {
  counter(node, -Infinity);
}

/** The same, but nothing can be taken away. */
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
    // Others would not take it, nor what comes after it.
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
