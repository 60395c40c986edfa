/**
 * The lookups and checks that work on commands and queries alike, through their definitions.
 *
 * The basic operations and `scan` exist under every protocol. The others need a protocol with a log. These rules
 * complete their encodings:
 * - The keys of an `atomic` must be in one group, or the refusal is `cross-partition`. Its `expire` is a `touch` that
 *   raises the version, and the expiry `initial-ttl` applies only to a new key.
 * - The last byte of `lock`, which is 1 if it waits and otherwise 0, may add 2, and a label then follows.
 * - Ranges omit hidden keys, and an `atomic` or `distributed` that names one has larger limits.
 * - An `add` that crosses its `min` or `max` gives `failed` with 255 in place of the code, and then the key, the
 *   counter's value, the delta and the bound.
 * - Adding 2 to a boolean asks for the details of a `history` page, or for the excluded prefixes of `history-set`.
 * - The votes and finishes of two-phase commit carry times, and a `decide` with an idempotency key lists the keys of
 *   the other participants. With `yields`, a reservation rejects a `distributed` without a failed check.
 * - The client of a large transaction sends each `part` and `end-parts` to group 1, alone in a `reserved-execute` whose
 *   id names the transaction. Part 0 asks to begin, and an `end-parts` of 0 parts aborts. The commit is logged as
 *   `decide-parts`, which no client may send.
 * - The page of a `scan` with the detail `ttl-count` has its own encoding, which adds the number of expiring keys and
 *   their mean remaining time to a count.
 * - From cluster version 8 (protocol 17), a step can have the expiry `past-deadline` or `unix-deadline`, and a `record`
 *   answer can have a Unix time. Adding 4 in place of 2 to the boolean of a `history` query's position also asks for
 *   deadlines. The page then ends with the group's log time and the two deadlines of each change.
 * - Also from version 8, a `put` step that covers indexes, and a `put` or `delete` step of a covered entry, have tags
 *   of their own. The list of covers follows the expiry.
 */
import type { Problem } from '../errors/problem.ts';
import { basicCommands } from './basic-commands.ts';
import type { Command } from './commands.ts';
import { commands } from './commands.ts';
import type { Definition, KeyLimits, Scope } from './definitions.ts';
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
