/**
 * Read-committed transactions over registers. They never wait for another node, so they are available under any
 * partition (Bailis and others, "Highly available transactions", 2013, section 5.1).
 *
 * A transaction runs atomically on its node's local state, and its final values are sent to the other nodes with its
 * timestamp. That timestamp exceeds those of all values that it read or overwrote, and the later of two values of a key
 * wins on every node. So dependencies form no cycle (G0, G1c). Intermediate values are never visible (G1b), and no
 * transaction aborts (G1a). Lost updates are possible. delta-map.ts describes the cost and the effect of failures.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { listOf } from '../node/message.ts';
import { DeltaMap } from '../node/delta-map.ts';
import type { Operation } from './transactions.ts';
import { operationsOf } from './transactions.ts';

type TimedValue = readonly [time: number, node: string, value: unknown];

export function txnRwRegister(node: MaelstromNode): void {
  const registers = new DeltaMap<TimedValue>(
    node,
    (a, b) => (isLater(b, a) ? b : a),
    (value): value is TimedValue =>
      Array.isArray(value) && value.length === 3 && Number.isSafeInteger(value[0]) && typeof value[1] === 'string',
  );
  node.handle('txn', (body) => {
    const operations = operationsOf(listOf(body, 'txn'), 'w');
    const written = new Map<string, unknown>();
    let time = 0;
    const txn = operations.map((operation): Operation => {
      const [type, key, value] = operation;
      const name = JSON.stringify(key);
      const stored = registers.entries.get(name);
      time = Math.max(time, stored?.[0] ?? 0);
      if (type === 'r') return [type, key, written.has(name) ? written.get(name) : (stored?.[2] ?? null)];
      written.set(name, value);
      return operation;
    });
    for (const [name, value] of written) registers.add(name, [time + 1, node.id, value]);
    return { type: 'txn_ok', txn };
  });
}

function isLater([time, node]: TimedValue, [otherTime, otherNode]: TimedValue): boolean {
  return time > otherTime || (time === otherTime && node > otherNode);
}
