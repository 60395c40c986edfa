/**
 * The indexes that are registered in a group, all in memory and each stored as one record.
 *
 * State: the registrations by marker and by bucket, and the ended ones whose records await their removal. Invariant: a
 * marker has at most one registration that has not ended.
 *
 * Stored form (side record 21, from cluster version 8): the name is the id. The body has the id, the marker (`bytes`),
 * `principal`, `since`, `registeredAt`, `newestMark` and the numbers of marks and orphans, and then `isVerified`,
 * `hasMarker` and `isEnded` (`bool` each).
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, copyBytes, DecodeError, equalBytes, FRAME_BYTES_MAX } from '@kvorum/common';
import { bucketPrefixOf, isEntryOf, isRecordOf } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { encodeRecord, numberToName, SIDE_RECORD, sideKinds, SideRecords, storedRecords } from '../side-records.ts';
import type { Table } from '../state-machine.ts';

/** What never changes about a registration. */
export interface RegisteredIndex {
  /** The revision of the command that has created the registration. It names the index's other records. */
  readonly id: Version;
  readonly marker: Uint8Array;
  /** The stored prefix of the bucket. */
  readonly prefix: Uint8Array;
}

export interface Registration extends RegisteredIndex {
  /** The token that has created the registration; 0 for an anonymous client. */
  readonly principal: number;
  readonly since: Version;
  /** The revision of the latest `index-register`. */
  readonly registeredAt: Version;
  readonly newestMark: number;
  readonly marks: number;
  readonly orphans: number;
  readonly isVerified: boolean;
  /** Whether this group holds the marker. */
  readonly hasMarker: boolean;
  readonly isEnded: boolean;
}

export interface NewRegistration extends Pick<Registration, 'marker' | 'principal' | 'hasMarker'> {
  readonly revision: Version;
  /** The number of partitions, which share the memory for registrations. */
  readonly partitions: number;
}

/** What a key is to one index. */
export interface Role {
  readonly type: 'record' | 'entry' | 'marker';
  readonly index: RegisteredIndex;
}

/** Bounds the marks that one put leaves, in its bucket and in those around it. */
const INDEXES_PER_RECORD_MAX = 128;
/** The approximate memory of a registration, besides the copies of its marker. */
const REGISTRATION_BYTES = 1024;
/**
 * The memory for the registrations of all partitions, which one node may host together, and the bounds on the share of
 * each. They are not settings, because replicas must agree on them.
 */
const BUDGET_BYTES = 64 * 1024 * 1024;
const SHARE_BYTES_MIN = 512 * 1024;
const SHARE_BYTES_MAX = 16 * 1024 * 1024;
/** A token holds at most this multiple of the memory that it leaves free for the others. */
const HELD_PER_FREE_MAX = 3;

/** A bucket's name ends before a slash in its records' keys, and before a number sign in its indexes' keys. */
const SLASH = 0x2f;
const NUMBER_SIGN = 0x23;

const registrationRecords: RecordKind<Registration> = {
  prefix: [SIDE_RECORD, sideKinds.indexRegistration],
  what: (group) => `the registration of an index in group ${group}`,
  write: (writer, { id, marker, principal, since, registeredAt, newestMark, marks, orphans, ...flags }) => {
    writer.uint(id).bytes(marker).uint(principal).uint(since).uint(registeredAt);
    writer.uint(newestMark).uint(marks).uint(orphans);
    writer.bool(flags.isVerified).bool(flags.hasMarker).bool(flags.isEnded);
  },
  read: (reader) => ({
    ...indexOf(reader.uint(), reader.bytes(FRAME_BYTES_MAX)),
    principal: reader.uint(),
    since: reader.uint(),
    registeredAt: reader.uint(),
    newestMark: reader.uint(),
    marks: reader.uint(),
    orphans: reader.uint(),
    isVerified: reader.bool(),
    hasMarker: reader.bool(),
    isEnded: reader.bool(),
  }),
};

