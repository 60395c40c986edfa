/**
 * Refuses a prefix or bound whose type differs from that of an index's values, such as text for dates. Types sort
 * apart, so such a bound would select nothing or everything.
 *
 * An index declares no type, and may mix several. So a bound is refused if the index holds values, but none of its
 * type. A part of a tuple is compared with the values that have the same earlier parts.
 *
 * State: the types of one value of each index. A bound that has the types of this sample needs no request.
 */
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { badRequest } from '../../calls/options/arguments.ts';
import { parseValue } from './index-encoding.ts';
import { IndexMemory } from './index-memory.ts';
import type { Bound } from './index-range.ts';
import { startingWith } from './index-range.ts';
import { scanIndex } from './scan-index.ts';
import type { StoredIndex } from './stored-index.ts';

const samples = new IndexMemory((): { types: readonly string[] } => ({ types: [] }));

/** `found` is a position that the look-up has found, if any. */
export async function checkBoundTypes(
  context: ClientContext,
  index: StoredIndex,
  bounds: readonly Bound[],
  found: string | undefined,
  options: GetManyOptions,
): Promise<void> {
  const sample = samples.of(context, index);
  if (found !== undefined) sample.types = typesOf(found);
  const firstWith = async (start: string): Promise<string | undefined> => {
    const scan = { span: startingWith(start), likelyMatches: 1, isCount: true };
    for await (const { cursor, record } of scanIndex(context, index, scan, { ...options, snapshot: false })) {
      if (record instanceof InvalidValueError) continue;
      sample.types = typesOf(cursor);
      return cursor;
    }
    return undefined;
  };
  for (const { name, encoded } of bounds)
    for (const [at, { type, start }] of parseValue(encoded).parts.entries()) {
      if (sample.types[at] === type || (await firstWith(encoded.slice(0, start + 1))) !== undefined) continue;
      const other = typesOf((await firstWith(encoded.slice(0, start))) ?? '')[at];
      if (other === undefined || other === type) break;
      const [what, where] = at === 0 ? [name, ''] : [`part ${at} of ${name}`, ' there'];
      throw badRequest(`${what} is a ${type}, but ${index.title} holds ${other}s${where}; pass a ${other}`);
    }
}

function typesOf(position: string): string[] {
  return parseValue(position).parts.map(({ type }) => type);
}
