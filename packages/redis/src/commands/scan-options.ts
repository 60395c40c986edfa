/** What SCAN shares with the scans of collections. */
import { Glob } from '../data/glob.ts';
import { parseInteger } from '../data/numbers.ts';
import type { Dictionary } from '../data/dictionary.ts';
import type { Entry } from '../data/tree.ts';
import type { Values } from '../data/value.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { fail, syntaxError } from '../resp/reply.ts';
import type { Command } from './command.ts';
import { reading } from './command.ts';

export interface ScanOptions {
  glob: Glob;
  count: number;
  type?: string;
}

export const INVALID_CURSOR = 'ERR invalid cursor';
/** The lowest effective COUNT, because each cursor costs a write. */
const PAGE_ENTRIES_MIN = 256;
const PAGE_ENTRIES_MAX = 10_000;

export function parseCursor(text: string): number {
  const isValid = /^(?:[+-]?\d{1,20})?$/.test(text) && BigInt(text.replace(/^[+-]/, '')) < 2n ** 64n;
  return isValid ? Number(text) : fail(INVALID_CURSOR);
}

export function parseScanOptions(words: readonly string[], takesType: boolean, count = 10): ScanOptions {
  const options: ScanOptions = { glob: new Glob('*'), count };
  for (let at = 0; at < words.length; at += 2) {
    const [name, value] = [words[at]?.toLowerCase(), words[at + 1] ?? syntaxError()];
    if (name === 'match') options.glob = new Glob(value);
    else if (name === 'type' && takesType) options.type = value.toLowerCase();
    else if (name === 'count') {
      options.count = parseInteger(value);
      if (options.count < 1) syntaxError();
    } else syntaxError();
  }
  return options;
}

/**
 * Builds HSCAN, SSCAN or ZSCAN. A collection that is one value is returned in one page, as Redis does for small ones.
 */
export function collectionScan<Type extends 'hash' | 'set' | 'zset'>(
  type: Type,
  dictionaryOf: (collection: Values[Type]) => Dictionary,
  rowOf: (entry: Entry) => readonly string[],
  wholeOf = (collection: Values[Type]): Entry[] => dictionaryOf(collection).slice(),
): Command {
  return reading(-3, (draft, [key, given, ...words]) => {
    const cursor = parseCursor(given);
    const collection = draft.get(key, type);
    if (collection === undefined) return ['0', []];
    const { glob, count } = parseScanOptions(words, false);
    const rowsOf = (entries: Entry[]) =>
      entries.flatMap((entry) => {
        draft.host.charge?.(glob.stepsFor(entry[0]));
        return glob.matches(entry[0]) ? rowOf(entry) : [];
      });
    const dictionary = dictionaryOf(collection);
    if (!dictionary.isSorted) return ['0', rowsOf(wholeOf(collection))];
    const position = cursor === 0 ? '' : (draft.positionAt(key, String(cursor)) ?? fail(INVALID_CURSOR));
    const start = dictionary.tree.rankOf(position);
    const end = dictionary.tree.endWithin(
      start,
      Math.min(Math.max(count, PAGE_ENTRIES_MIN), PAGE_ENTRIES_MAX),
      VALUE_BYTES_MAX,
    );
    const entries = dictionary.slice(start, end + 1);
    const next = entries.length > end - start ? draft.cursorAt(key, (entries.pop() as Entry)[0]) : '0';
    return [next, rowsOf(entries)];
  });
}
