/**
 * Transactions over registers that never wait for another node: read committed, whatever the network does.
 *
 * A transaction runs as a whole on what its node has, and the values that it leaves go to the others with its time. A
 * transaction is later than all that it read or wrote over, and of two values of a key the later one wins everywhere;
 * so no chain of reads and writes leads back to where it began (G0, G1c). Nobody sees a value that its transaction
 * wrote over (G1b), or one of a transaction that failed (G1a), since none does. Bailis and others, "Highly available
 * transactions", 2013, section 5.1. See delta-map.ts for the cost and for what failures do. What it does not promise:
 * updates can be lost.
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
