/** Keys and values are bytes. These functions show them without loss or ambiguity. Stateless. */
import { bytesToMapKey } from '@kvorum/common';

const STRICT_UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Control characters that suggest binary data. */
const NOT_TEXT = /[^\P{Cc}\t\n\r]/u;
/** Characters that are invisible, look like a space, or reorder their neighbours. */
const INVISIBLE = /(?! )[\p{Cc}\p{Cf}\p{Z}]/gu;
/** Six or more printable ASCII characters other than a quotation mark, or else one byte. */
const TEXT_OR_BYTE = /[ !#-~]{6,}|[^]/g;
const CHARACTER_BYTES_MAX = 4;

export type Bytes = Uint8Array<ArrayBuffer>;

const hexOfByte = (byte: number): string => byte.toString(16).padStart(2, '0');

export function fromText(text: string): Bytes {
  return new TextEncoder().encode(text);
}

export function fromBase64(base64: string): Bytes {
  const characters = atob(base64);
  // A loop is many times faster than `Uint8Array.from`, which matters for a value of megabytes.
  const bytes = new Uint8Array(characters.length);
  for (let at = 0; at < bytes.length; at += 1) bytes[at] = characters.charCodeAt(at);
  return bytes;
}

/** Returns `undefined` unless `hex` is pairs of hex digits, with any white space. */
export function fromHex(hex: string): Bytes | undefined {
  const digits = hex.replace(/\s/g, '');
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits)) return undefined;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

export function toHex(bytes: Bytes): string {
  return Array.from(bytes, hexOfByte).join(' ');
}

/** Returns `undefined` if the bytes are binary data. */
export function toText(bytes: Bytes): string | undefined {
  try {
    const text = STRICT_UTF8.decode(bytes);
    return NOT_TEXT.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

export function percentEncode(bytes: Bytes): string {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w.-]/.test(character) ? character : `%${hexOfByte(byte)}`;
  }).join('');
}

/** Decodes ASCII text, such as a URL's query. A percent sign without two hex digits stands for itself. */
export function percentDecode(text: string): Bytes {
  const parts = text.match(/%[\da-f]{2}|[^]/gi) ?? [];
  return Uint8Array.from(parts, (part) => (part.length === 1 ? part.charCodeAt(0) : parseInt(part.slice(1), 16)));
}

export function startsWith(bytes: Bytes, prefix: Bytes): boolean {
  return prefix.every((byte, at) => bytes[at] === byte);
}

/** Whether the byte continues a UTF-8 character. */
export function isContinuation(byte = 0): boolean {
  return (byte & 0xc0) === 0x80;
}

/** Returns at most `lengthMax` bytes, without splitting a character. */
export function startOf(bytes: Bytes, lengthMax: number): Bytes {
  let length = lengthMax;
  while (lengthMax - length < CHARACTER_BYTES_MAX - 1 && isContinuation(bytes[length])) length -= 1;
  return bytes.subarray(0, length);
}

/**
 * One line of at most `lengthMax` characters and an ellipsis: text with invisible characters escaped, or else hex with
 * its runs of text in quotation marks.
 */
export function preview(bytes: Bytes, lengthMax: number): { readonly text: string; readonly isHex: boolean } {
  const text = toText(startOf(bytes, CHARACTER_BYTES_MAX * (lengthMax + 1)));
  const line =
    text === undefined
      ? toHexWithText(bytes.subarray(0, lengthMax))
      : escapeInvisible(text.slice(0, lengthMax + 1)).replace(/^ | $/g, escape);
  return { text: line.length > lengthMax ? `${line.slice(0, lengthMax)}…` : line, isHex: text === undefined };
}

function toHexWithText(bytes: Bytes): string {
  const parts = bytesToMapKey(bytes).match(TEXT_OR_BYTE) ?? [];
  return parts.map((part) => (part.length === 1 ? hexOfByte(part.charCodeAt(0)) : `"${part}"`)).join(' ');
}

export function escapeInvisible(text: string): string {
  return text.replace(INVISIBLE, escape);
}

function escape(character: string): string {
  if (character === '\n') return '\\n';
  if (character === '\r') return '\\r';
  return character === '\t' ? '\\t' : `\\u{${character.codePointAt(0)?.toString(16)}}`;
}
