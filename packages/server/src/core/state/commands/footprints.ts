/**
 * What each kind of command touches besides its own effect: the locks that it needs, the stored records that it reads,
 * and the keys and leases that must expire before it. executors.ts gives every command one of these. Stateless.
 */
import type { BasicCommand, Command, DeleteRangeCommand, LeaseCommand, LockCommand } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import type { FinishCommand, Steps } from '@kvorum/common/internal';
import { isIndexStep } from '@kvorum/common/internal';
import type { Locks } from '../intents/lock-set.ts';
import { EVERYTHING, keyLock, leaseLock, lockedBy, rangeLock } from '../intents/lock-set.ts';
import type { ReadProbe } from '../read-probe.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { locksOfSteps } from './conflicts.ts';
import { passesIndexCheck } from './index-commands.ts';
import { firstKeysOf, hasKeys } from './key-commands.ts';
import { hasLostSublease } from './lease-commands.ts';
import type { Work } from './transaction.ts';
import { isBlind } from './transaction.ts';

export interface Footprint<C> {
  /** What no intent may hold while the command runs. The values that this reads count as work of `entry`. */
  locks?(tables: Tables, command: C, entry: Work): Locks | undefined;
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
const exclusive = (name: string): Locks => ({ shared: NONE, exclusive: [name] });

export const onKey: Footprint<BasicCommand> = {
  locks: (_, { key }) => exclusive(keyLock(key)),
  probe: ({ keys, overdue, history }, command, probe) => {
    const { type, key } = command;
    if (type !== 'delete' && type !== 'add')
      keys.probeNamed({ key, value: type === 'put' ? command.value : command.next }, probe);
    if (type === 'delete' || type === 'add' || overdue.mayExist) keys.probe(key, true, probe);
    else {
      if (type !== 'put' || history.recorder.willKeepPrevious(key, true)) probe.read(() => keys.get(key));
      keys.probeIndexes(key, probe);
    }
  },
  expire: (tables, { key }, context) => expireKey(tables, key, context),
};

export const onSteps: Footprint<Steps> = {
  locks: (tables, steps, entry) => {
    // A part seldom conflicts, and then need not evaluate its checks twice. Other commands count that as work.
    const isPart = 'kind' in steps && steps.kind === 'part';
    if (isPart && tables.intents.blockerOf(locksOfSteps(tables, steps, entry, false)) === Infinity) return undefined;
    return locksOfSteps(tables, steps, entry);
  },
  probe: ({ keys, overdue: { mayExist } }, { checks, operations }, probe) => {
    for (const check of sampleOf(checks, probe)) {
      const { type, key } = check;
      if (type === 'lock') continue;
      if (mayExist) keys.probe(key, true, probe);
      if (isIndexStep(check)) probe.read(() => passesIndexCheck(keys, check));
      else if (!mayExist) probe.read(() => keys.get(key));
    }
    for (const operation of sampleOf(operations, probe)) {
      keys.probe(operation.key, mayExist || !isBlind(operation), probe);
      if (operation.type === 'put' || 'marker' in operation) keys.probeNamed(operation, probe);
    }
  },
  expire: (tables, { checks, operations }, context) => {
    for (const step of [...checks, ...operations]) {
      if (step.type === 'lock') expireClaims(tables, step.key, context);
      else expireKey(tables, step.key, context);
      if ('expiry' in step && step.expiry.type === 'lease') tables.leases.expireIfDue(step.expiry.lease, context);
    }
  },
};

export const onRange: Footprint<DeleteRangeCommand> = {
  locks: (_, { key, end }) => rangeLock({ start: key, end }, true),
  probe: ({ keys }, command, probe) =>
    probe.read(() => {
      for (const { key } of sampleOf(firstKeysOf(keys, command).batch, probe)) keys.probe(key, false, probe);
    }),
};

/** The footprint of a command on a lease. Only a command that ends the lease needs its lock. */
export const onLease: Footprint<Extract<LeaseCommand, { lease: number }>> = {
  locks: ({ leases }, command) => {
    if (command.type === 'lease-grant') return undefined;
    const endsLease = command.type !== 'lease-link' || hasLostSublease(leases.get(command.lease), command.part);
    return endsLease ? exclusive(leaseLock(command.lease)) : undefined;
  },
  probe: ({ leases, indexes }, { type, lease }, probe) => {
    if (indexes.size > 0 && (type === 'lease-revoke' || type === 'lease-break')) leases.probeEnd(lease, probe);
  },
  expire: ({ leases }, { lease }, context) => leases.expireIfDue(lease, context),
};

export const onLock: Footprint<LockCommand> = {
  expire: (tables, { key, lease }, context) => {
    expireClaims(tables, key, context);
    tables.leases.expireIfDue(lease, context);
  },
};

export const onGroup: Footprint<Command> = {
  locks: () => EVERYTHING,
  probe: ({ keys, discards }, _, probe) => probe.read(() => hasKeys(keys, discards.canDiscard())),
};

export const onIntents: Footprint<FinishCommand> = {
  probe: ({ keys, intents, history }, fates, probe) => {
    const [{ commit, abort }] = intents.divide(fates);
    for (const revision of [...commit, ...abort]) probe.read(() => history.recorder.probeFinish(revision));
    for (const revision of commit)
      for (const { key, record, covers } of intents.get(revision)?.writes ?? NONE) {
        keys.probe(key, record?.version !== revision, probe);
        keys.probeNamed({ key, value: record?.value, covers }, probe);
      }
    for (const revision of commit)
      for (const operation of intents.get(revision)?.listOperations ?? NONE) {
        keys.probeIndexes(operation.key, probe);
        keys.probeNamed(operation, probe);
      }
    for (const revision of [...commit, ...abort])
      for (const locked of intents.get(revision)?.overdue.map(lockedBy) ?? NONE)
        if (typeof locked !== 'number') keys.probe(locked, true, probe);
  },
};

/** The first of a command's steps or keys, and those of the others that the probe takes. */
function sampleOf<Item>(items: readonly Item[], probe: ReadProbe): Item[] {
  return items.filter((_, at) => at === 0 || probe.takeSample());
}

/**
 * Expires only this key, not the rest of its overdue lease, so that a short command cannot cause the work of many large
 * leases.
 */
function expireKey({ keys, leases }: Tables, key: Uint8Array, context: ApplyContext): void {
  const { revision } = context;
  const lease = keys.leased.leaseOf(bytesToMapKey(key));
  if (lease === undefined) keys.expireIfDue(key, context);
  else if (leases.mustExpire(lease, context)) leases.removeOverdueKey(lease, key, context);
  if (context.revision > revision) context.workBytes += KEY_WORK_BYTES;
}

/** Expires the lock's overdue claims from last to first, so that no overdue waiter gets the lock. */
function expireClaims({ leases }: Tables, name: Uint8Array, context: ApplyContext): void {
  if (leases.dueInMs(context) > 0) return;
  for (const { lease } of leases.locks.queueOf(bytesToMapKey(name)).toReversed()) leases.expireIfDue(lease, context);
}
