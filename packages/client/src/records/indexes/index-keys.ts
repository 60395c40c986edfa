/**
 * The keys in which a bucket's indexes are stored. Stateless.
 *
 * Invariant: the keys depend only on the bucket's stored prefix, so all ways to open the bucket share its indexes.
 * They replace that prefix from its last slash on, so a token or quota for a shorter prefix covers them too.
 *
 * Each key begins with the stored prefix without its last slash, and `#index#`. The rest is:
 * - For a marker: `u` for a unique index or `n` for another, `*` if it is declared with `keys`, and the index's name as
 *   text (index-encoding.ts). The value is `building` or `built`. Declarations of different kinds are therefore
 *   different indexes, even under one name.
 * - For the marker of a further copy, which has the values of another function: the same, with `+` and 8 digits before
 *   the comma that ends the name.
 * - For the copy list (copy-list.ts): the same as the first marker, with `#copies` before that comma. The `#` keeps all
 *   releases from taking it for a marker.
 * - For an entry: the same as a marker, and the record's position. The value is the record's key.
 * - For a stamp: `x`, the SHA-256 of the record's stored key, `.` and a number. The value is empty. `touch` and
 *   `persist` write the stamp, which lives ten minutes. Its number is the lowest that routes it to the record's
 *   partition under the cluster's first count. Keys with `y` are never written.
 *
 * A position is the encoded value, followed by the record's key as text unless the value must be unique. One above
 * 512 characters is stored as its first 512 and the SHA-256 of the whole. Digests are lowercase hexadecimal.
 */
import { createHash } from 'node:crypto';
import type { Layout, Random } from '@kvorum/common';
import { defaultLimits, encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import { layoutAfter } from '@kvorum/common/internal';
import { encodeText, SHORTENED_LENGTH_MAX } from './index-encoding.ts';

const UNIQUE = 'u';
const NOT_UNIQUE = 'n';
const MULTI_VALUED = '*';
const STAMP = 'x';
const NEVER_WRITTEN = 'y';
const FURTHER_COPY = '+';
const COPY_ID_DIGITS = 8;
const COPY_ID = /^(?:[\da-f]{8})?$/;
const MARKER_BYTES_MAX = defaultLimits.keyBytesMax - SHORTENED_LENGTH_MAX;

/** The tries per group to find a key beside another. They all fail only if a tag in the bucket's name routes both. */
const TRIES_PER_GROUP = 32;

interface IndexKind {
  readonly isUnique: boolean;
  readonly isMultiValued: boolean;
}

export class IndexKeys {
  readonly #root: string;

  constructor(prefix: string) {
    this.#root = `${prefix.slice(0, -'/'.length)}#index#`;
  }

  /** The key of an index's marker, which is also the prefix of its entries. */
  marker(name: string, kind: IndexKind): string {
    const marker = this.#markerOf(name, kind);
    const bytes = Buffer.byteLength(marker);
    if (bytes <= MARKER_BYTES_MAX) return marker;
    const cause = `the names of the namespace, the bucket and an index take ${bytes} bytes in the index's keys`;
    throw new KvorumError('too-large', `${cause}; shorten them to ${MARKER_BYTES_MAX}`, { reason: 'key-size' });
  }

  /** The markers that an index with this name may have, one for each kind. */
  markersNamed(name: string): string[] {
    return [true, false].flatMap((isUnique) =>
      [false, true].map((isMultiValued) => this.#markerOf(name, { isUnique, isMultiValued })),
    );
  }

  /**
   * The key that `touch` and `persist` write, because they do not change the version of the record. No split changes
   * it, so a commit that was planned before one still conflicts with them.
   */
  stamp(layout: Layout, recordKey: string): string {
    const digest = createHash('sha256').update(recordKey).digest('hex');
    return keyBeside(layoutAfter(layout, 0), encodeUtf8(recordKey), `${this.#root}${STAMP}${digest}.`);
  }

  /** A key in the group of `neighbour` that is always absent. */
  neverWritten(layout: Layout, neighbour: Uint8Array): string {
    return keyBeside(layout, neighbour, this.#root + NEVER_WRITTEN);
  }

  #markerOf(name: string, { isUnique, isMultiValued }: IndexKind): string {
    return this.#root + (isUnique ? UNIQUE : NOT_UNIQUE) + (isMultiValued ? MULTI_VALUED : '') + encodeText(name);
  }
}

export function copyListKey(firstMarker: string): string {
  return `${firstMarker.slice(0, -1)}#copies,`;
}

/** The common start of the markers and entries of all copies but the first. */
export function furtherCopiesPrefix(firstMarker: string): string {
  return firstMarker.slice(0, -1) + FURTHER_COPY;
}

export function copyMarker(firstMarker: string, id: string): string {
  return id === '' ? firstMarker : `${furtherCopiesPrefix(firstMarker)}${id},`;
}

/** The id of the copy that has this marker or entry. */
export function copyIdIn(firstMarker: string, key: string): string | undefined {
  const id = key.startsWith(firstMarker) ? '' : key.slice(firstMarker.length, firstMarker.length + COPY_ID_DIGITS);
  return isCopyId(id) && key.startsWith(copyMarker(firstMarker, id)) ? id : undefined;
}

export function drawCopyId(random: Random): string {
  return random.nextUint32().toString(16).padStart(COPY_ID_DIGITS, '0');
}

export function isCopyId(id: unknown): id is string {
  return typeof id === 'string' && COPY_ID.test(id);
}

/** Appends the first number that routes the key to the group of `neighbour`, so that it adds no group to a commit. */
function keyBeside(layout: Layout, neighbour: Uint8Array, start: string): string {
  const group = groupOfKey(layout, neighbour);
  for (let number = 0; number < TRIES_PER_GROUP * layout.groups.length; number += 1)
    if (groupOfKey(layout, encodeUtf8(start + number)) === group) return start + number;
  return start;
}
