/**
 * Computes the bytes that replace a record which the application has read through a schema. Stateless.
 *
 * Standard Schema does not describe a schema's fields, so the result of merge.ts is validated. Each stored field must
 * then read back as the application has returned it, with these exceptions:
 * - An untouched field differs at each read, or the schema ignores it, as when it computes the field from others.
 * - A changed field passes a second validation unchanged, like a trimmed text, or fails it, like a text that has
 *   become an array. The returned value can then only have been meant as input.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Validating, ValueForms } from './additions.ts';
import { byField, outputOf, withHarmless } from './additions.ts';
import { InvalidValueError, pathOf } from './invalid-value-error.ts';
import type { ChangedDate } from './merge.ts';
import { Merge } from './merge.ts';
import { filledIn, otherThan, varyingPaths, withDefaults } from './schema-defaults.ts';
import type { ValueCopy } from './value-copy.ts';
import type { Difference, Path } from './value-walk.ts';
import { differences, groupBy, isContainer, pathText, setAt, valueAt } from './value-walk.ts';

/** A record as the application has received it. */
export interface Original {
  /** Those of the bucket that has read it. */
  readonly forms: ValueForms;
  readonly bytes: Uint8Array;
  readonly output: ValueCopy;
}

/** An encoded value, and the schema's output for it. */
export interface Written {
  readonly bytes: Uint8Array;
  readonly output: unknown;
}

export function* writeBack(forms: ValueForms, original: Original, returned: ValueCopy): Validating<Written> {
  const refuse = (path: Path, cause: string) => refusal(forms, path, cause);
  const merge = new Merge(yield* completedValue(original), original.output, returned, refuse);
  const merged = yield* withDoubtful(forms, merge, yield* encodeMerged(forms, merge));
  const written = yield* withoutAliases(forms, merge, merged, returned.value);
  yield* verify(forms, original, merge, written, returned.value);
  const filled = filledIn(merge.value, written.output).filter(
    ({ parent, name, replacesNull }) => !replacesNull || merge.originAt([...parent, name]) !== 'stored',
  );
  if (filled.length === 0) return written;
  return yield* reread(forms, written, yield* withDefaults(forms, { ...written, filled }));
}

/** Returns the stored value with the defaults that the read has shown, so that a random id is not drawn again. */
function* completedValue({ forms, bytes, output }: Original): Validating<unknown> {
  const stored = forms.decode(bytes);
  let filled = filledIn(stored, output.value);
  if (filled.some(({ replacesNull }) => replacesNull)) {
    // A transform or a fallback may replace a `null` too. So it stays, unless its replacement differs at each read.
    const varying = (yield varyingPaths(forms, bytes).then((value) => ({ value }))).value as string[];
    const varies = (path: Path) => varying.some((at) => at.startsWith(pathText(path)));
    filled = filled.filter(({ replacesNull, outputPath }) => !replacesNull || varies(outputPath));
  }
  if (filled.length === 0) return stored;
  return forms.decode(yield* withDefaults(forms, { bytes, output: output.value, filled }));
}

/** Stores each changed date as it is, or else as the text or the milliseconds that read back as this date. */
function* encodeMerged(forms: ValueForms, merge: Merge): Validating<Written> {
  const untried = new Map(merge.dates.map((each) => [each, conversionsOf(each)]));
  let { value } = merge;
  let firstError: unknown;
  const isConverted = ({ path, date }: ChangedDate): boolean => valueAt(value, path) !== date;
  for (;;) {
    let wrong: ChangedDate[];
    try {
      const bytes = forms.encode(value);
      const output = yield* outputOf(forms, bytes);
      wrong = merge.dates.filter((each) => isConverted(each) && !showsDate(output, each));
      if (wrong.length === 0) return { bytes, output };
    } catch (error) {
      firstError ??= error;
      const blamed = error instanceof InvalidValueError ? error.issues.map((issue) => pathText(pathOf(issue))) : [];
      // The codec's refusal of a date has no path.
      const isAt = (each: ChangedDate, at: string) =>
        isConverted(each) ? pathText(each.path) === at : pathText(each.path).startsWith(at);
      wrong = merge.dates.filter((each) => blamed.some((at) => isAt(each, at)));
      if (wrong.length === 0) throw yield* explained(forms, value, error);
    }
    for (const each of wrong) {
      const conversion = untried.get(each)?.shift();
      value = setAt(value, each.path, conversion ?? each.date);
      if (conversion === undefined) throw yield* explained(forms, value, firstError, each);
    }
  }
}

/** Returns the refusal of a value that cannot be stored. Another codec helps only if the schema takes the value. */
function* explained(forms: ValueForms, value: unknown, error: unknown, date?: ChangedDate): Validating<unknown> {
  try {
    const output = (yield forms.validate(value)).value;
    if (date === undefined || showsDate(output, date)) return error;
    return refusal(forms, date.path, 'the schema would read this date back as another value');
  } catch (rejection) {
    const { bucket, key, issues, cause } = rejection as InvalidValueError;
    const remedy = "if the schema transforms this field, return the schema's input for it, or edit it with bucket.raw";
    return new InvalidValueError(bucket, key, issues, undefined, cause, remedy);
  }
}

function showsDate(output: unknown, { path, date }: ChangedDate): boolean {
  return isDeepStrictEqual(valueAt(output, path), date);
}

