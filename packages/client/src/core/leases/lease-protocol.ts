/**
 * The procedures on a lease that need only its id. Stateless.
 *
 * A lease has a part in its home group and in each other group where it has keys. Invariants:
 * 1. A key is written to a part only after the home part lists that part.
 * 2. A renewal counts only when the home part and every part that it lists have acknowledged it.
 * 3. A part that is gone, or was created again, has lost its keys; the whole lease is then lost.
 */
import type { GroupId, LeaseId, LeasePart, LeaseStatus, RenewedLease } from '@kvorum/common';
import { formatLeaseId, homeOfLease, KvorumError, NO_KEY } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import type { Requests } from '../procedures/requests.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { perform, performAll } from '../steps/steps.ts';

/** Renews the lease's part in a group. The result is undefined if the part is gone. */
export type RenewPart = (lease: LeaseId, group: GroupId) => Action<RenewedLease | undefined>;

export function leaseExpired(lease: LeaseId): KvorumError {
  return new KvorumError('lease-expired', `lease ${formatLeaseId(lease)} has expired or was revoked; grant a new one`);
}

/** Whether the lease's home group exists. If not, the id cannot belong to this cluster. */
function* hasHome(requests: Requests, lease: LeaseId): Steps<boolean> {
  return homeOfLease(lease) < (yield* requests.layout()).groups.length;
}

/** Returns the home part. Throws `lease-expired` or `forbidden`. */
export function* readHome(requests: Requests, lease: LeaseId): Steps<LeaseStatus> {
  if (!(yield* hasHome(requests, lease))) throw leaseExpired(lease);
  return yield* perform(link(requests, lease));
}

/** Returns the home part, with the keys of all parts counted. */
export function* describeLease(requests: Requests, lease: LeaseId): Steps<LeaseStatus> {
  const home = yield* readHome(requests, lease);
  // A grant with no time to live returns an existing part unchanged.
  const parts = yield* performAll(home.parts.map(({ group }) => grant(requests, group, { ...home, remainingMs: 0 })));
  if (!areIntact(home.parts, parts)) throw leaseExpired(lease);
  return { ...home, keyCount: parts.reduce((sum, { keyCount }) => sum + keyCount, home.keyCount) };
}

/** Lists the principal's leases, or only those that were granted within the namespace with this prefix. */
export function* listLeases(requests: Requests, namespace: Uint8Array = NO_KEY): Steps<LeaseStatus[]> {
  const leases: LeaseStatus[] = [];
  let pages = dataGroups(yield* requests.layout()).map((group) => ({ group, after: 0 }));
  while (pages.length > 0) {
    const replies = yield* performAll(
      pages.map(({ group, after }) =>
        requests.send({ type: 'lease-list', key: namespace, after }, 'leases', { group, splits: 0 }),
      ),
    );
    for (const reply of replies) leases.push(...reply.leases);
    pages = pages.flatMap(({ group }, index) => {
      const after = replies[index]?.next;
      return after === undefined ? [] : [{ group, after }];
    });
  }
  return leases;
}

/** Makes sure that the lease has a listed part in a group other than its home. Returns false if rule 3 applies. */
export function* ensurePart(requests: Requests, lease: LeaseId, group: GroupId): Steps<boolean> {
  let home = yield* readHome(requests, lease);
  let grantedAt = home.parts.find((part) => part.group === group)?.grantedAt;
  if (grantedAt === undefined) {
    ({ grantedAt } = yield* perform(grant(requests, group, home)));
    home = yield* perform(link(requests, lease, { group, grantedAt }));
  }
  // A renewal just before the link has missed the part, which must live as long as that renewal promised. This also
  // applies to a listed part, because the client that linked it may not have come this far.
  const raised = yield* perform(grant(requests, group, home));
  return raised.grantedAt === grantedAt;
}

/** Returns false if the lease is lost. Adds the groups that the home part lists to `groups`. */
export function* renewLease(renewPart: RenewPart, lease: LeaseId, groups: Set<GroupId>): Steps<boolean> {
  const home = yield* perform(renewPart(lease, homeOfLease(lease)));
  if (home === undefined) return false;
  for (const { group } of home.parts) groups.add(group);
  const parts = yield* performAll(home.parts.map(({ group }) => renewPart(lease, group)));
  return areIntact(home.parts, parts);
}

/**
 * Returns whether the home part existed. Adds the groups that it listed to `groups`, because a retry no longer finds
 * them there.
 */
export function* revokeLease(
  requests: Requests,
  lease: LeaseId,
  groups: Set<GroupId>,
  type: 'lease-revoke' | 'lease-break' = 'lease-revoke',
): Steps<boolean> {
  if (!(yield* hasHome(requests, lease))) return false;
  const revoke = (group: GroupId) => requests.send({ type, key: NO_KEY, lease }, 'revoked', { group, splits: 0 });
  const home = yield* perform(revoke(homeOfLease(lease)));
  for (const { group } of home.parts) groups.add(group);
  try {
    yield* performAll([...groups].map(revoke));
  } catch (cause) {
    const { code, message } = cause as KvorumError;
    const text = `the lease has ended, but some of its keys may remain until its TTL has passed: ${message}`;
    throw new KvorumError(code, text, { cause, outcome: 'unknown' });
  }
  return home.existed;
}

function areIntact(listed: readonly LeasePart[], found: readonly (RenewedLease | undefined)[]): boolean {
  return listed.every(({ grantedAt }, index) => found[index]?.grantedAt === grantedAt);
}

/** Links a part to a lease in its home group. Without `part`, the command only reads the lease's status. */
function link(requests: Requests, lease: LeaseId, part?: LeasePart): Action<LeaseStatus> {
  return requests.send({ type: 'lease-link', key: NO_KEY, lease, part }, 'lease', {
    group: homeOfLease(lease),
    splits: 0,
  });
}

function grant(requests: Requests, group: GroupId, { lease, ttlMs, remainingMs }: LeaseStatus): Action<LeaseStatus> {
  return requests.send({ type: 'lease-grant', key: NO_KEY, lease, ttlMs, remainingMs }, 'lease', { group, splits: 0 });
}
