/**
 * Which commands an intent keeps from being executed: those that would change what it has locked, or read what it will
 * write.
 */
import type { Command } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { passes } from './checks.ts';
import type { GroupModel } from './group-model.ts';
import type { Locks, Resource } from './intents.ts';

export const KEY_COMMANDS: readonly string[] = ['put', 'cas', 'cas-version', 'delete', 'add'];

export function isBlocked(model: GroupModel, command: Command): boolean {
  const wanted = 'checks' in command ? locksOf(model, command) : { shared: [], exclusive: changedBy(model, command) };
  return model.intents.blockerOf(wanted) !== undefined;
}

/**
 * The locks that a transaction needs: on its keys, and on the leases that those keys have, that its operations name, or
 * that its guards depend on. If a check fails, the operations lock nothing.
 */
export function locksOf(model: GroupModel, { checks, operations }: Steps): Locks {
  const shared: (Resource | undefined)[] = [];
  const exclusive: Resource[] = [];
  for (const step of checks.every((check) => passes(model, check)) ? [...checks, ...operations] : checks) {
    const key = decodeUtf8(step.key);
    if (step.type === 'lock') {
      shared.push(model.queueOf(key).find(({ token }) => token === step.token)?.lease);
      continue;
    }
    ('expiry' in step || step.type === 'delete' ? exclusive : shared).push(key);
    shared.push(model.leaseOf(key));
    if ('expiry' in step && step.expiry.type === 'lease') shared.push(step.expiry.lease);
  }
  return { shared: shared.filter((resource) => resource !== undefined), exclusive };
}

function changedBy(model: GroupModel, command: Command): Resource[] {
  const key = decodeUtf8(command.key);
  if (KEY_COMMANDS.includes(command.type)) return [key];
  if (command.type === 'lease-revoke' || command.type === 'lease-break') return [command.lease];
  if (command.type === 'lease-link' && command.part !== undefined) {
    const { group, grantedAt } = command.part;
    return (model.subleases.get(command.lease)?.links.get(group) ?? grantedAt) === grantedAt ? [] : [command.lease];
  }
  if (command.type !== 'delete-range') return [];
  const end = command.end && decodeUtf8(command.end);
  return model.intents.locked.filter(
    (each) => typeof each === 'string' && each >= key && (end === undefined || each < end),
  );
}
