/** Which commands can add or delete data of a group, and whether a request only repeats such commands. Stateless. */
import type { CommandBlock, ExecuteRequest } from '@kvorum/common';
import { CommandCursor, isBasicType } from '@kvorum/common';
import { definitionOfCommand } from '@kvorum/common/internal';
import type { Entry } from '@kvorum/consensus';
import type { LoggedCommand } from './batch.ts';
import { decodeBatch } from './batch.ts';
import type { GroupState } from './group-state.ts';
import { resultName } from './idempotency/result-records.ts';

/** Yields one cursor, at each growing command in turn. */
export function* growingCommands(commands: CommandBlock): Generator<CommandCursor, void, void> {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (cursor.type === 'put' || definitionOfCommand(cursor.type).grows(cursor.decode())) yield cursor;
}

/** Whether every command deletes keys. A batch that also renews or revokes a lease does not count. */
export function onlyDeletes(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (definitionOfCommand(cursor.type).deletes?.(cursor.decode()) !== true) return false;
  return true;
}

export function hasRevocation(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (definitionOfCommand(cursor.type).isRevocation === true) return true;
  return false;
}

/** How many deadlines the commands can set, at most: one for each command, or for each operation of a transaction. */
export function deadlinesMaxOf(commands: CommandBlock): number {
  let count = 0;
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    const outer = isBasicType(cursor.type) ? undefined : cursor.decode();
    const command = outer?.type === 'idempotent' ? outer.command : outer;
    count += command !== undefined && 'operations' in command ? command.operations.length : 1;
  }
  return count;
}

/**
 * Whether each growing command of the request has been executed, or is in `unapplied` or `held`: by its session, or by
 * its idempotency key.
 */
export function isRepeat(
  request: ExecuteRequest,
  state: GroupState,
  unapplied: readonly Entry[],
  held: readonly LoggedCommand[] = [],
): boolean {
  // The node's own session remembers nothing.
  if (request.session === 0) return false;
  const pending = new Set<string>();
  const inLog = unapplied.flatMap(({ kind, payload }) => (kind === 'command' ? decodeBatch(payload).commands : []));
  for (const logged of [...inLog, ...held]) {
    if (logged.type !== 'execute') continue;
    for (const cursor of growingCommands(logged.commands)) {
      pending.add(`${logged.session} ${cursor.sequence}`);
      const name = idempotencyName(logged.principal, cursor);
      if (name !== undefined) pending.add(name);
    }
  }
  for (const cursor of growingCommands(request.commands)) {
    if (pending.has(`${request.session} ${cursor.sequence}`)) continue;
    if (state.sessions.hasReply(request.session, cursor.sequence)) continue;
    const name = idempotencyName(request.principal, cursor);
    if (name === undefined) return false;
    if (!pending.has(name) && state.coordination?.tables.results.get(name) === undefined) return false;
  }
  return true;
}

function idempotencyName(principal: number | undefined, cursor: CommandCursor): string | undefined {
  const command = cursor.type === 'idempotent' ? cursor.decode() : undefined;
  return command?.type === 'idempotent' ? resultName(principal ?? 0, command.idempotency.key) : undefined;
}
