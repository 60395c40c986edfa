/**
 * Expires the overdue keys, leases and lock claims that a command names, each at a revision of its own, before the command takes its
 * revision. The command thus meets none of them, and watches get the expiry before the write. Stateless.
 *
 * A renewal, a list of leases and a delete by prefix can cover too much for that. They skip what is overdue instead.
 */
import type { Command } from '@kvorum/common';
import { bytesToMapKey, isBasicType } from '@kvorum/common';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { Tables } from '../tables.ts';

export function expireNamed(tables: Tables, command: Command, context: ApplyContext): void {
  if (command.type === 'idempotent') return expireNamed(tables, command.command, context);
  if (isBasicType(command.type)) return expireKey(tables, command.key, context);
  if (command.type === 'lock') expireClaims(tables, command.key, context);
  if ('lease' in command) tables.leases.expireIfDue(command.lease, context);
  if (!('checks' in command)) return;
  for (const step of [...command.checks, ...command.operations]) {
    if (step.type === 'lock') expireClaims(tables, step.key, context);
    else expireKey(tables, step.key, context);
    if ('expiry' in step && step.expiry.type === 'lease') tables.leases.expireIfDue(step.expiry.lease, context);
  }
}

/** The key of an overdue lease goes alone, so that a short command cannot cause the work of many large leases. */
function expireKey({ keys, leases }: Tables, key: Uint8Array, context: ApplyContext): void {
  const { revision } = context;
  const lease = keys.leased.leaseOf(bytesToMapKey(key));
  if (lease === undefined) keys.expireIfDue(key, context);
  else if (leases.mustExpire(lease, context)) keys.remove(key, 'expired', context.nextRevision());
  if (context.revision > revision) context.workBytes += KEY_WORK_BYTES;
}

/** From the last to the first, so that no overdue waiter gets the lock. */
function expireClaims({ leases }: Tables, name: Uint8Array, context: ApplyContext): void {
  if (leases.dueInMs(context) > 0) return;
  for (const { lease } of leases.locks.queueOf(bytesToMapKey(name)).toReversed()) leases.expireIfDue(lease, context);
}
