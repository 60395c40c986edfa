/**
 * The commands on leases. A lease has a part in its home group and in each group where it has keys; the home part lists the others.
 * A part belongs to the principal that created it. Every command has the empty key, and the sender chooses the group.
 */
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, LEASES_PER_COMMAND_MAX, PARTITIONS_MAX } from '../limits.ts';
import type { CommandDefinitions, Problem } from './definitions.ts';
import { countProblem, integerProblem, keylessProblem } from './definitions.ts';
import type { LeaseId } from './lease-id.ts';
import { leaseIdProblem } from './lease-id.ts';
import type { LeasePart } from './lease-results.ts';
import { readLeasePart, writeLeasePart } from './lease-results.ts';

/** @internal */
export type LeaseCommand = { readonly key: Uint8Array } & (
  | /** Creates the part with `remainingMs` to live, or raises the deadline of an existing part. Result: `lease`. */
    { readonly type: 'lease-grant'; readonly lease: LeaseId; readonly ttlMs: number; readonly remainingMs: number }
    /** Lists a part at home, or only reads any part. Another `grantedAt` for a listed group ends the lease. Result: `lease`. */
  | { readonly type: 'lease-link'; readonly lease: LeaseId; readonly part: LeasePart | undefined }
  /** Gives each part its full TTL again. Result: `renewed`. */
  | { readonly type: 'lease-renew'; readonly leases: readonly LeaseId[] }
  /** Deletes the part with its keys and its claim, at one revision. Result: `revoked`. */
  | { readonly type: 'lease-revoke'; readonly lease: LeaseId }
  /** Like `lease-revoke`, for a part of any principal. Needs the role admin. */
  | { readonly type: 'lease-break'; readonly lease: LeaseId }
  /** Reads the principal's leases that have their home in the group and an id above `after`. Result: `leases`. */
  | { readonly type: 'lease-list'; readonly after: number }
);

const LEASE_ID_BYTES = 8;

export const leaseCommands: CommandDefinitions<LeaseCommand> = {
  'lease-grant': {
    tag: 7,
    isGroupAddressed: true,
    write: (writer, { lease, ttlMs, remainingMs }) => void writer.uint(lease).uint(ttlMs).uint(remainingMs),
    read: (reader, key) => ({
      type: 'lease-grant',
      key,
      lease: reader.uint(),
      ttlMs: reader.uint(),
      remainingMs: reader.uint(),
    }),
    payloadBytes: () => 0,
    problem: (grant) =>
      keylessProblem(grant) ??
      leaseIdProblem(grant.lease) ??
      leaseTtlProblem(grant.ttlMs) ??
      integerProblem("a lease's remaining time in milliseconds", grant.remainingMs, 0, grant.ttlMs),
  },
  'lease-link': {
    tag: 8,
    isGroupAddressed: true,
    write: (writer, { lease, part }) => {
      writer.uint(lease).bool(part !== undefined);
      if (part !== undefined) writeLeasePart(writer, part);
    },
    read: (reader, key) => ({
      type: 'lease-link',
      key,
      lease: reader.uint(),
      part: reader.bool() ? readLeasePart(reader) : undefined,
    }),
    payloadBytes: () => 0,
    problem: (link) =>
      keylessProblem(link) ??
      leaseIdProblem(link.lease) ??
      (link.part && integerProblem("the group of a lease's part", link.part.group, 1, PARTITIONS_MAX)),
  },
  'lease-renew': {
    tag: 9,
    isGroupAddressed: true,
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
    tag: 10,
    isGroupAddressed: true,
    write: (writer, { lease }) => void writer.uint(lease),
    read: (reader, key) => ({ type: 'lease-revoke', key, lease: reader.uint() }),
    payloadBytes: () => 0,
    problem: (revoke) => keylessProblem(revoke) ?? leaseIdProblem(revoke.lease),
  },
  'lease-break': {
    tag: 15,
    isGroupAddressed: true,
    write: (writer, { lease }) => void writer.uint(lease),
    read: (reader, key) => ({ type: 'lease-break', key, lease: reader.uint() }),
    payloadBytes: () => 0,
    problem: (command) => keylessProblem(command) ?? leaseIdProblem(command.lease),
  },
  'lease-list': {
    tag: 11,
    isGroupAddressed: true,
    write: (writer, { after }) => void writer.uint(after),
    read: (reader, key) => ({ type: 'lease-list', key, after: reader.uint() }),
    payloadBytes: () => 0,
    problem: keylessProblem,
  },
};

export function leaseTtlProblem(ttlMs: number): Problem | undefined {
  return integerProblem("a lease's TTL in milliseconds", ttlMs, LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX);
}
