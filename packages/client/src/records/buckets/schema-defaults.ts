/**
 * Finds the defaults that a schema fills in, and stores them, so that a random id or a creation time stays. Stateless.
 */
import { types } from 'node:util';
import { delay } from '../../adapters/system-clock.ts';
import type { Addition, Validating, ValueForms } from './additions.ts';
import { byField, decodeWith, fieldOf, outputOf, runValidating, withHarmless } from './additions.ts';
import type { Path } from './value-walk.ts';
import { differences, groupBy, isContainer, isObject, isSameKind, labelOf, memberOf, pathText } from './value-walk.ts';

/** A timer of this length ends in a later millisecond of the wall clock. */
const CLOCK_TICK_MS = 2;
const REMEMBERED_INPUTS_MAX = 256;
/** A value that is nested deeper may have a cycle. */
const QUICK_DEPTH_MAX = 32;

export interface Filled extends Required<Addition> {
  /** Whether the input has `null` for the property. */
  readonly replacesNull: boolean;
}

/**
 * Lists the properties that a schema's output has, and that its input lacks or has as `null`: defaults, and what a
 * transform computes.
 */
export function filledIn(input: unknown, output: unknown): Filled[] {
  const found: Filled[] = [];
  const visit = (given: unknown, result: unknown, parent: Path, outputParent: Path): void => {
    if (!isContainer(given) || !isSameKind(given, result) || !mayHaveFilledIn(given, result)) return;
    const names = Array.isArray(given) ? inputIndexesOf(given, result as never) : Object.keys(result);
    for (const [at, outputName] of Object.keys(result).entries()) {
      const name = names[at];
      const value = result[outputName];
      if (name === undefined || value === undefined) continue;
      const member = memberOf(given, name);
      const outputPath = [...outputParent, outputName];
      if (member === undefined || (member === null && value !== null))
        found.push({ parent, name, value, outputPath, replacesNull: member === null });
      else visit(member, value, [...parent, name], outputPath);
    }
  };
  visit(input, output, [], []);
  return found;
}

/** Returns the index that each element of the output has in the input: its own, unless a transform sorts or filters. */
function inputIndexesOf(input: readonly unknown[], output: readonly unknown[]): (string | undefined)[] {
  const isShared = (name: string) =>
    [input, output].every((array) => array.every((each) => isContainer(each) && Object.hasOwn(each, name)));
  const names = isContainer(input[0]) ? Object.keys(input[0]).filter(isShared) : [];
  const byLabel = groupBy(Object.keys(input), (index) => labelOf(input[Number(index)], names));
  const indexes = output.map((element) => byLabel.get(labelOf(element, names))?.shift());
  return indexes.includes(undefined) && input.length === output.length ? Object.keys(input) : indexes;
}

/** False only if `filledIn` finds nothing. It runs for every read and write, so it allocates nothing. */
export function mayHaveFilledIn(input: unknown, output: unknown, depth = 0): boolean {
  if (input === null) return output !== null;
  if (input === output || !isObject(input) || !isObject(output) || ArrayBuffer.isView(output)) return false;
  if (depth === QUICK_DEPTH_MAX) return true;
  if (Array.isArray(output)) {
    if (input['length'] !== output.length) return true;
    for (let at = 0; at < output.length; at += 1) if (mayHaveFilledIn(input[at], output[at], depth + 1)) return true;
    return false;
  }
  for (const name in output) {
    if (input[name] === output[name]) continue;
    if (!Object.hasOwn(input, name) || input[name] === undefined) return true;
    if (mayHaveFilledIn(input[name], output[name], depth + 1)) return true;
  }
  return false;
}

/** An encoded input, the schema's output for it, and what the schema has filled in. */
export interface Validated {
  readonly bytes: Uint8Array;
  readonly output: unknown;
  readonly filled: readonly Addition[];
}

/** Returns the input with its defaults. It omits a default whose stored form would change the output. */
export function* withDefaults(forms: ValueForms, { bytes, output, filled }: Validated): Validating<Uint8Array> {
  const inputs = forms.inputFields;
  function* inputsAmong(fields: readonly Addition[][], probed: Uint8Array): Validating<Addition[][]> {
    const found: Addition[][] = [];
    for (const field of fields) {
      const sample = field[0] as Required<Addition>;
      if (inputs.has(fieldOf(sample)) || (yield* isInput(forms, probed, output, sample))) found.push(field);
    }
    return found;
  }
  const candidates = yield* inputsAmong(byField(filled), bytes);
  const completed = yield* withHarmless(forms, bytes, output, candidates, inputFormsOf);
  // A property that is computed from a random default seems to be an input until that default is stored.
  const defaults = yield* inputsAmong(candidates, completed);
  for (const [sample] of defaults) if (inputs.size < REMEMBERED_INPUTS_MAX) inputs.add(fieldOf(sample as Addition));
  if (defaults.length === candidates.length) return completed;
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
  bytes: Uint8Array,
  output: unknown,
  filled: Required<Addition>,
): Validating<boolean> {
  try {
    const probed = yield forms.validate(decodeWith(forms, bytes, [{ ...filled, value: otherThan(filled.value) }]));
    const path = pathText(filled.outputPath);
    return differences(output, probed.value).some(({ at }) => at.startsWith(path));
  } catch {
    return true;
  }
}

export function otherThan(value: unknown): unknown {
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
