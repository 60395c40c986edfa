/**
 * Strictly serializable transactions over lists or registers. Each transaction is one command of a replicated state
 * machine, which executes it atomically at its position in the log (replicated-machine.ts).
 *
 * Cost: with N nodes, 2(N - 1) messages for all transactions of one round trip. Failure: the program is available as
 * long as one node reaches a majority. On that side of a partition, a transaction is retried and applied once. On the
 * other side it is refused, or its outcome stays unknown.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { listOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { Heartbeats } from '../replicated/heartbeats.ts';
import { ReplicatedMachine } from '../replicated/replicated-machine.ts';

/** In a request, the value of a read (`r`) is null. */
export type Operation = readonly [type: string, key: unknown, value: unknown];

/** The values by their key as JSON, because 1 and "1" are different keys. */
type Values = Map<string, unknown>;

export function txnListAppend(node: MaelstromNode): void {
  transactions(node, 'append', (before, element) => [...((before as unknown[] | null) ?? []), element]);
}

export function txnRwRegisterStrict(node: MaelstromNode): void {
  transactions(node, 'w', (_, value) => value);
}

/** `write` names the operation that changes a value, and `change` computes the new value. */
function transactions(node: MaelstromNode, write: string, change: (before: unknown, given: unknown) => unknown): void {
  node.replyMsMax = Infinity;
  node.onInit(() => {
    const values: Values = new Map();
    const machine = new ReplicatedMachine(
      node,
      new Heartbeats(node),
      'transactions',
      (operations: readonly Operation[]) =>
        operations.map((operation): Operation => {
          const [type, key, given] = operation;
          const name = JSON.stringify(key);
          const before = values.get(name) ?? null;
          if (type === 'r') return [type, key, before];
          values.set(name, change(before, given));
          return operation;
        }),
      (value): value is readonly Operation[] => Array.isArray(value) && value.every((each) => isOperation(each, write)),
    );
    node.handle('txn', async (body) => ({
      type: 'txn_ok',
      txn: await machine.execute(operationsOf(listOf(body, 'txn'), write)),
    }));
  });
}

/** Validates a transaction's operations. Throws an RpcError if one is malformed. */
export function operationsOf(txn: readonly unknown[], write: string): readonly Operation[] {
  for (const operation of txn) {
    if (isOperation(operation, write)) continue;
    const text = `an operation is ["r", KEY, null] or ["${write}", KEY, VALUE], not ${JSON.stringify(operation)}`;
    throw new RpcError('malformed-request', text);
  }
  return txn as readonly Operation[];
}

function isOperation(value: unknown, write: string): value is Operation {
  return Array.isArray(value) && value.length === 3 && (value[0] === 'r' || value[0] === write);
}
