/**
 * What the readers of all import formats have in common: the records that they find, the entries that those become, and
 * the error that they throw.
 */
import type { Bytes } from '@kvorum/client';
import { defaultLimits, KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import { showBytes } from '../text/show-bytes.ts';

export interface Entry<Data extends Bytes = Bytes> {
  /** The line of the input on which the entry begins. */
  readonly line: number;
  readonly key: Data;
  readonly value: Data;
  readonly ttlMs: number | undefined;
  /** When the TTL ends, in milliseconds since the Unix epoch. */
  readonly expiresAtMs?: number | undefined;
  /** Whether the value is a link that had no pages in the exported cluster. */
  readonly isVoid?: boolean;
}

export type OnEntry = (entry: Entry) => void;

/**
 * The members of a JSON record or the cells of a row. A string is its content, and any other JSON value except null is
 * its source text.
 */
export type Members = Readonly<Record<string, string | null>>;

export type OnRecord = (members: Members, line: number) => void;

/** Parses one format incrementally. Both methods throw a BadInput. */
export interface RecordReader {
  write(text: string): void;
  end(): Findings;
}

/** What the user must be told about a source. */
export interface Findings {
  readonly warnings: readonly string[];
  /** Each names data that the import lacks although the user did not exclude it, which makes the exit status 3. */
  readonly omissions: readonly string[];
}

export class BadInput extends Error {
  constructor(line: number | undefined, cause: string) {
    super(line === undefined ? cause : `line ${line}: ${cause}`);
  }
}

/** The longest text of one entry: JSON may spend six characters on a byte. */
export const ENTRY_TEXT_MAX = 7 * defaultLimits.valueBytesMax;

/** The optional fields of a JSON record, which a table may have as columns. */
export const optionalFields = ['keyEncoding', 'encoding', 'ttlMs', 'ttlSeconds', 'ttl', 'expiresAtMs'] as const;

const NAMES_A_LIFETIME = /^(?:ttl|expir|lease)/i;

/** Returns an omission for each ignored member that would have limited the life of its keys. */
export function lostLifetimes(ignored: readonly string[]): string[] {
  return ignored
    .filter((name) => NAMES_A_LIFETIME.test(name))
    .map((name) => `ignored ${quote(name)}, so its keys may never expire; give ttlMs or expiresAtMs instead`);
}

export type Fields = Record<'key' | 'value', string> & {
  [Name in (typeof optionalFields)[number]]?: string | undefined;
};

export function entryOf(line: number, fields: Fields): Entry {
  const { key, value } = fields;
  return {
    line,
    key: decode(line, 'key', key, fields.keyEncoding),
    value: decode(line, 'value', value, fields.encoding),
    ttlMs: ttlOf(line, fields),
    expiresAtMs: deadlineOf(line, fields),
  };
}

function decode(line: number, what: string, text: string, encoding: string | undefined): Bytes {
  if (encoding === 'base64') {
    const bytes = fromBase64(text);
    if (bytes === undefined) throw new BadInput(line, `the ${what} ${quote(text)} is not valid base64`);
    return bytes;
  }
  if (encoding && !/^utf-?8$/i.test(encoding))
    throw new BadInput(line, `the encoding of the ${what} is ${quote(encoding)}; use "base64", or none for text`);
  if (/\p{Surrogate}/u.test(text))
    throw new BadInput(line, `the ${what} has half of a surrogate pair, which is not text; give binary data as base64`);
  return text;
}

/** `Buffer.from` alone skips what it does not understand. */
export function fromBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text.padEnd(Math.ceil(text.length / 4) * 4, '=') ? bytes : undefined;
}

function ttlOf(line: number, { ttlMs, ttlSeconds, ttl }: Fields): number | undefined {
  if (ttl) throw new BadInput(line, '"ttl" has no unit; rename it to "ttlMs" or "ttlSeconds"');
  if (ttlMs && ttlSeconds) throw new BadInput(line, 'give "ttlMs" or "ttlSeconds", not both');
  const text = (ttlMs || ttlSeconds)?.trim();
  // Redis reports -1 for a key that does not expire.
  if (!text || text === '-1') return undefined;
  const ms = wholeNumberOf(text) * (ttlMs ? 1 : 1000);
  if (ms >= KEY_TTL_MS_MIN && ms <= KEY_TTL_MS_MAX) return ms;
  throw new BadInput(line, `the TTL ${quote(text)} is not a whole number, from ${KEY_TTL_MS_MIN} ms to 10,000 years`);
}

/** A smaller number is a time in seconds or a duration, and would make its key count as expired. */
const DEADLINE_MS_MIN = Date.UTC(2001, 0);
/** A larger number is a time in microseconds. */
const DEADLINE_MS_MAX = Date.UTC(20_000, 0);

function deadlineOf(line: number, { expiresAtMs }: Fields): number | undefined {
  const text = expiresAtMs?.trim();
  if (!text || text === '-1') return undefined;
  const ms = wholeNumberOf(text);
  if (ms >= DEADLINE_MS_MIN && ms <= DEADLINE_MS_MAX) return ms;
  throw new BadInput(
    line,
    `"expiresAtMs" is ${quote(text)}; give whole milliseconds since 1970, such as 1798761600000`,
  );
}

/** Returns NaN for any other text. */
function wholeNumberOf(text: string): number {
  return /^\d+(?:\.0)?$/.test(text) ? Number(text) : NaN;
}

const QUOTED_BYTES_MAX = 80;
const QUOTED_NAMES_MAX = 20;

/** A piece of the input, for a message. */
export function quote(data: Bytes): string {
  const bytes = Buffer.from(data);
  return `"${showBytes(bytes.subarray(0, QUOTED_BYTES_MAX))}${bytes.length > QUOTED_BYTES_MAX ? '...' : ''}"`;
}

export function quoteAll(names: readonly Bytes[]): string {
  return names.slice(0, QUOTED_NAMES_MAX).map(quote).join(', ') + (names.length > QUOTED_NAMES_MAX ? ' and more' : '');
}
