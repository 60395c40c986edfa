/**
 * Decodes a file to import, and names the cause if it is no text. Line endings stay, because a CSV value may contain
 * them.
 */
import { constants, gunzipSync } from 'node:zlib';
import { fileKindOf } from '@kvorum/client/internal';
import { malformedAt, NUL_PROBLEM, SavedTextDecoder, UnsupportedEncoding } from '@kvorum/client/text/internal';
import { BadInput } from './entry.ts';

const SAMPLE_BYTES = 1024;

const BACKUP_SIGNATURE = /^.{10}kvorum backup/s;
/**
 * A value may contain a NUL, but no line begins with one. This rule finds UTF-16 that was appended to UTF-8, or whose
 * first line seems to end early because a character such as U+4E0A has the byte of a line ending.
 */
const NUL_AT_LINE_START = /[\r\n]\0/;

/** Drops a byte order mark. Throws a BadInput. */
export async function* decodeText(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  const decoder = new SavedTextDecoder();
  let line = 1;
  /** The last character so far, because a pair such as CRLF may span two chunks. */
  let last = '';
  const take = (chunk: Uint8Array, isLast: boolean): string => {
    const text = decoder.decode(chunk, isLast);
    const joined = last + text;
    const lineAt = (at: number): number => line + countLineEnds(joined.slice(0, at)) - countLineEnds(last);
    const nul = joined.search(NUL_AT_LINE_START);
    if (nul !== -1) throw new BadInput(lineAt(nul + 1), `the text ${NUL_PROBLEM}`);
    if (last === '' && isBigEndianTable(text)) throw new UnsupportedEncoding(NUL_PROBLEM);
    const malformed = malformedAt(text);
    if (malformed !== -1) throw new BadInput(lineAt(last.length + malformed), malformedProblem(decoder.encoding, text));
    line = lineAt(joined.length);
    last = joined.slice(-1);
    return text;
  };
  try {
    for await (const chunk of refusingBinary(chunks)) {
      const text = take(chunk, false);
      if (text !== '') yield text;
    }
    yield take(new Uint8Array(0), true);
  } catch (error) {
    throw error instanceof UnsupportedEncoding ? new BadInput(undefined, `it ${error.message}`) : error;
  }
}

/** In UTF-16BE, a line that begins with a character above U+00FF does not begin with a NUL. */
function isBigEndianTable(start: string): boolean {
  return /\0[\r\n]/.test(start) && /\0[,;|\t]/.test(start);
}

function malformedProblem(encoding: string, text: string): string {
  if (encoding !== 'UTF-8') return `the text is not ${encoding}; it may be truncated`;
  if (text.includes('\0')) return `it ${NUL_PROBLEM}`;
  return 'the text is not UTF-8; save the file as UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8';
}

/** Counts LF, CRLF and CR. */
export function countLineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  for (let at = text.indexOf('\r'); at !== -1; at = text.indexOf('\r', at + 1)) count += Number(text[at + 1] !== '\n');
  return count;
}

/** Joins the first chunks into a sample, and refuses the kinds of file that it shows. */
async function* refusingBinary(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  let start = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (start.length >= SAMPLE_BYTES) {
      yield chunk;
      continue;
    }
    start = Buffer.concat([start, chunk]);
    if (start.length >= SAMPLE_BYTES) yield unlessBinary(start);
  }
  if (start.length < SAMPLE_BYTES) yield unlessBinary(start);
}

function unlessBinary(start: Buffer): Buffer {
  const problem = binaryProblem(start.subarray(0, SAMPLE_BYTES));
  if (problem !== undefined) throw new BadInput(undefined, `it is ${problem}`);
  return start;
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
