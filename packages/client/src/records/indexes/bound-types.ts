/**
 * Refuses a value, prefix or bound whose type differs from that of an index's values, such as text for dates. Types
 * sort apart, so it would select nothing or everything.
 *
 * An index declares no type, and may mix several. So a bound is refused if the index holds values, but none of its
 * type. A part of a tuple is compared with the values that have the same earlier parts. In a value that must
 * match exactly, the end of the tuple counts as a part too, so a tuple of the wrong length is refused.
 *
 * State: the types of one value of each index. A bound that has the types of this sample needs no request.
 */
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { badRequest } from '../../calls/options/arguments.ts';
import type { EncodedPart } from './index-encoding.ts';
import { encodeValue, FIRST_PRESENT, parseValue } from './index-encoding.ts';
import { IndexMemory } from './index-memory.ts';
import type { Bound } from './index-range.ts';
import { startingWith } from './index-range.ts';
import { scanIndex } from './scan-index.ts';
import type { StoredIndex } from './stored-index.ts';

/** The type of the part that ends a tuple. */
const END = 'end';
const ABSENT = 'absent';

const samples = new IndexMemory(
  (): { types: readonly string[] } => ({ types: [] }),
  (index) => index.declaration,
);

/** Checks the argument of a `get`, after the look-up. */
export function checkValueType(
  context: ClientContext,
  index: StoredIndex,
  value: unknown,
  isFound: boolean,
  options: GetManyOptions,
): Promise<void> {
  const encoded = encodeValue(value);
  return checkBoundTypes(context, index, [{ name: 'value', encoded }], isFound ? encoded : undefined, options);
}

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
  const firstWith = async (start: string, from = start): Promise<string | undefined> => {
    const scan = { span: { ...startingWith(start), from }, likelyMatches: 1, isCount: true };
    for await (const { cursor, record } of scanIndex(context, index, scan, { ...options, snapshot: false })) {
      if (record instanceof InvalidValueError) continue;
      sample.types = typesOf(cursor);
      return cursor;
    }
    return undefined;
  };
  for (const { name, encoded } of bounds)
    for (const [at, { type, start }] of (name === 'value'
      ? partsWithEnd(encoded)
      : parseValue(encoded).parts
    ).entries()) {
      if (sample.types[at] === type) continue;
      const earlier = encoded.slice(0, start);
      let other = typesOf((await firstWith(earlier)) ?? '')[at];
      // An absent part fits every type, but not the end of the tuple.
      if (other === ABSENT && type !== END)
        other = typesOf((await firstWith(earlier, earlier + FIRST_PRESENT)) ?? '')[at];
      if (type === ABSENT && other !== END) continue;
      // A bound may be longer than the tuples.
      if (other === undefined || (other === END && name !== 'value')) break;
      if (other !== type && (await firstWith(encoded.slice(0, start + 1))) === undefined)
        throw badRequest(describeMismatch(index, name, at, type, other));
    }
}

/** `at` is the number of a tuple's part, or 0 for the whole value. */
function describeMismatch(
  { title }: StoredIndex,
  name: Bound['name'],
  at: number,
  given: string,
  held: string,
): string {
  if (given === END)
    return `the value is a shorter tuple than those in ${title}; pass all parts, or scan with the option prefix`;
  if (held === END) return `the value is a longer tuple than those in ${title}; leave out part ${at}`;
  const whole = name === 'value' ? 'the value' : name;
  const [what, where] = at === 0 ? [whole, ''] : [`part ${at} of ${whole}`, ' there'];
  return `${what} is a ${given}, but ${title} holds ${held}s${where}; pass a ${held}`;
}

function typesOf(position: string): string[] {
  return partsWithEnd(position).map(({ type }) => type);
}

function partsWithEnd(position: string): EncodedPart[] {
  const { parts, end } = parseValue(position);
  return parts[0]?.type === 'tuple' ? [...parts, { type: END, start: end - 1 }] : parts;
}
