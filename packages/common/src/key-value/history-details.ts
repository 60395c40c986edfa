/** The fields that a page of the history has from cluster version 4 on, with which a client can revert its changes. */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { GroupId } from '../ids.ts';
import {
  anyBytes,
  readExtendedBool,
  readOptionalUint,
  writeExtendedBool,
  writeOptionalUint,
} from '../encoding/fields.ts';
import type { Version } from '../keys/records.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/** A time or revision above that of every change. @internal */
export const NEVER = Number.MAX_SAFE_INTEGER;

/**
 * How a past value was set to expire: its TTL in milliseconds, `lease`, or undefined if it was permanent. It is
 * `unknown` if the value got its TTL by a touch or before cluster version 4.
 *
 * @internal
 */
export type PastExpiry = number | 'lease' | 'unknown' | undefined;

/** The values other than TTLs, indexed by their wire codes. Higher codes encode TTLs. */
const NOT_TTLS = [undefined, 'lease', 'unknown'] as const;

/** @internal */
export interface ChangeDetails {
  /** Whether the change created the key. If false and the change has no previous value, that value was not retained. */
  readonly wasAbsent: boolean;
  readonly expiry: PastExpiry;
  readonly previousExpiry: PastExpiry;
  /** The written value's deadline, in log time. Most changes before cluster version 8 lack both deadlines. */
  readonly deadlineMs?: number | undefined;
  /** The deadline that the previous value had when it was replaced, and so after any touch. */
  readonly previousDeadlineMs?: number | undefined;
  /** The group that decided the change's transaction; 0 for the group that has the change. */
  readonly home: GroupId;
  /** The revision of that decision in the home group; 0 if the change was recorded before cluster version 4. */
  readonly decidedAt: Version;
  /** Whether a purge has erased the change's values, so a put has an empty value. Listings omit the change. */
  readonly isPurged?: true;
}

/** A prefix for whose keys the history lacks changes. @internal */
export interface HistoryOmission {
  readonly prefix: Uint8Array;
  /** The revision and the time of the last such change. A page gives `NEVER` while the prefix is excluded. */
  through: Version;
  timeMs: number;
}

/** How far back a group's history is complete. @internal */
export interface HistoryReach {
  /** The revision above which the history has every change, apart from `gaps`. */
  readonly floor: Version;
  /**
   * The earliest time whose state can be rebuilt by undoing the later changes. It is `NEVER` while nothing is recorded.
   */
  readonly sinceMs: number;
  /** When the group was created, if its history began then; otherwise 0. */
  readonly bornMs: number;
  /** The time of the group's last entry. */
  readonly nowMs: number;
  /** The omissions that overlap the range of the query. The field's name is a released one. */
  readonly gaps: readonly HistoryOmission[];
}

/** @internal */
export function writePastExpiry(writer: Writer, expiry: PastExpiry): void {
  writer.uint(typeof expiry === 'number' ? expiry + NOT_TTLS.length : NOT_TTLS.indexOf(expiry));
}

/** @internal */
export function readPastExpiry(reader: Reader): PastExpiry {
  const code = reader.uint();
  return code < NOT_TTLS.length ? NOT_TTLS[code] : code - NOT_TTLS.length;
}

export function writeDetails(writer: Writer, details: ChangeDetails): void {
  writeExtendedBool(writer, details.wasAbsent, details.isPurged === true);
  writePastExpiry(writer, details.expiry);
  writePastExpiry(writer, details.previousExpiry);
  writer.uint(details.home).uint(details.decidedAt);
}

export function readDetails(reader: Reader): ChangeDetails {
  const [wasAbsent, isPurged] = readExtendedBool(reader);
  return {
    wasAbsent,
    ...(isPurged && { isPurged }),
    expiry: readPastExpiry(reader),
    previousExpiry: readPastExpiry(reader),
    home: reader.uint(),
    decidedAt: reader.uint(),
  };
}

export function writeDeadlines(writer: Writer, { deadlineMs, previousDeadlineMs }: ChangeDetails): void {
  writeOptionalUint(writer, deadlineMs);
  writeOptionalUint(writer, previousDeadlineMs);
}

export function readDeadlines(reader: Reader): Pick<ChangeDetails, 'deadlineMs' | 'previousDeadlineMs'> {
  return { deadlineMs: readOptionalUint(reader), previousDeadlineMs: readOptionalUint(reader) };
}

/** @internal */
export function writeOmissions(writer: Writer, omissions: readonly HistoryOmission[]): void {
  writer.list(omissions, (w, { prefix, through, timeMs }) => w.bytes(prefix).uint(through).uint(timeMs));
}

/** @internal */
export function readOmissions(reader: Reader): HistoryOmission[] {
  return reader.list(PAGE_KEYS_MAX, (r) => ({
    prefix: new Uint8Array(r.bytes(anyBytes)),
    through: r.uint(),
    timeMs: r.uint(),
  }));
}

export function writeReach(writer: Writer, { floor, sinceMs, bornMs, nowMs, gaps }: HistoryReach): void {
  writeOmissions(writer.uint(floor).uint(sinceMs).uint(bornMs).uint(nowMs), gaps);
}

export function readReach(reader: Reader): HistoryReach {
  return {
    floor: reader.uint(),
    sinceMs: reader.uint(),
    bornMs: reader.uint(),
    nowMs: reader.uint(),
    gaps: readOmissions(reader),
  };
}