export class RegistrationTable implements Table {
  readonly #records: SideRecords<Registration>;
  readonly #byId = new Map<Version, Registration>();
  readonly #idByMarker = new Map<string, Version>();
  /** The indexes of each bucket in the order of their ids, by the hash of the bucket's name. */
  readonly #byBucketHash = new Map<number, readonly RegisteredIndex[]>();
  readonly #ended = new Set<Version>();
  readonly #bytesByPrincipal = new Map<number, number>();
  #bytes = 0;

  constructor(place: GroupStorage) {
    this.#records = new SideRecords(place, registrationRecords);
    for (const [, registration] of storedRecords(place, registrationRecords)) this.#index(registration);
  }

  /** The number of registrations that have not ended. */
  get size(): number {
    return this.#idByMarker.size;
  }

  /** The registrations that have not ended, in the order of their ids. */
  get all(): Registration[] {
    return Array.from(this.#idByMarker.values(), (id) => this.current({ id }));
  }

  /** The ended registration with the lowest id. */
  get firstEnded(): Registration | undefined {
    return this.#ended.size === 0 ? undefined : this.current({ id: Math.min(...this.#ended) });
  }

  /** The approximate memory of all registrations. */
  get bytes(): number {
    return this.#bytes;
  }

  get hasEnded(): boolean {
    return this.#ended.size > 0;
  }

  get unflushedBytes(): number {
    return this.#records.unflushedBytes;
  }

  /** The approximate memory of the registrations that the token has created. */
  bytesHeldBy(principal: number): number {
    return this.#bytesByPrincipal.get(principal) ?? 0;
  }

  get(marker: Uint8Array): Registration | undefined {
    const id = this.#idByMarker.get(bytesToMapKey(marker));
    return id === undefined ? undefined : this.current({ id });
  }

  current({ id }: Pick<RegisteredIndex, 'id'>): Registration {
    return this.#byId.get(id) as Registration;
  }

  /** False only if the key between these offsets has no role. Every put asks this, so it allocates nothing. */
  mayConcern(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.#byBucketHash.size === 0) return false;
    let hash = 0;
    for (let at = start; at < end; at += 1) {
      const byte = bytes[at] as number;
      if ((byte === SLASH || byte === NUMBER_SIGN) && this.#byBucketHash.has(hash)) return true;
      hash = hashWith(hash, byte);
    }
    return false;
  }

  /** Buckets nest, so a key can be a record of several. */
  rolesOf(key: Uint8Array): Role[] {
    const roles: Role[] = [];
    let hash = 0;
    for (let at = 0; at < key.length; at += 1) {
      const byte = key[at] as number;
      const indexes = byte === SLASH || byte === NUMBER_SIGN ? this.#byBucketHash.get(hash) : undefined;
      for (const index of indexes ?? []) {
        const type = index.prefix.length === at + 1 ? roleIn(index, key) : undefined;
        if (type !== undefined) roles.push({ type, index });
      }
      hash = hashWith(hash, byte);
    }
    return roles;
  }

  /** Returns undefined if the group, the token or the bucket has no room for the registration. */
  add({ marker, principal, hasMarker, revision, partitions }: NewRegistration): Registration | undefined {
    const index = indexOf(revision, marker);
    if (!this.#hasMemoryFor(bytesOf(index), principal, partitions) || this.#isBucketFull(index)) return undefined;
    const registration = {
      ...index,
      principal,
      since: revision,
      registeredAt: revision,
      newestMark: 0,
      marks: 0,
      orphans: 0,
      isVerified: false,
      hasMarker,
      isEnded: false,
    };
    this.#records.create(numberToName(revision), registration);
    this.#index(registration);
    return registration;
  }

  update(index: RegisteredIndex, changes: Partial<Omit<Registration, keyof RegisteredIndex>>): Registration {
    const registration = { ...this.current(index), ...changes };
    this.#byId.set(index.id, registration);
    this.#records.set(numberToName(index.id), registration);
    return registration;
  }

  end(index: RegisteredIndex): void {
    this.update(index, { isEnded: true });
    this.#ended.add(index.id);
    this.#idByMarker.delete(bytesToMapKey(index.marker));
    const hash = bucketHashOf(index);
    const siblings = this.#byBucketHash.get(hash)?.filter(({ id }) => id !== index.id) ?? [];
    if (siblings.length === 0) this.#byBucketHash.delete(hash);
    else this.#byBucketHash.set(hash, siblings);
  }

  /** Removes a registration that has ended. */
  remove(index: Registration): void {
    this.#records.remove(numberToName(index.id));
    this.#byId.delete(index.id);
    this.#ended.delete(index.id);
    this.#charge(index.principal, -bytesOf(index));
  }

  /** The stored form of all registrations, also of the ended ones, after these changes to each. */
  recordsWith(changesOf: (registration: Registration) => Partial<Registration>): StateRecord[] {
    return [...this.#byId.values()]
      .sort((a, b) => a.id - b.id)
      .map((each) => encodeRecord(registrationRecords, numberToName(each.id), { ...each, ...changesOf(each) }));
  }

  startFlush(): Flush {
    return this.#records.startFlush();
  }

  #hasMemoryFor(bytes: number, principal: number, partitions: number): boolean {
    const shareBytes = Math.min(Math.max(BUDGET_BYTES / partitions, SHARE_BYTES_MIN), SHARE_BYTES_MAX);
    const freeBytes = shareBytes - this.#bytes - bytes;
    return principal === 0 ? freeBytes >= 0 : this.bytesHeldBy(principal) + bytes <= HELD_PER_FREE_MAX * freeBytes;
  }

  /** Whether a record of the bucket, or of one that is nested in it, already has the most indexes. */
  #isBucketFull({ prefix }: RegisteredIndex): boolean {
    const isFull = (bucket: Uint8Array): boolean => this.#countIndexesOver(bucket) >= INDEXES_PER_RECORD_MAX;
    for (const other of this.#byId.values())
      if (other.prefix.length > prefix.length && isRecordOf(prefix, other.prefix) && isFull(other.prefix)) return true;
    return isFull(prefix);
  }

  /** An upper bound on the number of indexes of the bucket with this prefix, and of the buckets around it. */
  #countIndexesOver(prefix: Uint8Array): number {
    let count = 0;
    let hash = 0;
    for (const byte of prefix) {
      if (byte === SLASH) count += this.#byBucketHash.get(hash)?.length ?? 0;
      hash = hashWith(hash, byte);
    }
    return count;
  }

  #charge(principal: number, bytes: number): void {
    const heldBytes = this.bytesHeldBy(principal) + bytes;
    if (heldBytes === 0) this.#bytesByPrincipal.delete(principal);
    else this.#bytesByPrincipal.set(principal, heldBytes);
    this.#bytes += bytes;
  }

  #index(registration: Registration): void {
    const { id, marker, prefix, principal, isEnded } = registration;
    this.#byId.set(id, registration);
    this.#charge(principal, bytesOf(registration));
    if (isEnded) return void this.#ended.add(id);
    this.#idByMarker.set(bytesToMapKey(marker), id);
    const hash = bucketHashOf(registration);
    this.#byBucketHash.set(hash, [...(this.#byBucketHash.get(hash) ?? []), { id, marker, prefix }]);
  }
}

function indexOf(id: Version, marker: Uint8Array): RegisteredIndex {
  const prefix = bucketPrefixOf(marker);
  if (prefix === undefined) throw new DecodeError('the key is not the marker of an index');
  return { id, marker: copyBytes(marker), prefix };
}

function roleIn({ marker, prefix }: RegisteredIndex, key: Uint8Array): Role['type'] | undefined {
  if (isRecordOf(prefix, key)) return 'record';
  if (isEntryOf(marker, key)) return 'entry';
  return equalBytes(marker, key) ? 'marker' : undefined;
}

function bytesOf({ marker }: RegisteredIndex): number {
  return REGISTRATION_BYTES + 2 * marker.length;
}

function bucketHashOf({ prefix }: RegisteredIndex): number {
  return prefix.subarray(0, -1).reduce(hashWith, 0);
}

/** A step of FNV-1a, cut to the 30 bits that V8 stores without allocating. */
function hashWith(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, 0x01000193) & 0x3fffffff;
}
