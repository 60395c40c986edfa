/**
 * A watch's cursor as text. Users store it, so the format is permanent: base64url of
 *
 *     u8 format (1), text cluster id, u32 CRC-32 of the watched key or prefix, bool is loading, list of { uint group,
 *     uint revision + 1 (0: unknown), uint skip, bool has load, [uint base, uint until, bool has next, [bytes next]] },
 *     u32 CRC-32 of all that
 *
 * Later formats keep the first byte and the final checksum.
 */
import type { Reader } from '@kvorum/common';
import {
  crc32,
  decodeAll,
  DecodeError,
  defaultLimits,
  KvorumError,
  PARTITIONS_MAX,
  rangeEndBytesMax,
  Writer,
} from '@kvorum/common';
import { NAMED_PREFIX_BYTES } from '@kvorum/common/internal';
import type { Cursor, GroupPosition, KeySelection } from '../../core/index.ts';

const FORMAT = 1;
const CHECKSUM_BYTES = 4;
const CLUSTER_ID_BYTES_MAX = 64;
const CHARACTERS_MAX = 8 * 1024 * 1024;

export function formatCursor({ clusterId, isLoading, groups }: Cursor, keys: KeySelection): string {
  const writer = new Writer().u8(FORMAT).text(clusterId).u32(fingerprintOf(keys)).bool(isLoading);
  writer.list(groups, writePosition);
  return Buffer.from(writer.u32(crc32(writer.written)).finish()).toString('base64url');
}

/**
 * Throws `bad-cursor` unless the text is an intact cursor of these keys. Ignores the white space that a file or a shell
 * adds.
 */
export function parseCursor(text: unknown, keys: KeySelection): Cursor {
  const body = checkedBody(typeof text === 'string' ? text.trim() : text);
  if (body[0] !== FORMAT) throw badCursor(`has format ${body[0]}, which needs a newer client`);
  try {
    return decodeAll(body, (reader) => readCursor(reader, keys), 1);
  } catch (error) {
    throw error instanceof DecodeError ? damaged() : error;
  }
}

/** The bytes before the checksum. */
function checkedBody(text: unknown): Uint8Array {
  if (typeof text !== 'string' || text.length > CHARACTERS_MAX) throw damaged();
  const bytes = Buffer.from(text, 'base64url');
  // The decoder skips invalid characters and surplus bits.
  if (bytes.length <= CHECKSUM_BYTES || bytes.toString('base64url') !== text) throw damaged();
  const body = new Uint8Array(bytes.subarray(0, -CHECKSUM_BYTES));
  if (decodeAll(bytes, (reader) => reader.u32(), body.length) !== crc32(body)) throw damaged();
  return body;
}

function readCursor(reader: Reader, keys: KeySelection): Cursor {
  const clusterId = reader.text(CLUSTER_ID_BYTES_MAX);
  if (reader.u32() !== fingerprintOf(keys)) throw badCursor('belongs to a watch of another key or prefix');
  return { clusterId, isLoading: reader.bool(), groups: reader.list(PARTITIONS_MAX, readPosition) };
}

function writePosition(writer: Writer, { group, revision = -1, skip, load }: GroupPosition): void {
  writer.uint(group).uint(revision + 1);
  writer.uint(skip).bool(load !== undefined);
  if (load === undefined) return;
  writer.uint(load.base).uint(load.until);
  writer.bool(load.next !== undefined);
  if (load.next !== undefined) writer.bytes(load.next);
}

function readPosition(reader: Reader): GroupPosition {
  const group = reader.uint(PARTITIONS_MAX);
  const revision = reader.uint() - 1;
  const position = { group, revision: revision < 0 ? undefined : revision, skip: reader.uint(), load: undefined };
  if (!reader.bool()) return position;
  const [base, until] = [reader.uint(), reader.uint()];
  const next = reader.bool() ? reader.bytes(NAMED_PREFIX_BYTES + rangeEndBytesMax(defaultLimits)) : undefined;
  return { ...position, load: { base, until, next } };
}

function fingerprintOf({ type, bytes }: KeySelection): number {
  return (type === 'key' ? ~crc32(bytes) : crc32(bytes)) >>> 0;
}

function damaged(): KvorumError {
  return badCursor('is damaged, or is not the cursor of a watch');
}

function badCursor(problem: string): KvorumError {
  return new KvorumError('bad-cursor', `the cursor ${problem}; start a new watch without a cursor`);
}
