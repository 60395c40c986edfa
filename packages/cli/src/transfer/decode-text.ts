/**
 * Decodes a file to import, and names the cause if it is no text. Line endings stay, because a CSV value may contain
 * them.
 */
import { constants, gunzipSync } from 'node:zlib';
import { fileKindOf } from '@kvorum/client/internal';
import type { Encoding } from '@kvorum/common/internal';
import { encodingOf, malformedAt, SavedTextDecoder, UnsupportedEncoding } from '@kvorum/common/internal';
import { BadInput } from './entry.ts';

const SAMPLE_BYTES = 1024;

const BACKUP_SIGNATURE = /^.{10}kvorum backup/s;

/** Drops a byte order mark. Throws a BadInput. */
export async function* decodeText(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  const decoder = new SavedTextDecoder((start) => detectEncoding(Buffer.from(start)), SAMPLE_BYTES);
  let line = 1;
  let afterCr = false;
  const take = (chunk: Uint8Array, isLast: boolean): string => {
    const text = decoder.decode(chunk, isLast);
    const malformed = malformedAt(text);
    line +=
      countLineEnds(malformed === -1 ? text : text.slice(0, malformed)) - Number(afterCr && text.startsWith('\n'));
    if (text !== '') afterCr = text.endsWith('\r');
    if (malformed === -1) return text;
    if (decoder.encoding !== 'UTF-8')
      throw new BadInput(line, `the text is not ${decoder.encoding}; it may be truncated`);
    if (text.includes('\0')) throw new BadInput(undefined, 'it is binary data; import reads JSON, CSV and TSV');
    throw new BadInput(
      line,
      'the text is not UTF-8; save the file as UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8',
    );
  };
  for await (const chunk of chunks) {
    const text = take(chunk, false);
    if (text !== '') yield text;
  }
  yield take(new Uint8Array(0), true);
}

/** Counts LF, CRLF and CR. */
export function countLineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  for (let at = text.indexOf('\r'); at !== -1; at = text.indexOf('\r', at + 1)) count += Number(text[at + 1] !== '\n');
  return count;
}

function detectEncoding(start: Buffer): Encoding {
  const signature = start.toString('hex', 0, 3);
  const problem = binaryProblem(start.subarray(0, SAMPLE_BYTES));
  if (problem !== undefined) throw new BadInput(undefined, `it is ${problem}`);
  try {
    const encoding = encodingOf(start);
    return /^(?:fffe|feff|efbbbf)/.test(signature) ? encoding : (unmarkedUtf16(start) ?? encoding);
  } catch (error) {
    throw error instanceof UnsupportedEncoding ? new BadInput(undefined, `it ${error.message}`) : error;
  }
}

function binaryProblem(sample: Buffer): string | undefined {
  const isBackup = (bytes: Buffer): boolean => BACKUP_SIGNATURE.test(bytes.toString('latin1'));
  if (isBackup(sample)) return 'a backup; use "restore"';
  const content = gunzipStart(sample);
  if (content !== undefined && isBackup(content))
    return 'a compressed backup; run: gunzip < FILE | kvorum client restore -';
  const kind = fileKindOf(content ?? sample);
  if (kind !== undefined) return `${kind.name}${content ? ', compressed with gzip' : ''}; ${kind.remedy}`;
  return content && 'a gzip file; decompress it first: gunzip < FILE | kvorum client import -';
}

/** Decompresses the start of a gzip file. Returns undefined for other bytes. */
function gunzipStart(sample: Buffer): Buffer | undefined {
  try {
    return sample[0] === 0x1f && sample[1] === 0x8b
      ? gunzipSync(sample, { finishFlush: constants.Z_SYNC_FLUSH })
      : undefined;
  } catch {
    return undefined;
  }
}

/** The first character tells the encoding only if it is Latin. A line ending and a delimiter tell it for any script. */
function unmarkedUtf16(start: Buffer): Encoding | undefined {
  const sample = Buffer.from(start.subarray(0, Math.min(SAMPLE_BYTES, start.length - (start.length % 2))));
  const isTable = (text: string): boolean => /[\r\n]/.test(text) && /[,;|\t]/.test(text);
  if (isTable(sample.toString('utf16le'))) return 'UTF-16LE';
  return isTable(sample.swap16().toString('utf16le')) ? 'UTF-16BE' : undefined;
}
