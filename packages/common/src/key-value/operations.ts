/** What commands and queries have in common: a type, a route to a group, and argument checks. */
import { basicCommands } from './basic-commands.ts';
import type { Command } from './commands.ts';
import { commands, definitionOf } from './commands.ts';
import type { Definition, KeyLimits, Problem } from './definitions.ts';
import type { IdempotentCommand } from './idempotency.ts';
import type { Query } from './queries.ts';
import { definitionOfQuery, queries } from './queries.ts';

export type OperationType = Command['type'] | Query['type'];

/** The operations that `applyCommand` and `answerQuery` execute. */
export const operationTypes: ReadonlySet<OperationType> = new Set([...typesIn(basicCommands), 'get', 'scan'] as const);

/** The operations of a protocol with a log: also transactions, TTLs, leases and locks. @internal */
export const allOperationTypes: ReadonlySet<OperationType> = new Set([...typesIn(commands), ...typesIn(queries)]);

/** Whether the operation only reads. */
export function isQuery(operation: Command | Query): operation is Query {
  return operation.type in queries;
}

/** The command inside an idempotency wrapper; any other operation as it is. @internal */
export function unwrapped(operation: Command | Query): Exclude<Command | Query, IdempotentCommand> {
  return operation.type === 'idempotent' ? operation.command : operation;
}

/** The key that determines the operation's group; undefined if the sender chooses the group. */
export function routingKey(operation: Command | Query): Uint8Array | undefined {
  return definitionOfOperation(unwrapped(operation)).isGroupAddressed === true ? undefined : operation.key;
}

/** Checks the operation's arguments against the limits; undefined if they are valid. */
export function operationProblem(operation: Command | Query, limits: KeyLimits): Problem | undefined {
  return definitionOfOperation(operation).problem(operation, limits);
}

function definitionOfOperation(operation: Command | Query): Definition<Command | Query> {
  return isQuery(operation) ? definitionOfQuery(operation.type) : definitionOf(operation.type);
}

function typesIn<Type extends string>(table: Readonly<Record<Type, unknown>>): Type[] {
  return Object.keys(table) as Type[];
}

/** Whether a write sets a TTL only if it creates the key. Releases before 0.3 cannot decode that. @internal */
export function hasInitialTtl(operation: Command | Query): boolean {
  const inner = unwrapped(operation);
  return (
    inner.type === 'atomic' && inner.operations.some((step) => 'expiry' in step && step.expiry.type === 'initial-ttl')
  );
}
