/**
 * Who may send a batch of commands. Stateless.
 *
 * Invariants: a batch is allowed only if each of its commands is; a command that names one key is checked without decoding it.
 */
import type { AtomicCommand, Command, CommandBlock, IdempotentCommand } from '@kvorum/common';
import { CommandCursor } from '@kvorum/common';
import { hasKey, hasRange } from './prefixes.ts';

/** A forced fence and `lease-break` end the leases and locks of other principals. */
export function needsAdmin(commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    if (cursor.type === 'lease-break') return true;
    const command = cursor.type === 'fence' ? cursor.decode() : undefined;
    if (command?.type === 'fence' && command.force) return true;
  }
  return false;
}

/** Whether a token that is limited to these prefixes may send the commands. */
export function hasCommands(prefixes: readonly Uint8Array[], commands: CommandBlock): boolean {
  for (const cursor = new CommandCursor(commands); cursor.next();) {
    if (!hasCommand(prefixes, cursor)) return false;
  }
  return true;
}

function hasCommand(prefixes: readonly Uint8Array[], cursor: CommandCursor): boolean {
  switch (cursor.type) {
    // The restore marker has the empty key, which is within no prefix.
    case 'put':
    case 'cas':
    case 'cas-version':
    case 'delete':
    case 'add':
    case 'lock':
      return hasKey(prefixes, cursor.bytes, cursor.keyStart, cursor.keyEnd);
    case 'atomic':
      return hasTransaction(prefixes, cursor.decode() as AtomicCommand);
    case 'idempotent': {
      const { command } = cursor.decode() as IdempotentCommand;
      if (command.type === 'atomic') return hasTransaction(prefixes, command);
      return command.type === 'lease-grant' || hasKey(prefixes, command.key, 0, command.key.length);
    }
    case 'delete-range': {
      const { key, end } = cursor.decode() as Extract<Command, { type: 'delete-range' }>;
      return hasRange(prefixes, key, end);
    }
    // The state machine confines these to the sender's own leases, which have only keys and claims that the sender was allowed.
    case 'lease-grant':
    case 'lease-link':
    case 'lease-renew':
    case 'lease-revoke':
    case 'lease-list':
      return true;
    case 'lease-break':
    case 'fence':
      return false;
  }
}

function hasTransaction(prefixes: readonly Uint8Array[], command: AtomicCommand): boolean {
  const isAllowed = ({ key }: { readonly key: Uint8Array }): boolean => hasKey(prefixes, key, 0, key.length);
  return isAllowed(command) && command.checks.every(isAllowed) && command.operations.every(isAllowed);
}
