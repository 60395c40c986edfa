/** The ids of stream entries: 64 bits of milliseconds and 64 of a sequence number, as one number. Stateless. */
import { STREAM_ID_BYTES } from '../data/stream.ts';
import { fail } from '../resp/reply.ts';

export const SEQUENCE_MAX = 2n ** 64n - 1n;
export const ID_MAX = 2n ** 128n - 1n;

const scratch = Buffer.alloc(STREAM_ID_BYTES);

/** Parses an entry's id. `sequence` completes an id that has only its milliseconds. */
export function parseId(text: string, sequence = 0n): bigint {
  return readId(text, sequence) ?? fail('ERR Invalid stream ID specified as stream command argument');
}

/** Like `parseId`, but returns undefined if the text is no id. */
export function readId(text: string, sequence = 0n): bigint | undefined {
  const [, ms, given] = /^\+?(\d{1,60})(?:-\+?(\d{1,60}))?$/.exec(text) ?? [];
  const parts = ms === undefined ? [] : [BigInt(ms), given === undefined ? sequence : BigInt(given)];
  const [high, low] = parts.filter((part) => part <= SEQUENCE_MAX);
  return high === undefined || low === undefined ? undefined : (high << 64n) | low;
}

/** Parses one end of a range into an inclusive id. */
export function parseBound(text: string, isEnd: boolean): bigint {
  if (text === '-' || text === '+') return text === '-' ? 0n : ID_MAX;
  const isExclusive = text.length > 1 && text.startsWith('(');
  const id = parseId(text.slice(Number(isExclusive)), isEnd ? SEQUENCE_MAX : 0n);
  if (!isExclusive) return id;
  if (id === (isEnd ? 0n : ID_MAX)) fail(`ERR invalid ${isEnd ? 'end' : 'start'} ID for the interval`);
  return isEnd ? id - 1n : id + 1n;
}

export function formatStoredId(encoded: string): string {
  return formatId(decodeId(encoded));
}

export function formatId(id: bigint): string {
  return `${id >> 64n}-${id & SEQUENCE_MAX}`;
}

export function encodeId(id: bigint): string {
  scratch.writeBigUInt64BE(id >> 64n, 0);
  scratch.writeBigUInt64BE(id & SEQUENCE_MAX, 8);
  return scratch.toString('latin1');
}

export function decodeId(encoded: string): bigint {
  scratch.write(encoded, 'latin1');
  return (scratch.readBigUInt64BE(0) << 64n) | scratch.readBigUInt64BE(8);
}
