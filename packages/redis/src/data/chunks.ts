/**
 * The stored form of a text that is too long for one value: chunks among the attachments of its key, and a reference
 * that lists their names. Stateless.
 *
 * Invariant: a committed chunk never changes, and its name is never used again. So a chunk that exists belongs to the
 * reference that was read, and it needs no check.
 *
 * A string whose stored form would exceed 1 MiB lies in chunks. So does the value of an entry
 * whose page would exceed 1 MiB. The link (pages.ts) then has `redis-3:` in place of `redis-2:`, and keeps that as long
 * as its id.
 * - A chunk, under the head's key, `~` and a name: 256 KiB of the text, or the rest. A name has 12 random characters
 *   and two digits in base 36. A chunk with a TTL is staged, and no reference names it.
 * - A reference: the text's length in decimal digits, and the names of its chunks in order, separated by commas.
 * - A long string: a link of the type `string`, an owner record, and a head with three items: the linking key, `0` and
 *   the reference.
 * - A long entry: a leaf page with three items: the entry's key, an empty item and the reference. BYTES in its parent
 *   counts the whole text.
 */
import { ATTACHMENT_ID_BYTES, hiddenKinds } from '@kvorum/common/internal';

/** The size of every chunk of a text except the last. */
export const CHUNK_BYTES = 256 * 1024;
/** The length of the random start of a chunk's name. */
export const CHUNK_NONCE_BYTES = 12;

const ID_END = hiddenKinds.attachment.length + ATTACHMENT_ID_BYTES;
/** Follows the id in the key of a chunk. It sorts behind the digits of every page. */
const CHUNK_MARK = '~';

export interface Reference {
  readonly length: number;
  readonly names: readonly string[];
}

/** The names of one nonce sort by their ordinals. */
export function chunkNameOf(nonce: string, ordinal: number): string {
  return nonce + ordinal.toString(36).padStart(2, '0');
}

export function chunkKeyOf(id: string, name: string): string {
  return hiddenKinds.attachment + id + CHUNK_MARK + name;
}

/** Returns the attachment id in the key of a chunk; undefined for any other key. */
export function idOfChunk(key: string): string | undefined {
  const isChunk = key[ID_END] === CHUNK_MARK && key.startsWith(hiddenKinds.attachment);
  return isChunk ? key.slice(hiddenKinds.attachment.length, ID_END) : undefined;
}

export function chunksOf(text: string): string[] {
  const chunks: string[] = [];
  for (let at = 0; at < text.length; at += CHUNK_BYTES) chunks.push(text.slice(at, at + CHUNK_BYTES));
  return chunks;
}

export function encodeReference({ length, names }: Reference): string {
  return [length, ...names].join();
}

/** Returns undefined if the text is no reference. */
export function decodeReference(text: string): Reference | undefined {
  const [digits = '', ...names] = text.split(',');
  const length = /^\d{1,8}$/.test(digits) ? Number(digits) : NaN;
  return names.length === Math.ceil(length / CHUNK_BYTES) ? { length, names } : undefined;
}
