/** The keys that a request may write, as locks. Unlike the footprints of commands, this reads no state. Stateless. */
import type { Command, GroupRequest } from '@kvorum/common';
import { decodeCommands, isBasicType, unwrapped } from '@kvorum/common';
import type { Locks, NamedLocks } from '../state/intents/lock-set.ts';
import { keyLock, rangeLock } from '../state/intents/lock-set.ts';

/** One element for each command. The keys that go with a lease are left out: a lease ends only once. */
export function writtenBy(request: GroupRequest): Locks[] {
  if (request.type !== 'execute') return [];
  return decodeCommands(request.commands).map(({ command: outer }) => {
    const command = unwrapped(outer) as Command;
    if (command.type === 'delete-range') return rangeLock({ start: command.key, end: command.end }, true);
    if ('operations' in command) return exclusively(command.operations.filter(({ type }) => type !== 'get'));
    return exclusively(isBasicType(command.type) ? [command] : []);
  });
}

export function exclusively(steps: readonly { readonly key: Uint8Array }[]): NamedLocks {
  return { shared: [], exclusive: steps.map(({ key }) => keyLock(key)) };
}
