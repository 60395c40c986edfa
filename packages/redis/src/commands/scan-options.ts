/** What SCAN shares with the scans of collections. */
import { Glob } from '../data/glob.ts';
import { parseInteger } from '../data/numbers.ts';
import type { Values, ValueType } from '../data/value.ts';
import { fail, syntaxError } from '../resp/reply.ts';
import type { Command } from './command.ts';
import { reading } from './command.ts';

export interface ScanOptions {
  glob: Glob;
  count: number;
  type?: string;
}

export const INVALID_CURSOR = 'ERR invalid cursor';

export function parseCursor(text: string): number {
  const isValid = /^(?:[+-]?\d{1,20})?$/.test(text) && BigInt(text.replace(/^[+-]/, '')) < 2n ** 64n;
  return isValid ? Number(text) : fail(INVALID_CURSOR);
}

export function parseScanOptions(words: readonly string[], takesType: boolean): ScanOptions {
  const options: ScanOptions = { glob: new Glob('*'), count: 10 };
  for (let at = 0; at < words.length; at += 2) {
    const [name, value] = [words[at]?.toLowerCase(), words[at + 1] ?? syntaxError()];
    if (name === 'match') options.glob = new Glob(value);
    else if (name === 'type' && takesType) options.type = value.toLowerCase();
    else if (name !== 'count' || (options.count = parseInteger(value)) < 1) syntaxError();
  }
  return options;
}

/** Returns the whole collection in one page, as Redis does for small ones. Each row begins with what the pattern must match. */
export function collectionScan<Type extends ValueType>(
  type: Type,
  rowsOf: (collection: Values[Type]) => readonly (readonly [string, ...string[]])[],
): Command {
  return reading(-3, (draft, [key, cursor, ...words]) => {
    parseCursor(cursor);
    const collection = draft.get(key, type);
    if (collection === undefined) return ['0', []];
    const { glob } = parseScanOptions(words, false);
    return ['0', rowsOf(collection).flatMap((row) => (glob.matches(row[0]) ? row : []))];
  });
}
