/** The lookups and checks that work on commands and queries alike, through their definitions. */
import { basicCommands } from './basic-commands.ts';
import type { Command } from './commands.ts';
import { commands } from './commands.ts';
import type { Definition, KeyLimits, Problem, Scope } from './definitions.ts';
import { scopeIn } from './definitions.ts';
import type { IdempotentCommand } from './idempotency.ts';
import type { Query } from './queries.ts';
import { queries } from './queries.ts';

export type OperationType = Command['type'] | Query['type'];

const definitions = { ...commands, ...queries };

/** The operations that `applyCommand` and `answerQuery` execute. */
export const operationTypes: ReadonlySet<OperationType> = new Set([...typesIn(basicCommands), 'get', 'scan'] as const);

/** The operations of a protocol with a log: also transactions, TTLs, leases and locks. @internal */
export const allOperationTypes: ReadonlySet<OperationType> = new Set(typesIn(definitions));

export const queryTypes: readonly Query['type'][] = typesIn(queries);

export function definitionOf(type: OperationType): Definition<Command | Query> {
  return definitions[type] as Definition<Command | Query>;
}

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
  return definitionOf(unwrapped(operation).type).isGroupAddressed === true ? undefined : operation.key;
}

/** Checks the operation's arguments against the limits; undefined if they are valid. */
export function operationProblem(operation: Command | Query, limits: KeyLimits): Problem | undefined {
  return definitionOf(operation.type).problem(operation, limits);
}

export function scopeOf(operation: Command | Query): Scope {
  return scopeIn(definitionOf(operation.type), operation);
}

function typesIn<Type extends string>(table: Readonly<Record<Type, unknown>>): Type[] {
  return Object.keys(table) as Type[];
}
