/** The keys that a request may write, as locks. Unlike the footprints of commands, this reads no state. Stateless. */
import type { Command, ExecuteRequest, GroupRequest } from '@kvorum/common';
import { decodeCommands, isBasicType, unwrapped } from '@kvorum/common';
import type { Locks, NamedLocks } from '../../state/intents/lock-set.ts';
import { keyLock, rangeLock } from '../../state/intents/lock-set.ts';

/** The keys that the request writes, with one element for each command. */
export function writtenBy(request: GroupRequest): Locks[] {
  return request.type === 'execute' ? commandsOf(request).map(writtenByCommand) : [];
}

export function commandsOf({ commands }: ExecuteRequest): Command[] {
  return decodeCommands(commands).map(({ command }) => unwrapped(command) as Command);
}

/**
 * The keys that the command writes. The keys that are deleted with a lease are left out, because a lease ends only
 * once.
 */
export function writtenByCommand(command: Command): Locks {
  if (command.type === 'delete-range') return rangeLock({ start: command.key, end: command.end }, true);
  if ('operations' in command && command.type !== 'part')
    return exclusively(command.operations.filter(({ type }) => type !== 'get'));
  return exclusively(isBasicType(command.type) ? [command] : []);
}

/** The keys that a client's command writes only if a condition holds. */
export function conditionallyWrittenBy(command: Command): readonly string[] {
  const hasChecks = command.type === 'atomic' && command.checks.some(({ type }) => type !== 'lock');
  const isConditional = hasChecks || command.type === 'cas' || command.type === 'cas-version';
  return isConditional ? (writtenByCommand(command) as NamedLocks).exclusive : [];
}

export function exclusively(steps: readonly { readonly key: Uint8Array }[]): NamedLocks {
  return { shared: [], exclusive: steps.map(({ key }) => keyLock(key)) };
}
