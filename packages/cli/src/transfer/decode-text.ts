/**
 * Decodes UTF-8 or UTF-16 as a stream. Unlike TextLines it keeps line endings, which a CSV value may contain, and allows lines of any length.
 *
 * Invariant: the text does not depend on where the chunks end, and no piece ends inside a character.
 */
import { isUtf8 } from 'node:buffer';
import { constants, gunzipSync } from 'node:zlib';
import { fileKindOf } from '@kvorum/client/internal';
import type { Encoding } from '../text-lines.ts';
import { encodingOf, UnsupportedEncoding } from '../text-lines.ts';
import { BadInput } from './entry.ts';

const SIGNATURE_BYTES = 32;
const SAMPLE_BYTES = 1024;

const BACKUP_SIGNATURE = /^.{10}kvorum backup/s;

/** Drops a byte order mark. Throws a BadInput. */
export async function* decodeText(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void, undefined> {
  let rest: Buffer = Buffer.alloc(0);
  let encoding: Encoding | undefined;
  let line = 1;
  let afterCr = false;
  const take = (isLast: boolean): string => {
    const isFirst = encoding === undefined;
    encoding ??= detectEncoding(rest);
    const length = isLast ? rest.length : wholeLength(rest, encoding);
    const { text, isValid } = decodeValid(rest.subarray(0, length), encoding);
    if (!isValid && encoding === 'UTF-8' && rest.includes(0))
      throw new BadInput(undefined, 'it is binary data; import reads JSON, CSV and TSV');
    rest = rest.subarray(length);
    line += countLineEnds(text) - Number(afterCr && text.startsWith('\n'));
    if (text !== '') afterCr = text.endsWith('\r');
    if (isValid) return isFirst ? text.replace(/^\ufeff+/, '') : text;
    const remedy = 'save the file as UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8';
    throw new BadInput(line, `the text is not ${encoding}; ${encoding === 'UTF-8' ? remedy : 'it may be truncated'}`);
  };
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    if (encoding !== undefined || rest.length >= SAMPLE_BYTES) yield take(false);
  }
  yield take(true);
}

/** Counts LF, CRLF and CR. */
export function countLineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  for (let at = text.indexOf('\r'); at !== -1; at = text.indexOf('\r', at + 1)) count += Number(text[at + 1] !== '\n');
  return count;
}

function detectEncoding(start: Buffer): Encoding {
  const signature = start.toString('hex', 0, SIGNATURE_BYTES);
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

/** Undefined unless the bytes begin a gzip file. */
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

/** The length without a last character that may continue in the next chunk. */
function wholeLength(bytes: Buffer, encoding: Encoding): number {
  if (encoding === 'UTF-8') {
    for (let at = bytes.length - 1; at >= Math.max(0, bytes.length - 3); at -= 1)
      if ((bytes[at] as number) >= 0xc0) return at;
    return bytes.length;
  }
  const even = bytes.length - (bytes.length % 2);
  const high = bytes[encoding === 'UTF-16LE' ? even - 1 : even - 2] ?? 0;
  return high >= 0xd8 && high <= 0xdb ? even - 2 : even;
}

/** If the bytes are invalid, `text` ends within the first invalid line. */
function decodeValid(bytes: Buffer, encoding: Encoding): { readonly text: string; readonly isValid: boolean } {
  if (encoding === 'UTF-8') {
    if (isUtf8(bytes)) return { text: bytes.toString(), isValid: true };
    const lines = bytes.toString('latin1').split(/(?<=[\r\n])/);
    const invalid = lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1')));
    return { text: lines.slice(0, invalid).join(''), isValid: false };
  }
  const even = bytes.subarray(0, bytes.length - (bytes.length % 2));
  const text = (encoding === 'UTF-16BE' ? even.swap16() : even).toString('utf16le');
  const lone = text.search(/\p{Surrogate}/u);
  return lone === -1 ? { text, isValid: even.length === bytes.length } : { text: text.slice(0, lone), isValid: false };
}
