/**
 * Splits a stream of bytes into the blocks of a backup and verifies their checksums.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import type { KvorumError } from '@kvorum/common';
import { crc32, decodeAll, DecodeError, FRAME_BYTES_MAX, Reader } from '@kvorum/common';
import type { Block } from '../core/backup-blocks.ts';
import { HEAD_BYTES, readBlock } from '../core/backup-blocks.ts';
import type { SavedSettings } from '../core/backup-settings.ts';
import { readSettings, SETTINGS } from '../core/backup-settings.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { fileKindOf } from './file-kinds.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';

export { ALL_ATTACHMENTS_SAVED, ALL_GROUPS, type BackupEntry, type Block, encodeBlock } from '../core/backup-blocks.ts';

/** The page of the section with the settings, whose entries are no keys. */
interface SettingsBlock {
  readonly type: 'settings';
  readonly settings: SavedSettings;
}

const TEXT_SAMPLE_BYTES = 256;
const WHITESPACE = [0x09, 0x0a, 0x0d];

/**
 * Yields the blocks of a backup. Throws a KvorumError, which names the offset, if the input is not a backup or is
 * corrupt.
 */
export async function* readBlocks(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Block | SettingsBlock, void, undefined> {
  let rest: Uint8Array = new Uint8Array();
  let offset = 0;
  let hasSettingsBegun = false;
  const damaged = (why: string): KvorumError => {
    const problem =
      (offset === 0 ? otherFileProblem(rest) : undefined) ?? `${why} at byte ${offset}; use another backup`;
    return badRequest(`invalid or corrupt backup: ${problem}`);
  };
  for await (const chunk of chunks) {
    rest = joined(rest, chunk);
    for (;;) {
      if (rest.length < HEAD_BYTES) break;
      const head = new Reader(rest);
      const [length, checksum] = [head.u32(), head.u32()];
      if (length > FRAME_BYTES_MAX) throw damaged('oversized block');
      if (rest.length < HEAD_BYTES + length) break;
      const body = rest.subarray(HEAD_BYTES, HEAD_BYTES + length);
      if (crc32(body) !== checksum) throw damaged('checksum mismatch');
      await timeSlice();
      try {
        const block = decodeAll(body, readBlock);
        if (hasSettingsBegun && block.type === 'entries')
          yield { type: 'settings', settings: readSettings(block.entries) };
        else yield block;
        hasSettingsBegun = block.type === 'group' && block.group === SETTINGS;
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

function otherFileProblem(start: Uint8Array): string | undefined {
  const kind = fileKindOf(start);
  if (kind !== undefined) return `the input is ${kind.name}, not a backup; ${kind.remedy}`;
  if (!isText(start.subarray(0, TEXT_SAMPLE_BYTES))) return undefined;
  return 'the input is text, not a backup; "kvorum client import FILE" loads an export, JSON or CSV, and its --dry-run checks one';
}

/**
 * Tells a text file from a backup, whose first length field has control characters. UTF-16 text has them too, but
 * begins with a byte order mark.
 */
function isText(sample: Uint8Array): boolean {
  if (sample.length < 2) return false;
  return getBOMEncoding(sample) !== null || sample.every((byte) => byte >= 0x20 || WHITESPACE.includes(byte));
}

function joined(a: Uint8Array, b: Uint8Array): Uint8Array {
  if (a.length === 0) return b;
  const both = new Uint8Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}
