/**
 * The commands on leases, which leases.ts in @kvorum/common describes. Stateless. Invariant: no command moves a
 * deadline closer.
 */
import type { CommandResult, GroupId, LeaseCommand, Sublease, LeaseStatus, Version } from '@kvorum/common';
import {
  bytesToMapKey,
  homeOfLease,
  LEASE_PARTS_MAX,
  LEASES_PER_COMMAND_MAX,
  LEASES_PER_GROUP_MAX,
} from '@kvorum/common';
import { hasRule, SUBLEASES_PER_REPLY_MAX, NARROW } from '@kvorum/common/internal';
import type { Overdue } from '../overdue.ts';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { failed } from '../state-machine.ts';
import { chargeLease } from '../tombstone-limit.ts';
import type { Lease } from '../leases/lease-record.ts';
import type { LeaseTable } from '../leases/lease-table.ts';
import { LINK_BYTES } from '../leases/lease-table.ts';
import { leaseLock } from '../intents/lock-set.ts';
import type { Footprint } from './footprints.ts';
import { exclusive } from './footprints.ts';
import { defineHandlers } from './handlers.ts';

type Of<Type extends LeaseCommand['type']> = Extract<LeaseCommand, { type: Type }>;

/** The work of visiting one lease. */
const LEASE_WORK_BYTES = 128;
/** The most leases that one page of a list visits. Before cluster version 8, no group has more. */
const VISITED_PER_PAGE_MAX = LEASES_PER_GROUP_MAX;

/** Delays a sublease whose id a remnant still has. */
export const STILL_ENDING: Execution = {
  type: 'not-executed',
  code: 'busy',
  message: 'the keys of an ended lease with this id are still being removed; retry later',
};

