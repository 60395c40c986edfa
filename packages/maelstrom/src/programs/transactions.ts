/**
 * Transactions over lists or registers, strictly serializable: each is one command of a replicated machine, which runs
 * it as a whole at its place of the order (replicated-machine.ts).
 *
 * Cost: 2(N - 1) messages between N nodes for all transactions of a round trip. Failure: goes on wherever one node
 * reaches a majority; there a transaction is repeated and applied once, elsewhere it is refused or its outcome stays
 * unknown.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import { listOf } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import { Heartbeats } from '../replicated/heartbeats.ts';
import { ReplicatedMachine } from '../replicated/replicated-machine.ts';

/** `r` has null for the value until it was read. */
export type Operation = readonly [type: string, key: unknown, value: unknown];

/** A store: by the key as JSON, since 1 and "1" are two keys. */
type Values = Map<string, unknown>;

export function txnListAppend(node: MaelstromNode): void {
  transactions(node, 'append', (before, element) => [...((before as unknown[] | null) ?? []), element]);
}

export function txnRwRegisterStrict(node: MaelstromNode): void {
  transactions(node, 'w', (_, value) => value);
}

/** `write` names the operation that changes a value, `change` says into what. */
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

/** Throws an RpcError for what is no transaction. */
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
