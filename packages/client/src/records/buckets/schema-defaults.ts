/**
 * Finds the defaults that a schema fills in, and stores them, so that a random id or a creation time stays. Stateless.
 */
import { types } from 'node:util';
import { delay } from '../../adapters/system-clock.ts';
import type { Addition, Validating, ValueForms } from './additions.ts';
import { byField, decodeWith, fieldOf, outputOf, runValidating, withHarmless } from './additions.ts';
import { pairWithOutput } from './element-pairs.ts';
import { differences, memberOf, pathText, walkTogether } from './value-walk.ts';

/** A timer of this length ends in a later millisecond of the wall clock. */
const CLOCK_TICK_MS = 2;
const REMEMBERED_INPUTS_MAX = 256;

/** Lists the properties that a schema's output has and its input lacks: defaults, and what a transform computes. */
export function filledIn(input: unknown, output: unknown): Required<Addition>[] {
  const found: Required<Addition>[] = [];
  walkTogether(input, output, {
    pair: pairWithOutput,
    visit(given, result, parent, outputParent) {
      if (result === undefined || Array.isArray(given)) return;
      for (const name of Object.keys(result))
        if (memberOf(given, name) === undefined && result[name] !== undefined)
          found.push({ parent: [...parent], name, value: result[name], outputPath: [...outputParent, name] });
    },
  });
  return found;
}

/** An encoded input, the schema's output for it, and what the schema has filled in. */
export interface Validated {
  readonly bytes: Uint8Array;
  readonly output: unknown;
  readonly filled: readonly Addition[];
}

/**
 * Returns the input with its defaults. It omits a default whose stored form would change the output. `inputs` remembers
 * the fields that the schema is known to read.
 */
export function* withDefaults(
  forms: ValueForms,
  validated: Validated,
  inputs: Set<string>,
): Validating<Uint8Array> {
  const { bytes, output, filled } = validated;
  const defaults: Addition[][] = [];
  for (const field of byField(filled)) {
    const sample = field[0] as Required<Addition>;
    if (!inputs.has(fieldOf(sample)) && !(yield* isInput(forms, validated, sample))) continue;
    if (inputs.size < REMEMBERED_INPUTS_MAX) inputs.add(fieldOf(sample));
    defaults.push(field);
  }
  return yield* withHarmless(forms, bytes, output, defaults, inputFormsOf);
}

/** Returns the paths, as text, at which the schema's output for a value differs from one read to the next. */
export async function varyingPaths(forms: ValueForms, bytes: Uint8Array): Promise<string[]> {
  const first = await runValidating(outputOf(forms, bytes));
  if (filledIn(forms.decode(bytes), first).length === 0) return [];
  await delay(CLOCK_TICK_MS);
  return differences(first, await runValidating(outputOf(forms, bytes))).map(({ at }) => at);
}

/** Whether the schema reads a property. A property that a transform computes or renames ignores the input's value. */
function* isInput(
  forms: ValueForms,
  { bytes, output, filled }: Validated,
  property: Required<Addition>,
): Validating<boolean> {
  const path = pathText(property.outputPath);
  const probe = { ...property, value: otherThan(property.value) };
  try {
    // A property that is computed from a random default stays the same only if the input has that default.
    for (const others of [[], filled]) {
      const probed = yield forms.validate(decodeWith(forms, bytes, [...others, probe]));
      if (!differences(output, probed.value).some(({ at }) => at.startsWith(path))) return false;
    }
    return true;
  } catch {
    return true;
  }
}

function otherThan(value: unknown): unknown {
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'number') return value === 1 ? 2 : 1;
  return value === 'a' ? 'b' : 'a';
}

/** `json()` refuses a date, but a schema may make it from a text or a number. */
function inputFormsOf(field: Addition[]): Addition[][] {
  if (!field.every(({ value }) => types.isDate(value))) return [field];
  const converted = (convert: (date: Date) => unknown) =>
    field.map((addition) => ({ ...addition, value: convert(addition.value as Date) }));
  return [field, converted((date) => date.toJSON()), converted((date) => date.getTime())];
}