/** The footprint of a command on a lease. Only a command that ends the lease needs its lock. */
const onLease: Footprint<Extract<LeaseCommand, { lease: number }>> = {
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

export const leaseHandlers = defineHandlers({
  'lease-grant': { ...onLease, run: ({ leases }, ...rest) => grant(leases, ...rest) },
  'lease-link': { ...onLease, run: ({ leases }, ...rest) => link(leases, ...rest) },
  'lease-renew': { run: ({ leases, overdue }, command, _, context) => renew(leases, overdue.view(), command, context) },
  'lease-revoke': { ...onLease, run: ({ leases }, ...rest) => revoke(leases, ...rest) },
  'lease-break': { ...onLease, run: ({ leases }, ...rest) => revoke(leases, ...rest) },
  'lease-list': {
    run: ({ leases, overdue, group }, command, _, context) => list(leases, overdue.view(), command, group, context),
  },
});

function grant(leases: LeaseTable, command: Of<'lease-grant'>, revision: Version, context: ApplyContext): Execution {
  if (leases.hasRemnant(command.lease)) return STILL_ENDING;
  const lease = granted(leases, command, command.remainingMs, revision, context);
  if (typeof lease === 'string') return failed(lease);
  const isNewInNamespace = command.key.length > 0 && leases.get(lease.id) === undefined;
  leases.set(isNewInNamespace ? { ...lease, namespace: bytesToMapKey(command.key) } : lease);
  return { type: 'lease', ...statusOf(leases, lease, context) };
}

/**
 * The sublease as a grant would leave it, with at least `remainingMs` to live; or the reason for a refusal. Changes
 * nothing.
 */
export function granted(
  leases: LeaseTable,
  { lease: id, ttlMs }: { readonly lease: number; readonly ttlMs: number },
  remainingMs: number,
  revision: Version,
  { principal, leaseMs, header }: ApplyContext,
): Lease | 'forbidden' | 'limit-exceeded' {
  const lease = leases.ownedBy(principal, id);
  if (lease === 'forbidden') return lease;
  if (lease !== 'lease-expired') return extended(lease, leaseMs + Math.min(remainingMs, lease.ttlMs));
  if (!leases.hasRoomForSublease(header)) return 'limit-exceeded';
  return {
    id,
    principal,
    ttlMs,
    grantedAt: revision,
    deadlineMs: leaseMs + remainingMs,
    links: [],
    linksOfCuts: undefined,
    isInherited: undefined,
    remnantOf: undefined,
    revoker: undefined,
    namespace: undefined,
    claim: undefined,
    heldSinceMs: undefined,
  };
}

function link(
  leases: LeaseTable,
  { lease: id, part }: Of<'lease-link'>,
  revision: Version,
  context: ApplyContext,
): CommandResult {
  let lease = leases.ownedBy(context.principal, id);
  if (typeof lease === 'string') return failed(lease);
  if (hasLostSublease(lease, part)) {
    // A lease must not outlive any of its keys.
    leases.end(lease, revision, 'expired', context);
    return failed('lease-expired');
  }
  if (part !== undefined && !lease.links.some(({ group }) => group === part.group)) {
    const subleasesMax = hasRule(context.header, 'wideLeases') ? LEASE_PARTS_MAX : NARROW.subleasesMax;
    if (lease.links.length >= subleasesMax || !leases.hasRoomFor(LINK_BYTES, context.header))
      return failed('limit-exceeded');
    lease = { ...lease, links: [...lease.links, part] };
    leases.set(lease);
  }
  return { type: 'lease', ...statusOf(leases, lease, context) };
}

/** Whether the lease lists an earlier sublease in the group of `part`. That one has expired with its keys. */
function hasLostSublease(lease: Lease | undefined, part: Sublease | undefined): boolean {
  return lease?.links.some(({ group, grantedAt }) => group === part?.group && grantedAt !== part.grantedAt) === true;
}

function renew(
  leases: LeaseTable,
  overdue: Overdue | undefined,
  command: Of<'lease-renew'>,
  context: ApplyContext,
): CommandResult {
  context.workBytes += LEASE_WORK_BYTES * command.leases.length;
  const parts = command.leases.reduce((sum, id) => sum + (leases.get(id)?.links.length ?? 0), 0);
  if (parts > SUBLEASES_PER_REPLY_MAX) return failed('limit-exceeded');
  const renewed = command.leases.map((id) => {
    const lease = leases.ownedBy(context.principal, id);
    if (typeof lease === 'string' || overdue?.hasLease(id) === true) return undefined;
    context.workBytes += LINK_BYTES * lease.links.length;
    leases.set(extended(lease, context.leaseMs + lease.ttlMs));
    return { grantedAt: lease.grantedAt, parts: lease.links };
  });
  return { type: 'renewed', leases: renewed };
}

function revoke(
  leases: LeaseTable,
  command: Of<'lease-revoke' | 'lease-break'>,
  revision: Version,
  context: ApplyContext,
): Execution {
  const lease =
    command.type === 'lease-break'
      ? (leases.get(command.lease) ?? 'lease-expired')
      : leases.ownedBy(context.principal, command.lease);
  if (lease === 'forbidden') return failed(lease);
  if (lease === 'lease-expired' || lease.remnantOf !== undefined) return { type: 'revoked', existed: false, parts: [] };
  if (!chargeLease(context, leases.tombstoneBytesOf(lease.id), 'revocation'))
    return {
      type: 'not-executed',
      code: 'busy',
      message: 'the group is reclaiming the disk space of earlier deletes; retry later',
    };
  leases.end(lease, revision, 'delete', context);
  return { type: 'revoked', existed: true, parts: lease.links };
}

function list(
  leases: LeaseTable,
  overdue: Overdue | undefined,
  { key, after }: Of<'lease-list'>,
  group: GroupId,
  context: ApplyContext,
): CommandResult {
  context.workBytes += LEASE_WORK_BYTES * Math.min(leases.size, VISITED_PER_PAGE_MAX);
  const prefix = bytesToMapKey(key);
  const { page, next } = firstPage(
    leases.after(after),
    ({ id, principal, namespace, claim }) =>
      principal === context.principal &&
      homeOfLease(id) === group &&
      (claim?.name ?? namespace ?? '').startsWith(prefix) &&
      overdue?.hasLease(id) !== true,
  );
  for (const { links } of page) context.workBytes += LINK_BYTES * links.length;
  return { type: 'leases', leases: page.map((lease) => statusOf(leases, lease, context)), next };
}

/** `next` is the id after which the next page begins. Even an empty page may have one. */
function firstPage(
  leases: Iterable<Lease>,
  isListed: (lease: Lease) => boolean,
): { page: Lease[]; next?: number | undefined } {
  const page: Lease[] = [];
  let parts = 0;
  let visited = 0;
  for (const lease of leases) {
    visited += 1;
    if (visited > VISITED_PER_PAGE_MAX) return { page, next: lease.id - 1 };
    if (!isListed(lease)) continue;
    parts += lease.links.length;
    if (page.length === LEASES_PER_COMMAND_MAX || parts > SUBLEASES_PER_REPLY_MAX)
      return { page, next: page.at(-1)?.id };
    page.push(lease);
  }
  return { page };
}

function extended(lease: Lease, deadlineMs: number): Lease {
  return deadlineMs > lease.deadlineMs ? { ...lease, deadlineMs } : lease;
}

function statusOf(leases: LeaseTable, lease: Lease, { leaseMs }: ApplyContext): LeaseStatus {
  const { id, ttlMs, grantedAt, links, deadlineMs } = lease;
  const remainingMs = Math.max(0, deadlineMs - leaseMs);
  return { lease: id, ttlMs, remainingMs, grantedAt, parts: links, keyCount: leases.keyCountOf(lease) };
}
