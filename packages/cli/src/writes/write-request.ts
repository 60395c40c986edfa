/**
 * A write as the user gave it: its checksum, and the words that repeat it. Stateless.
 *
 * Invariant: parsing those words yields the same bytes, and so the same checksum.
 */
import { digestOf } from '@kvorum/client/internal';
import { encodeUtf8 } from '@kvorum/common';
import type { Given } from '../arguments/command-arguments.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import type { ValueSource } from '../input/value-source.ts';
import type { CopyableWord } from './copyable-command.ts';
import { lineOf } from './copyable-command.ts';
import type { Word } from '../text/words.ts';

export interface WriteRequest {
  readonly given: Given;
  /** The steps of a transaction, which replace the operands of `txn`. */
  readonly steps?: readonly Given[];
}

/** One word of a command. A string is the name of a command or a flag. */
type Part = string | Word;

const CHECKSUM_BYTES = 4;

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

/** The words that repeat the write. Each step of a transaction is one word. */
export function wordsOf(request: WriteRequest, values: ValueSource): CopyableWord[] {
  const wordOf = (part: Part) => (typeof part === 'string' ? part : (values.originOf(part)?.source ?? part.bytes));
  const [head = [], ...steps] = commandsOf(request).map((parts) => parts.map(wordOf));
  return [...head, ...steps.map((step) => encodeUtf8(lineOf(step)))];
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
