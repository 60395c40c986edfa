/**
 * The commands on leases, whose fields call a sublease `part`. A lease has a sublease in its home group and in each
 * group where it has keys; the home sublease lists the others. A sublease belongs to the principal that created it. The
 * sender chooses the group.
 *
 * The key of `lease-grant` and `lease-list` is the prefix of the client's namespace. All other
 * commands have the empty key.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, LEASES_PER_COMMAND_MAX, PARTITIONS_MAX } from '../settings/limits.ts';
import type { CommandDefinitions, KeyLimits, ResultDefinitions, Target } from './definitions.ts';
import { badRequest, countProblem, integerProblem, keylessProblem, tooLarge } from './definitions.ts';
import { readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import type { Problem } from '../errors/problem.ts';
import type { LeaseId } from './lease-id.ts';
import { formatLeaseId, homeOfLease, leaseIdProblem } from './lease-id.ts';
import type { Version } from '../keys/records.ts';

/** @internal */
export type LeaseCommand = { readonly key: Uint8Array } & (
  | /** Creates the sublease with `remainingMs` to live, or raises the deadline of an existing one. Result: `lease`. */
    { readonly type: 'lease-grant'; readonly lease: LeaseId; readonly ttlMs: number; readonly remainingMs: number }
  /**
   * Adds `part` to the home sublease's list; without `part`, only reads the group's own sublease. A different
   * `grantedAt` for a group that is already listed ends the lease. Result: `lease`.
   */
  | { readonly type: 'lease-link'; readonly lease: LeaseId; readonly part: Sublease | undefined }
  /** Gives each sublease its full TTL again. Result: `renewed`. */
  | { readonly type: 'lease-renew'; readonly leases: readonly LeaseId[] }
  /** Deletes the sublease with its keys and its claim, at one revision. Result: `revoked`. */
  | { readonly type: 'lease-revoke'; readonly lease: LeaseId }
  /** Like `lease-revoke`, for a sublease of any principal. Needs the role admin. */
  | { readonly type: 'lease-break'; readonly lease: LeaseId }
  /**
   * Reads the principal's leases that have their home in the group, an id above `after`, and a namespace or a lock
   * name that begins with the key. Result: `leases`.
   */
  | { readonly type: 'lease-list'; readonly after: number }
);

/** An entry in the home sublease's list. @internal */
export interface Sublease {
  readonly group: GroupId;
  /** The revision that created the sublease. It distinguishes the sublease from a successor that lacks its keys. */
  readonly grantedAt: Version;
}

/** The sublease in the group that replies. @internal */
export interface LeaseStatus {
  readonly lease: LeaseId;
  readonly ttlMs: number;
  /** A whole number, at least 0. */
  readonly remainingMs: number;
  readonly grantedAt: Version;
  /** The subleases in other groups. Empty except at home. */
  readonly parts: readonly Sublease[];
  readonly keyCount: number;
}

/** @internal */
export type RenewedLease = Pick<LeaseStatus, 'grantedAt' | 'parts'>;

/** @internal */
export type LeaseResult = { readonly version?: undefined } & (
  | ({ readonly type: 'lease' } & LeaseStatus)
  /** One entry per id, in order; undefined if the sublease is gone or belongs to another principal. */
  | { readonly type: 'renewed'; readonly leases: readonly (RenewedLease | undefined)[] }
  | { readonly type: 'revoked'; readonly existed: boolean; readonly parts: readonly Sublease[] }
  /** Ordered by id. `next` is the `after` of the next page; undefined on the last one. */
  | { readonly type: 'leases'; readonly leases: readonly LeaseStatus[]; readonly next: LeaseId | undefined }
);

const LEASE_ID_BYTES = 8;

export const lockAdministration = { displayName: 'listing or breaking locks' };

const onLeases = {
  displayName: 'a lease',
  metricLabel: 'lease',
  // The state machine confines a sender to its own leases, whose keys and claims were authorized when they were
  // attached.
  scope: () => [],
  isGroupAddressed: true,
  payloadBytes: () => 0,
  grows: () => false,
} as const;

