/**
 * What a command touches besides its own effect: the locks that it needs, the stored records that it reads, and the
 * keys and leases that must expire before it. Stateless.
 */
import { bytesToMapKey } from '@kvorum/common';
import type { Locks } from '../intents/lock-set.ts';
import type { ReadProbe } from '../read-probe.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { Tables } from '../tables.ts';

export interface Footprint<C> {
  /** What no intent may hold while the command runs. The values that this reads count as work of `entry`. */
  locks?(tables: Tables, command: C, entry: Pick<ApplyContext, 'workBytes'>): Locks | undefined;
  /**
   * Reads the stored records that the command will read. One that is missing here is still read correctly, but on the
   * event loop.
   */
  probe?(tables: Tables, command: C, probe: ReadProbe, principal: number): void;
  /**
   * Expires the overdue keys, leases and claims that the command names, each at a revision of its own, before the
   * command takes its revision. Watches thus get the expiry first. A command that can cover too much for that skips
   * what is overdue instead.
   */
  expire?(tables: Tables, command: C, context: ApplyContext): void;
}

const NONE: readonly never[] = [];

export function exclusive(name: string): Locks {
  return { shared: NONE, exclusive: [name] };
}

/** The first of a command's steps or keys, and those of the others that the probe takes. */
export function sampleOf<Item>(items: readonly Item[], probe: ReadProbe): Item[] {
  return items.filter((_, at) => at === 0 || probe.takeSample());
}

/**
 * Expires only this key, not the rest of its overdue lease, so that a short command cannot cause the work of many large
 * leases.
 */
export function expireKey({ keys, leases }: Tables, key: Uint8Array, context: ApplyContext): void {
  const { revision } = context;
  const lease = keys.leased.leaseOf(bytesToMapKey(key));
  if (lease === undefined) keys.expireIfDue(key, context);
  else if (leases.mustExpire(lease, context)) leases.removeOverdueKey(lease, key, context);
  if (context.revision > revision) context.workBytes += KEY_WORK_BYTES;
}

/** Expires the lock's overdue claims from last to first, so that no overdue waiter gets the lock. */
export function expireClaims({ leases }: Tables, name: Uint8Array, context: ApplyContext): void {
  if (leases.dueInMs(context) > 0) return;
  for (const { lease } of leases.locks.queueOf(bytesToMapKey(name)).toReversed()) leases.expireIfDue(lease, context);
}
