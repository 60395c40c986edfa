/**
 * A write as the user gave it: its checksum, and its text for a shell or the prompt. Stateless.
 *
 * Invariant: parsing either text yields the same bytes, and so the same checksum.
 */
import { digestOf } from '@kvorum/client/internal';
import { encodeUtf8 } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import { showBytes } from '../text/show-bytes.ts';
import { hexEscapes } from '../text/terminal-text.ts';
import type { ValueSource } from '../input/value-source.ts';
import { PLAIN } from '../text/shell-quoting.ts';
import type { Word } from '../text/words.ts';

export interface WriteRequest {
  readonly given: Given;
  /** The steps of a transaction, which replace the operands of `txn`. */
  readonly steps?: readonly Given[];
}

/** One word of a command. A string is the name of a command or a flag. */
type Part = string | Word;

const CHECKSUM_BYTES = 4;
/** Matches a word that means a flag, a file or standard input, unless it is quoted or escaped. */
const SPECIAL = /^(?:--|@|-$)/;

/**
 * Returns a write's checksum, which covers the contents of files and standard input, and the `scope` in which the key
 * is known.
 */
export function checksumOf(request: WriteRequest, values: ValueSource, scope: string): string {
  const bytesOf = (part: Part): Uint8Array =>
    typeof part === 'string' ? encodeUtf8(part) : (values.originOf(part)?.bytes ?? part.bytes);
  const digests = commandsOf(request).map((parts) => digestOf(parts.map(bytesOf)));
  return Buffer.from(digestOf([encodeUtf8(scope), ...digests])).toString('hex', 0, CHECKSUM_BYTES);
}

export function readsInput(request: WriteRequest, values: ValueSource): boolean {
  return commandsOf(request)
    .flat()
    .some((part) => typeof part !== 'string' && values.originOf(part)?.source === '-');
}

/** The arguments of `kvorum client`, not yet quoted for a shell. */
export function argumentsOf(request: WriteRequest, values: ValueSource): string[] {
  const [head = [], ...steps] = commandsOf(request);
  const argument = (part: Part): string =>
    typeof part === 'string' ? part : (values.originOf(part)?.source ?? escaped(part.bytes));
  return [...head.map(argument), ...steps.map((step) => lineOf(step, values))];
}

export function promptLineOf(request: WriteRequest, values: ValueSource): string {
  const [head = '', ...steps] = commandsOf(request).map((parts) => lineOf(parts, values));
  return [head, ...steps.map((step) => lineWord(encodeUtf8(step)))].join(' ');
}

function commandsOf({ given, steps }: WriteRequest): Part[][] {
  return (steps === undefined ? [given] : [{ ...given, operands: [] }, ...steps]).map(partsOf);
}

/** Returns a command's words, without the flags that do not affect what is written. */
function partsOf({ spec, operands, flags }: Given): Part[] {
  const flagParts = spec.flags.flatMap((flag): Part[] => {
    const word = flags.get(flag.name);
    if (word === undefined || flag === idempotencyFlag) return [];
    return flag.value === undefined ? [flag.name] : [flag.name, word];
  });
  return [spec.name, ...operands, ...flagParts];
}

function lineOf(parts: readonly Part[], values: ValueSource): string {
  const word = (part: Part): string => {
    if (typeof part === 'string') return part;
    // A quoted word is never a file.
    return values.originOf(part)?.source.replaceAll(/[^\w@.:/-]/gu, hexEscapes) ?? lineWord(part.bytes);
  };
  return parts.map(word).join(' ');
}

function lineWord(bytes: Uint8Array): string {
  const text = escaped(bytes);
  return PLAIN.test(text) ? text : `"${text.replaceAll(/"|\\(?!x[\da-f]{2})/g, '\\$&')}"`;
}

/** Escapes bytes as a word. That includes U+FFFD, for which an argument would be refused as not UTF-8. */
function escaped(bytes: Uint8Array): string {
  const text = showBytes(bytes).replaceAll('\ufffd', hexEscapes);
  return SPECIAL.test(text) ? hexEscapes(text.charAt(0)) + text.slice(1) : text;
}
