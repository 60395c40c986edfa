/** The results of the commands on leases, and their encoding. */
import type { Reader, Writer } from '../codec.ts';
import type { GroupId } from '../ids.ts';
import { LEASES_PER_COMMAND_MAX, PARTITIONS_MAX } from '../limits.ts';
import { readOptionalUint, writeOptionalUint } from './fields.ts';
import type { LeaseId } from './lease-id.ts';
import type { Version } from './records.ts';

/** An entry in the home part's list. @internal */
export interface LeasePart {
  readonly group: GroupId;
  /** The revision that created the part. It distinguishes the part from a successor that lacks its keys. */
  readonly grantedAt: Version;
}

/** The part of a lease in the group that replies. @internal */
export interface LeaseStatus {
  readonly lease: LeaseId;
  readonly ttlMs: number;
  /** A whole number, at least 0. */
  readonly remainingMs: number;
  readonly grantedAt: Version;
  /** The parts in other groups. Empty except at home. */
  readonly parts: readonly LeasePart[];
  readonly keyCount: number;
}

/** @internal */
export type RenewedLease = Pick<LeaseStatus, 'grantedAt' | 'parts'>;

/** @internal */
export type LeaseResult = { readonly version?: undefined } & (
  | ({ readonly type: 'lease' } & LeaseStatus)
  /** One entry per id, in order; undefined if the part is gone or belongs to another principal. */
  | { readonly type: 'renewed'; readonly leases: readonly (RenewedLease | undefined)[] }
  | { readonly type: 'revoked'; readonly existed: boolean; readonly parts: readonly LeasePart[] }
  /** Ordered by id. `next` is the `after` of the next page; undefined on the last one. */
  | { readonly type: 'leases'; readonly leases: readonly LeaseStatus[]; readonly next: LeaseId | undefined }
);

export function writeLeaseResult(writer: Writer, result: LeaseResult): void {
  switch (result.type) {
    case 'lease':
      return writeStatus(writer, result);
    case 'renewed':
      return void writer.list(result.leases, writeRenewed);
    case 'revoked':
      return void writer.bool(result.existed).list(result.parts, writeLeasePart);
    case 'leases':
      return writeOptionalUint(writer.list(result.leases, writeStatus), result.next);
  }
}

export function readLeaseResult(reader: Reader, type: LeaseResult['type']): LeaseResult {
  switch (type) {
    case 'lease':
      return { type, ...readStatus(reader) };
    case 'renewed':
      return { type, leases: reader.list(LEASES_PER_COMMAND_MAX, readRenewed) };
    case 'revoked':
      return { type, existed: reader.bool(), parts: readParts(reader) };
    case 'leases':
      return { type, leases: reader.list(LEASES_PER_COMMAND_MAX, readStatus), next: readOptionalUint(reader) };
  }
}

export function writeLeasePart(writer: Writer, { group, grantedAt }: LeasePart): void {
  writer.uint(group).uint(grantedAt);
}

export function readLeasePart(reader: Reader): LeasePart {
  return { group: reader.uint(PARTITIONS_MAX), grantedAt: reader.uint() };
}

function readParts(reader: Reader): LeasePart[] {
  return reader.list(PARTITIONS_MAX, readLeasePart);
}

function writeStatus(writer: Writer, { lease, ttlMs, remainingMs, grantedAt, parts, keyCount }: LeaseStatus): void {
  writer.uint(lease).uint(ttlMs).uint(remainingMs).uint(grantedAt).list(parts, writeLeasePart).uint(keyCount);
}

function readStatus(reader: Reader): LeaseStatus {
  return {
    lease: reader.uint(),
    ttlMs: reader.uint(),
    remainingMs: reader.uint(),
    grantedAt: reader.uint(),
    parts: readParts(reader),
    keyCount: reader.uint(),
  };
}

function writeRenewed(writer: Writer, renewed: RenewedLease | undefined): void {
  writer.bool(renewed !== undefined);
  if (renewed !== undefined) writer.uint(renewed.grantedAt).list(renewed.parts, writeLeasePart);
}

function readRenewed(reader: Reader): RenewedLease | undefined {
  return reader.bool() ? { grantedAt: reader.uint(), parts: readParts(reader) } : undefined;
}
