/** Reads the marked records of an index. Stateless. */
import type { GroupId } from '@kvorum/common';
import { textDecoder } from '../../calls/boundary/results.ts';
import { readStored } from './commit-plans.ts';
import type { KeySource } from './key-source.ts';
import { readMarks } from './registration.ts';
import type { Repair } from './repair.ts';
import type { StoredIndex } from './stored-index.ts';

/** The size of the records is unknown, so few are read at once. */
const READS_AT_ONCE = 64;

/** Yields a record for each mark that a partition has when the iteration reaches it. Later marks cannot prolong it. */
export async function* markedRecords(
  source: KeySource,
  index: StoredIndex,
  groups: Iterable<GroupId>,
): AsyncGenerator<Repair & { readonly value: Uint8Array | undefined }, void, undefined> {
  for (const group of groups) {
    let last: number | undefined;
    for (let after: number | undefined = 0; after !== undefined && after < (last ?? Infinity);) {
      const { state, marks, next } = await readMarks(source, index, group, after);
      last ??= state?.newestMark;
      after = next;
      for (let at = 0; at < marks.length; at += READS_AT_ONCE) {
        const reads = marks.slice(at, at + READS_AT_ONCE).map(async (mark) => {
          const fullKey = textDecoder.decode(mark.record);
          const stored = await readStored(source, fullKey);
          return { index, key: index.format.shortKey(fullKey), stored, value: stored?.value, marks: [mark] };
        });
        yield* await Promise.all(reads);
      }
    }
  }
}
