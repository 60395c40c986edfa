/**
 * What each heir of a split group gets of a lease part. Stateless.
 *
 * 1. A lease's home never moves, and the parent keeps every part.
 * 2. A child gets a copy of a home part if it gets one of its keys or its claim. The home then lists that child.
 * 3. Every child gets a copy of any other part, because the home cannot tell where its keys go. At its own cut, the
 *    home lists all children of the groups that it listed. The two cuts may happen in either order.
 * 4. A claim follows the name of its lock, so a queue moves whole and keeps its fencing tokens.
 * 5. A copy keeps the deadline and `grantedAt`, so it ends no sooner, and matches its entry in the home's list.
 */
import type { GroupId, Sublease } from '@kvorum/common';
import { homeOfLease, mapKeyToBytes } from '@kvorum/common';
import { heirsOf } from '@kvorum/common/internal';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { mark } from '../../support/marks.ts';
import type { LeasedKeys } from '../key-value/leased-keys.ts';
import { leaseRecords } from '../leases/lease-record.ts';
import { encodeRecord, numberToName } from '../side-records.ts';
import type { Division, Heir } from '../splits/division.ts';
import type { Lease } from '../leases/lease-record.ts';
import type { Tables } from '../tables.ts';

/** Saves hashing a part's keys once per heir. The parts do not change after a cut, and the reload replaces them. */
const heirsByLease = new WeakMap<Lease, readonly GroupId[]>();

export function* leasesAtCut({ leases, keys }: Tables, heir: Heir): Iterable<StateRecord> {
  for (const lease of leases.after(-1)) {
    const part = divideLease(lease, keys.leased, heir);
    if (part !== undefined) yield encodeRecord(leaseRecords, numberToName(part.id), { ...part, isInherited: true });
  }
}

/** Returns the heir's part, if it gets one. */
function divideLease(lease: Lease, leased: LeasedKeys, { group, division }: Heir): Lease | undefined {
  const { claim } = lease;
  const claimHeir = claim && division.heirOf(mapKeyToBytes(claim.name));
  const part = claim === undefined || claimHeir === group ? lease : withoutClaim(lease);
  if (homeOfLease(lease.id) !== division.parent) return part;

  const keyHeirs = heirsOfKeys(lease, leased, division);
  if (group !== division.parent) {
    if (claimHeir !== group && !keyHeirs.includes(group)) return undefined;
    mark('split-lease-copied');
    return { ...part, links: [], linksOfCuts: undefined, namespace: undefined };
  }
  const needed = new Set([claimHeir, ...keyHeirs]);
  const children = division.heirs.filter((heir) => heir !== group && needed.has(heir));
  const links = [
    ...lease.links.flatMap((link) => copiesOf(link, division)),
    ...children.map((child) => ({ group: child, grantedAt: lease.grantedAt })),
  ];
  const added = links.length - lease.links.length;
  const linksOfCuts = added === 0 ? lease.linksOfCuts : (lease.linksOfCuts ?? 0) + added;
  // The listings of a namespace find the lease of a lock by the lock's name.
  return { ...part, links, linksOfCuts, namespace: part === lease ? lease.namespace : claim?.name };
}

function heirsOfKeys(lease: Lease, leased: LeasedKeys, division: Division): readonly GroupId[] {
  let heirs = heirsByLease.get(lease);
  if (heirs === undefined) {
    const found = new Set<GroupId>();
    for (const name of leased.namesOf(lease.id)) found.add(division.heirOf(mapKeyToBytes(name)));
    heirs = [...found];
    if (heirs.length > 0) heirsByLease.set(lease, heirs);
  }
  return heirs;
}

function withoutClaim(lease: Lease): Lease {
  return { ...lease, claim: undefined, heldSinceMs: undefined };
}

/** The parts that a listed part becomes at the cut of its own group. */
function copiesOf({ group, grantedAt }: Sublease, { counts }: Division): Sublease[] {
  return heirsOf(counts, { group, splits: counts.length - 2 }).map((heir) => ({ group: heir, grantedAt }));
}