export const leaseCommands: CommandDefinitions<LeaseCommand> = {
  'lease-grant': {
    ...onLeases,
    tag: 7,
    write: (writer, { lease, ttlMs, remainingMs }) => void writer.uint(lease).uint(ttlMs).uint(remainingMs),
    read: (reader, key) => ({
      type: 'lease-grant',
      key,
      lease: reader.uint(),
      ttlMs: reader.uint(),
      remainingMs: reader.uint(),
    }),
    problem: (grant, limits) =>
      namespaceProblem(grant, limits) ??
      leaseIdProblem(grant.lease) ??
      leaseTtlProblem(grant.ttlMs) ??
      integerProblem("a lease's remaining time in milliseconds", grant.remainingMs, 0, grant.ttlMs),
    targetProblem: ({ lease }, { layout }) =>
      homeOfLease(lease) < layout.groups.length ? undefined : badLease(lease, 'is not of this cluster'),
    grows: () => true,
  },
  'lease-link': {
    ...onLeases,
    tag: 8,
    write: (writer, { lease, part }) => {
      writer.uint(lease).bool(part !== undefined);
      if (part !== undefined) writeSublease(writer, part);
    },
    read: (reader, key) => ({
      type: 'lease-link',
      key,
      lease: reader.uint(),
      part: reader.bool() ? readSublease(reader) : undefined,
    }),
    problem: (link) =>
      keylessProblem(link) ??
      leaseIdProblem(link.lease) ??
      (link.part && integerProblem("the group of a lease's part", link.part.group, 1, PARTITIONS_MAX)),
    targetProblem: ({ lease, part }, target) => {
      // Without a sublease the command only reads, which any group may serve.
      if (part === undefined) return undefined;
      if (part.group !== target.group && part.group < target.layout.groups.length) return homeProblem(lease, target);
      return badLease(lease, `cannot list a part in group ${part.group}`);
    },
    grows: ({ part }) => part !== undefined,
  },
  'lease-renew': {
    ...onLeases,
    tag: 9,
    hasPriority: true,
    write: (writer, { leases }) => void writer.list(leases, (w, lease) => w.uint(lease)),
    read: (reader, key) => ({ type: 'lease-renew', key, leases: reader.list(LEASES_PER_COMMAND_MAX, (r) => r.uint()) }),
    payloadBytes: ({ leases }) => LEASE_ID_BYTES * leases.length,
    problem: (renew) => {
      let problem =
        keylessProblem(renew) ?? countProblem('leases to renew', renew.leases.length, LEASES_PER_COMMAND_MAX);
      for (const lease of renew.leases) problem ??= leaseIdProblem(lease);
      return problem;
    },
  },
  'lease-revoke': {
    ...onLeases,
    tag: 10,
    isRevocation: true,
    write: (writer, { lease }) => void writer.uint(lease),
    read: (reader, key) => ({ type: 'lease-revoke', key, lease: reader.uint() }),
    problem: (revoke) => keylessProblem(revoke) ?? leaseIdProblem(revoke.lease),
  },
  'lease-break': {
    ...onLeases,
    ...lockAdministration,
    tag: 15,
    scope: 'group',
    isRevocation: true,
    write: (writer, { lease }) => void writer.uint(lease),
    read: (reader, key) => ({ type: 'lease-break', key, lease: reader.uint() }),
    problem: (command) => keylessProblem(command) ?? leaseIdProblem(command.lease),
    needsAdmin: () => true,
    auditText: ({ lease }) => `break of the lock with the lease ${formatLeaseId(lease)}`,
  },
  'lease-list': {
    ...onLeases,
    tag: 11,
    write: (writer, { after }) => void writer.uint(after),
    read: (reader, key) => ({ type: 'lease-list', key, after: reader.uint() }),
    problem: namespaceProblem,
  },
};

export const leaseResults: ResultDefinitions<LeaseResult> = {
  lease: {
    tag: 8,
    write: writeStatus,
    read: (reader) => ({ type: 'lease', ...readStatus(reader) }),
  },
  renewed: {
    tag: 9,
    write: (writer, { leases }) => void writer.list(leases, writeRenewed),
    read: (reader) => ({ type: 'renewed', leases: reader.list(LEASES_PER_COMMAND_MAX, readRenewed) }),
  },
  revoked: {
    tag: 10,
    write: (writer, { existed, parts }) => void writer.bool(existed).list(parts, writeSublease),
    read: (reader) => ({ type: 'revoked', existed: reader.bool(), parts: readSubleases(reader) }),
    outcome: ({ existed }) => (existed ? 'ok' : 'not_found'),
  },
  leases: {
    tag: 11,
    write: (writer, { leases, next }) => writeOptionalUint(writer.list(leases, writeStatus), next),
    read: (reader) => ({
      type: 'leases',
      leases: reader.list(LEASES_PER_COMMAND_MAX, readStatus),
      next: readOptionalUint(reader),
    }),
  },
};

export function leaseTtlProblem(ttlMs: number): Problem | undefined {
  return integerProblem("a lease's TTL in milliseconds", ttlMs, LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX);
}

export function homeProblem(lease: LeaseId, { group }: Target): Problem | undefined {
  const home = homeOfLease(lease);
  return home === group ? undefined : badLease(lease, `has its home in group ${home}, not in group ${group}`);
}

function namespaceProblem({ key }: LeaseCommand, { keyBytesMax }: KeyLimits): Problem | undefined {
  return key.length > keyBytesMax ? tooLarge('key-size', "namespace's prefix", key.length, keyBytesMax) : undefined;
}

function badLease(lease: LeaseId, why: string): Problem {
  return badRequest(`lease ${formatLeaseId(lease)} ${why}`);
}

function writeSublease(writer: Writer, { group, grantedAt }: Sublease): void {
  writer.uint(group).uint(grantedAt);
}

function readSublease(reader: Reader): Sublease {
  return { group: reader.uint(PARTITIONS_MAX), grantedAt: reader.uint() };
}

function readSubleases(reader: Reader): Sublease[] {
  return reader.list(PARTITIONS_MAX, readSublease);
}

function writeStatus(writer: Writer, { lease, ttlMs, remainingMs, grantedAt, parts, keyCount }: LeaseStatus): void {
  writer.uint(lease).uint(ttlMs).uint(remainingMs).uint(grantedAt).list(parts, writeSublease).uint(keyCount);
}

function readStatus(reader: Reader): LeaseStatus {
  return {
    lease: reader.uint(),
    ttlMs: reader.uint(),
    remainingMs: reader.uint(),
    grantedAt: reader.uint(),
    parts: readSubleases(reader),
    keyCount: reader.uint(),
  };
}

function writeRenewed(writer: Writer, renewed: RenewedLease | undefined): void {
  writer.bool(renewed !== undefined);
  if (renewed !== undefined) writer.uint(renewed.grantedAt).list(renewed.parts, writeSublease);
}

function readRenewed(reader: Reader): RenewedLease | undefined {
  return reader.bool() ? { grantedAt: reader.uint(), parts: readSubleases(reader) } : undefined;
}

/**
 * The share of a lease's TTL that its holder relies on. The rest covers clocks whose rates differ by 5 % in either
 * direction.
 * @internal
 */
export const LEASE_HELD_SHARE = 0.9;