function conversionsOf({ date, replaced }: ChangedDate): unknown[] {
  return typeof replaced === 'number' ? [date.getTime(), date.toJSON()] : [date.toJSON(), date.getTime()];
}

/** Adds the doubtful properties that the schema ignores. It knows the others, and the application has removed them. */
function* withDoubtful(forms: ValueForms, { doubtful }: Merge, written: Written): Validating<Written> {
  if (doubtful.length === 0) return written;
  const bytes = yield* withHarmless(forms, written.bytes, written.output, byField(doubtful));
  const value = forms.decode(bytes);
  for (const { parent, name, isNeeded } of doubtful)
    if (isNeeded && valueAt(value, [...parent, name]) === undefined)
      throw refusal(
        forms,
        parent,
        `a removed property may be the schema's name for the stored ${JSON.stringify(name)}`,
      );
  return yield* reread(forms, written, bytes);
}

/** Drops the hidden properties from which a removed one comes back, as when the schema lowers the keys of a map. */
function* withoutAliases(forms: ValueForms, merge: Merge, written: Written, returned: unknown): Validating<Written> {
  if (merge.hidden.length === 0) return written;
  const removedIn = (output: unknown) => differences(returned, output).filter(({ left }) => left === undefined).length;
  const value = forms.decode(written.bytes);
  for (const { parent, name } of merge.hidden) Reflect.deleteProperty(valueAt(value, parent) as object, name);
  try {
    const bare = yield* reread(forms, written, forms.encode(value));
    if (removedIn(bare.output) >= removedIn(written.output)) return written;
    return yield* reread(forms, bare, yield* withHarmless(forms, bare.bytes, bare.output, byField(merge.hidden)));
  } catch {
    return written;
  }
}

function* reread(forms: ValueForms, earlier: Written, bytes: Uint8Array): Validating<Written> {
  return bytes === earlier.bytes ? earlier : { bytes, output: yield* outputOf(forms, bytes) };
}

function* verify(
  forms: ValueForms,
  original: Original,
  merge: Merge,
  written: Written,
  returned: unknown,
): Validating<void> {
  const found = differences(returned, written.output);
  if (found.length === 0) return;
  const value = forms.decode(written.bytes);
  const stored = found.filter(({ path }) => isStoredIn(value, path));
  // The elements of an array are tried together.
  const fieldOf = ({ path }: Difference) => merge.originAt(path) + pathText(path.filter((name) => !/^\d+$/.test(name)));
  for (const field of groupBy(stored, fieldOf).values()) {
    const [{ path }] = field as [Difference];
    const origin = merge.originAt(path);
    // A default may replace a missing value, and the output need not show every input.
    const parts = field.filter(({ left, right }) => origin === 'stored' || (!isMissing(left) && right !== undefined));
    const effectOf = (inputOf: (part: Difference) => unknown) => effectOn(forms, written, parts, inputOf);
    if (parts.length === 0) continue;
    const isIgnored = origin !== 'new' && (yield* effectOf(({ right }) => otherThan(right))) === 'none';
    if (origin === 'stored') {
      if (isIgnored || (yield* varyAtEachRead(original, parts))) continue;
      throw refusal(forms, path, 'the change would alter how this untouched field reads');
    }
    if (isIgnored && (yield* effectOf(() => undefined)) === 'none')
      throw refusal(
        forms,
        path,
        'the schema computes this field or falls back to a value, so it would ignore the change',
      );
    const second = yield* effectOf(({ right }) => right);
    // A scaled number fails a second validation by chance, as when it leaves the range of the input.
    const isScaled = parts.some(({ left, right }) => typeof left === 'number' && typeof right === 'number');
    if (second === 'change' || (second === 'rejection' && isScaled))
      throw refusal(forms, path, 'the schema would transform the new value, which may be its output already');
  }
}

function* varyAtEachRead({ forms, bytes, output }: Original, parts: readonly Difference[]): Validating<boolean> {
  const varying = new Set(differences(output.value, yield* outputOf(forms, bytes)).map(({ at }) => at));
  return parts.every(({ at }) => varying.has(at));
}

/** Validates a value with other inputs at the paths of `parts`, and compares the output. */
function* effectOn(
  forms: ValueForms,
  { bytes, output }: Written,
  parts: readonly Difference[],
  inputOf: (part: Difference) => unknown,
): Validating<'none' | 'change' | 'rejection'> {
  let changes: Difference[];
  try {
    const probe = parts.reduce((value, part) => setAt(value, part.path, inputOf(part)), forms.decode(bytes));
    changes = differences(output, (yield forms.validate(probe)).value);
  } catch {
    return 'rejection';
  }
  if (changes.length === 0) return 'none';
  // A random id or a time changes by itself. This validation is the latest, so it sees every such change.
  const varying = new Set(differences(output, yield* outputOf(forms, bytes)).map(({ at }) => at));
  return changes.every(({ at }) => varying.has(at)) ? 'none' : 'change';
}

/** False for a property that only the output has. A part of a text that the schema parses counts as stored. */
function isStoredIn(value: unknown, [name, ...rest]: Path): boolean {
  if (name === undefined || !isContainer(value)) return true;
  return Object.hasOwn(value, name) && isStoredIn(value[name], rest);
}

function isMissing(value: unknown): boolean {
  return value === undefined || value === null;
}

function refusal(forms: ValueForms, path: Path, cause: string): InvalidValueError {
  return forms.refusal({ path, message: `${cause}; nothing was written, and bucket.raw can edit the stored form` });
}
