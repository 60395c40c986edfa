/**
 * Splits a stream of bytes into the blocks of a backup and verifies their checksums.
 */
import { crc32, decodeAll, DecodeError, FRAME_BYTES_MAX, KvorumError, Reader } from '@kvorum/common';
import type { Block } from '../core/backup-blocks.ts';
import { HEAD_BYTES, readBlock } from '../core/backup-blocks.ts';
import { timeSlice } from './time-slices.ts';

export { ALL_GROUPS, type BackupEntry, type Block, encodeBlock } from '../core/backup-blocks.ts';

/** Throws a KvorumError for what is no backup, or a damaged one, with the place. */
export async function* readBlocks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Block, void, undefined> {
  let rest: Uint8Array = new Uint8Array();
  let offset = 0;
  const damaged = (why: string): KvorumError =>
    new KvorumError('bad-request', `invalid or corrupt backup: ${why} at byte ${offset}; use another backup`);
  for await (const chunk of chunks) {
    rest = joined(rest, chunk);
    for (;;) {
      if (rest.length < HEAD_BYTES) break;
      const head = new Reader(rest);
      const [length, checksum] = [head.u32(), head.u32()];
      if (offset === 0 && rest[0] === 0x1f && rest[1] === 0x8b)
        throw new KvorumError(
          'bad-request',
          'the input is a gzip file, not a backup; decompress it first, for example with "gunzip < FILE"',
        );
      if (length > FRAME_BYTES_MAX) throw damaged('oversized block');
      if (rest.length < HEAD_BYTES + length) break;
      const body = rest.subarray(HEAD_BYTES, HEAD_BYTES + length);
      if (crc32(body) !== checksum) throw damaged('checksum mismatch');
      await timeSlice();
      try {
        yield decodeAll(body, readBlock);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
        throw damaged(error.message);
      }
      rest = rest.subarray(HEAD_BYTES + length);
      offset += HEAD_BYTES + length;
    }
  }
  if (rest.length > 0) throw damaged('truncated block');
}

function joined(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (a.length === 0) return b;
  const both = new Uint8Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}
