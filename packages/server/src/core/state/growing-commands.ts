/** Which commands can add or delete data of a group, and whether a request only repeats such commands. Stateless. */
import type { Command, CommandBlock, ExecuteRequest } from '@kvorum/common';
import { CommandCursor } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import { decodeBatch } from './batch.ts';
import type { GroupState } from './group-state.ts';
import { resultName } from './idempotency/result-records.ts';

/** Yields one cursor, at each growing command in turn. */
export function* growingCommands(commands: CommandBlock): Generator<CommandCursor, void, void> {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (cursor.type === 'put' || grows(cursor.decode())) yield cursor;
}

function grows(command: Command): boolean {
  switch (command.type) {
    case 'put':
    case 'cas':
    case 'cas-version':
    case 'add':
    case 'lease-grant':
    case 'lock':
    case 'fence':
      return true;
    case 'delete':
    case 'delete-range':
    case 'lease-renew':
    case 'lease-revoke':
    case 'lease-break':
    case 'lease-list':
      return false;
    case 'lease-link':
      return command.part !== undefined;
    // A `touch` renews a TTL, or sets one.
    case 'atomic':
      return command.operations.some(({ type }) => type === 'put' || type === 'add');
    case 'idempotent':
      return grows(command.command);
  }
}

/** Whether every command deletes keys. A batch that also renews or revokes a lease does not count. */
export function onlyDeletes(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();) if (!deletes(cursor.decode())) return false;
  return true;
}

function deletes(command: Command): boolean {
  if (command.type === 'idempotent') return deletes(command.command);
  if (command.type === 'atomic') return command.operations.some(({ type }) => type === 'delete');
  return command.type === 'delete' || command.type === 'delete-range';
}

export function hasRevocation(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();)
    if (cursor.type === 'lease-revoke' || cursor.type === 'lease-break') return true;
  return false;
}

/** Whether each growing command of the request has been executed, or is in `unapplied`: by its session, or by its idempotency key. */
export function isRepeat(request: ExecuteRequest, state: GroupState, unapplied: readonly Entry[]): boolean {
  const pending = new Set<string>();
  for (const { kind, payload } of unapplied) {
    for (const logged of kind === 'command' ? decodeBatch(payload).commands : []) {
      if (logged.type !== 'execute') continue;
      for (const cursor of growingCommands(logged.commands)) {
        pending.add(`${logged.session} ${cursor.sequence}`);
        const name = idempotencyName(logged.principal, cursor);
        if (name !== undefined) pending.add(name);
      }
    }
  }
  for (const cursor of growingCommands(request.commands)) {
    if (pending.has(`${request.session} ${cursor.sequence}`)) continue;
    if (state.sessions.hasReply(request.session, cursor.sequence)) continue;
    const name = idempotencyName(request.principal, cursor);
    if (name === undefined || !(pending.has(name) || state.machine.hasResult?.(name) === true)) return false;
  }
  return true;
}

function idempotencyName(principal: number | undefined, cursor: CommandCursor): string | undefined {
  const command = cursor.type === 'idempotent' ? cursor.decode() : undefined;
  return command?.type === 'idempotent' ? resultName(principal ?? 0, command.idempotency.key) : undefined;
}
