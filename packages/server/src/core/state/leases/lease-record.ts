/**
 * A sublease, which is what one group knows of a lease, and its stored record.
 *
 * Stored form (side record 2, from cluster version 2): the name is the lease's id. The body has the id, the principal,
 * the TTL, the creating revision, the deadline in lease time, the linked subleases (group and revision), and any claim.
 *
 * A claim has the lock's name, the fencing token, the number of permits and the value. Lock queues are rebuilt from the
 * claims. The byte before a claim is 1. It is 2 (cluster version 3) if the claim ends with a label and, while it holds
 * the lock, the log time at which it got the lock.
 *
 * If a namespace granted the lease (cluster version 8), the byte 3 and the namespace's prefix follow the linked
 * subleases. If cuts have linked subleases (cluster version 8), the byte 4 and their number come next. The byte 5 then
 * marks a sublease from before a cut. The byte 6 marks a remnant (cluster version 8), and a `bool` tells whether it was
 * revoked. If so, the revoker follows as `text`.
 */
import type { Sublease, Reader, Version } from '@kvorum/common';
import {
  bytesToMapKey,
  LEASE_PARTS_MAX,
  LEASE_TTL_MS_MAX,
  LOCK_PERMITS_MAX,
  LOCK_VALUE_BYTES_MAX,
  mapKeyToBytes,
  PARTITIONS_MAX,
} from '@kvorum/common';
import { AUTHOR_BYTES_MAX, LOCK_LABEL_BYTES_MAX } from '@kvorum/common/internal';
import type { RecordKind } from '../side-records.ts';
import { SIDE_RECORD, sideKinds } from '../side-records.ts';

/** A place in the queue of a lock. */
export interface Claim {
  /** The name of the lock, as a map key. */
  readonly name: string;
  readonly lease: number;
  /** The revision that made the claim. */
  readonly token: Version;
  readonly permits: number;
  readonly value: Uint8Array;
  /** Undefined if the command had none, as below cluster version 3. The record then keeps the encoding of version 2. */
  readonly label: string | undefined;
}

export type EndEvent = 'delete' | 'expired';

/**
 * Every property is always present. If a copy made by spreading adds one, Node.js 20 gives each such copy a hidden
 * class of its own, and all work on the table becomes many times slower.
 */
export interface Lease {
  readonly id: number;
  readonly principal: number;
  readonly ttlMs: number;
  /** The revision that created this sublease. */
  readonly grantedAt: Version;
  /** The deadline, in lease time. */
  readonly deadlineMs: number;
  /** The subleases in other groups, which only the home sublease lists. */
  readonly links: readonly Sublease[];
  /** The number of links that cuts have added. They count against no limit, so a split takes no room from keys. */
  readonly linksOfCuts: number | undefined;
  /**
   * Whether the sublease is from before a cut. It then counts against no limit, so a split takes no room from leases.
   */
  readonly isInherited: true | undefined;
  /** Set if the sublease has ended with this event, and only holds the keys that await their removal. */
  readonly remnantOf: EndEvent | undefined;
  /** The author of the revocation that left this remnant. */
  readonly revoker: string | undefined;
  /**
   * The prefix of the namespace that granted the lease, or the name of its lock if a split has moved the claim to
   * another group. It is a map key. Only the home sublease has it.
   */
  readonly namespace: string | undefined;
  readonly claim: Claim | undefined;
  /** The log time at which the claim got its lock. It is stored only with a label, so no command may depend on it. */
  readonly heldSinceMs: number | undefined;
}

/** No key of the storage is longer. */
const NAME_BYTES_MAX = 2 ** 15;

const NO_CLAIM = 0;
const PLAIN_CLAIM = 1;
const LABELLED_CLAIM = 2;
const NAMESPACE = 3;
const LINKS_OF_CUTS = 4;
const INHERITED = 5;
const REMNANT = 6;

/** Named by the id. */
export const leaseRecords: RecordKind<Lease> = {
  prefix: [SIDE_RECORD, sideKinds.lease],
  what: () => 'a lease',
  write: (writer, lease) => {
    const { id, principal, ttlMs, grantedAt, deadlineMs, links, linksOfCuts, namespace, claim, heldSinceMs } = lease;
    writer.uint(id).uint(principal).uint(ttlMs).uint(grantedAt).uint(deadlineMs);
    writer.list(links, (w, link) => w.uint(link.group).uint(link.grantedAt));
    if (namespace !== undefined) writer.u8(NAMESPACE).bytes(mapKeyToBytes(namespace));
    if (linksOfCuts !== undefined) writer.u8(LINKS_OF_CUTS).uint(linksOfCuts);
    if (lease.isInherited) writer.u8(INHERITED);
    if (lease.remnantOf !== undefined) writer.u8(REMNANT).bool(lease.remnantOf === 'delete');
    if (lease.remnantOf === 'delete') writer.text(lease.revoker ?? '');
    if (claim === undefined) {
      writer.u8(NO_CLAIM);
      return;
    }
    writer.u8(claim.label === undefined ? PLAIN_CLAIM : LABELLED_CLAIM);
    writer.bytes(mapKeyToBytes(claim.name)).uint(claim.token).uint(claim.permits).bytes(claim.value);
    if (claim.label === undefined) return;
    writer.text(claim.label).bool(heldSinceMs !== undefined);
    if (heldSinceMs !== undefined) writer.uint(heldSinceMs);
  },
  read: (reader) => {
    const id = reader.uint();
    const principal = reader.uint();
    const ttlMs = reader.uint(LEASE_TTL_MS_MAX);
    const grantedAt = reader.uint();
    const deadlineMs = reader.uint();
    const links = reader.list(LEASE_PARTS_MAX, readLink);
    const namespace = reader.takeMarker(NAMESPACE) ? bytesToMapKey(reader.bytes(NAME_BYTES_MAX)) : undefined;
    const linksOfCuts = reader.takeMarker(LINKS_OF_CUTS) ? reader.uint(LEASE_PARTS_MAX) : undefined;
    const isInherited = reader.takeMarker(INHERITED) || undefined;
    const remnantOf = reader.takeMarker(REMNANT) ? endEventOf(reader.bool()) : undefined;
    const revoker = remnantOf === 'delete' ? reader.text(AUTHOR_BYTES_MAX) : undefined;
    const kind = reader.uint(LABELLED_CLAIM);
    const claim = kind === NO_CLAIM ? undefined : readClaim(reader, id, kind);
    const heldSinceMs = kind === LABELLED_CLAIM && reader.bool() ? reader.uint() : undefined;
    return {
      id,
      principal,
      ttlMs,
      grantedAt,
      deadlineMs,
      links,
      linksOfCuts,
      isInherited,
      remnantOf,
      revoker,
      namespace,
      claim,
      heldSinceMs,
    };
  },
};

function readLink(reader: Reader): Sublease {
  return { group: reader.uint(PARTITIONS_MAX), grantedAt: reader.uint() };
}

function readClaim(reader: Reader, lease: number, kind: number): Claim {
  return {
    name: bytesToMapKey(reader.bytes(NAME_BYTES_MAX)),
    lease,
    token: reader.uint(),
    permits: reader.uint(LOCK_PERMITS_MAX),
    value: reader.keptBytes(LOCK_VALUE_BYTES_MAX),
    label: kind === LABELLED_CLAIM ? reader.text(LOCK_LABEL_BYTES_MAX) : undefined,
  };
}

function endEventOf(wasRevoked: boolean): EndEvent {
  return wasRevoked ? 'delete' : 'expired';
}
