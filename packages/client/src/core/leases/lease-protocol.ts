/**
 * The procedures on a lease that need only its id. Stateless.
 *
 * A lease has a sublease in its home group and in each other group where it has keys or its claim. Invariants:
 * 1. A key is written to a sublease only after the home sublease lists that sublease.
 * 2. A renewal counts only when the home sublease and every sublease that it lists have acknowledged it.
 * 3. A sublease that is gone, or was created again, has lost its keys; the whole lease is then lost.
 * 4. A split copies subleases, so the home's list is complete only for requests with the splits under which it was
 *    read.
 */
import type { GroupId, Layout, LeaseId, Sublease, LeaseStatus, RenewedLease } from '@kvorum/common';
import { formatLeaseId, homeOfLease, KvorumError, NO_KEY } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { addressOf, ancestorOf, countsOf, firstSplitsOf, heirsOf, runPagesOf, splitsOf } from '@kvorum/common/internal';
import type { Requests } from '../procedures/requests.ts';
import { underOneLayout } from '../procedures/under-one-layout.ts';
import { addressesOf } from '../routing/addresses.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { perform, performAll } from '../steps/steps.ts';

/** Renews the sublease in a group. The result is undefined if the sublease is gone. */
export type RenewSublease = (lease: LeaseId, address: GroupAddress) => Action<RenewedLease | undefined>;

export function leaseExpired(lease: LeaseId): KvorumError {
  return new KvorumError('lease-expired', `lease ${formatLeaseId(lease)} has expired or was revoked; grant a new one`);
}

/** Returns the home sublease. Throws `lease-expired` or `forbidden`. */
export function readHome(requests: Requests, lease: LeaseId): Steps<LeaseStatus> {
  return underOneLayout(requests, (layout) => perform(link(requests, homeOf(layout, lease), lease)));
}

/** Returns the home sublease, with the keys of all subleases counted. */
export function describeLease(requests: Requests, lease: LeaseId): Steps<LeaseStatus> {
  return underOneLayout(requests, function* (layout) {
    const home = yield* perform(link(requests, homeOf(layout, lease), lease));
    // A grant with no time to live returns an existing sublease unchanged.
    const parts = yield* performAll(
      home.parts.map(({ group }) => grant(requests, addressOf(layout, group), { ...home, remainingMs: 0 })),
    );
    if (!areIntact(home.parts, parts)) throw leaseExpired(lease);
    return { ...home, keyCount: parts.reduce((sum, { keyCount }) => sum + keyCount, home.keyCount) };
  });
}

/** Lists the principal's leases, or only those that were granted within the namespace with this prefix. */
export function listLeases(requests: Requests, namespace: Uint8Array = NO_KEY): Steps<LeaseStatus[]> {
  return underOneLayout(requests, function* (layout) {
    const leases: LeaseStatus[] = [];
    let spans = addressesOf(layout).map((address) => ({ address, after: 0, last: Number.MAX_SAFE_INTEGER }));
    // Most lists end with their first page, so only the rest is divided.
    for (let parts = runPagesOf(layout); spans.length > 0; parts = 1) {
      const replies = yield* performAll(
        spans.map(({ address, after }) =>
          requests.send({ type: 'lease-list', key: namespace, after }, 'leases', address),
        ),
      );
      const rest: IdSpan[] = [];
      for (const [index, { leases: page, next }] of replies.entries()) {
        const span = spans[index] as IdSpan;
        leases.push(...page.filter(({ lease }) => lease <= span.last));
        if (next !== undefined && next < span.last) rest.push(...divide({ ...span, after: next }, parts));
      }
      spans = rest;
    }
    return leases;
  });
}

/** The lease ids of one group in (after, last]. */
interface IdSpan {
  readonly address: GroupAddress;
  readonly after: number;
  readonly last: number;
}

/** Lease ids are random, so equal spans have about as many leases, and can be listed side by side. */
function divide({ address, after, last }: IdSpan, parts: number): IdSpan[] {
  const width = Math.floor((last - after) / parts);
  return Array.from({ length: parts }, (_, part) => ({
    address,
    after: after + part * width,
    last: part === parts - 1 ? last : after + (part + 1) * width,
  }));
}

/**
 * Makes sure that the lease has a listed sublease in a group other than its home. Returns false if rule 3 applies.
 * Throws a `GroupSplitError` after a split, because only the caller knows which heir gets its keys.
 */
export function* ensureSublease(requests: Requests, lease: LeaseId, address: GroupAddress): Steps<boolean> {
  const { group, splits } = address;
  const homeAddress = homeOf(yield* requests.layout(), lease, splits);
  let home = yield* perform(link(requests, homeAddress, lease));
  let grantedAt = home.parts.find((part) => part.group === group)?.grantedAt;
  if (grantedAt === undefined) {
    ({ grantedAt } = yield* perform(grant(requests, address, home)));
    home = yield* perform(link(requests, homeAddress, lease, { group, grantedAt }));
  }
  // A renewal just before the link has missed the sublease, which must live as long as that renewal promised. This also
  // applies to a listed sublease, because the client that linked it may not have come this far.
  const raised = yield* perform(grant(requests, address, home));
  return raised.grantedAt === grantedAt;
}

/** Returns false if the lease is lost. Adds the groups that the home sublease lists to `groups`. */
export function renewLease(
  requests: Requests,
  renewSublease: RenewSublease,
  lease: LeaseId,
  groups: Set<GroupId>,
): Steps<boolean> {
  return underOneLayout(requests, function* (layout) {
    const home = yield* perform(renewSublease(lease, homeOf(layout, lease)));
    if (home === undefined) return false;
    for (const { group } of home.parts) groups.add(group);
    const parts = yield* performAll(home.parts.map(({ group }) => renewSublease(lease, addressOf(layout, group))));
    return areIntact(home.parts, parts);
  });
}

export interface Revocation {
  /** Whether the home sublease existed. */
  readonly existed: boolean;
  /** Whether a sublease in another group did. */
  readonly hadSubleases: boolean;
}

/** Adds the groups that the home sublease listed to `groups`, because a retry no longer finds them there. */
export function* revokeLease(
  requests: Requests,
  lease: LeaseId,
  groups: Set<GroupId>,
  type: 'lease-revoke' | 'lease-break' = 'lease-revoke',
): Steps<Revocation> {
  const revoke = (address: GroupAddress) => requests.send({ type, key: NO_KEY, lease }, 'revoked', address);
  const { existed, parts, home } = yield* underOneLayout(requests, function* (layout) {
    const home = homeOf(layout, lease);
    return { ...(yield* perform(revoke(home))), home };
  });
  for (const { group } of parts) groups.add(group);
  if (existed && groups.size === 0) return { existed, hadSubleases: false };
  try {
    const replies = yield* underOneLayout(requests, (layout) => {
      const isListComplete = existed && splitsOf(layout) === home.splits;
      const others = isListComplete ? [...groups] : descendantsOf(layout, [home.group, ...groups]);
      const addresses = addressesOf(layout, others).filter(({ group }) => group !== home.group);
      return performAll(addresses.map(revoke));
    });
    return { existed, hadSubleases: replies.some((reply) => reply.existed) };
  } catch (cause) {
    const { code, message } = cause as KvorumError;
    if (!existed && code === 'forbidden') throw cause;
    const text = `the lease has ended, but some of its keys may remain until its TTL has passed: ${message}`;
    throw new KvorumError(code, text, { cause, outcome: 'unknown' });
  }
}

/**
 * The address of the lease's home. If the layout has no such group, this is the group whose split would create it.
 * That group reports either a split that the client has missed, or that the lease does not exist.
 */
function homeOf(layout: Layout, lease: LeaseId, splits = splitsOf(layout)): GroupAddress {
  return { group: ancestorOf(countsOf(layout), homeOfLease(lease), splits), splits };
}

/** The groups, and all groups to which splits may have copied their subleases. */
function descendantsOf(layout: Layout, groups: readonly GroupId[]): GroupId[] {
  const counts = countsOf(layout);
  return [...new Set(groups.flatMap((group) => heirsOf(counts, { group, splits: firstSplitsOf(counts, group) })))];
}

function areIntact(listed: readonly Sublease[], found: readonly (RenewedLease | undefined)[]): boolean {
  return listed.every(({ grantedAt }, index) => found[index]?.grantedAt === grantedAt);
}

/** Links a sublease to a lease in its home group. Without `part`, the command only reads the lease's status. */
function link(requests: Requests, home: GroupAddress, lease: LeaseId, part?: Sublease): Action<LeaseStatus> {
  return requests.send({ type: 'lease-link', key: NO_KEY, lease, part }, 'lease', home);
}

function grant(requests: Requests, address: GroupAddress, status: LeaseStatus): Action<LeaseStatus> {
  const { lease, ttlMs, remainingMs } = status;
  return requests.send({ type: 'lease-grant', key: NO_KEY, lease, ttlMs, remainingMs }, 'lease', address);
}
