/**
 * Adds properties to an encoded value, as far as readers with the same schema cannot tell. Stateless.
 *
 * Standard Schema does not describe a schema's fields, so each addition is tried: the value is encoded, decoded and
 * validated with it. The functions are generators, so that a synchronous schema keeps a write synchronous.
 */
import type { InvalidValueError } from './invalid-value-error.ts';
import type { SchemaIssue } from './standard-schema.ts';
import type { Path } from './value-walk.ts';
import { differences, groupBy, pathText, setAt } from './value-walk.ts';

/** A property to set in a value. */
export interface Addition {
  readonly parent: Path;
  readonly name: string;
  readonly value: unknown;
  /** The property's path in the schema's output, if the output must show exactly this value. */
  readonly outputPath?: Path;
}

/** A bucket's codec and schema, applied to the values of one key. Each method throws for an invalid value. */
export interface ValueForms {
  /** The fields with a default that the schema is known to read from its input. All keys of the bucket share it. */
  readonly inputFields: Set<string>;
  refusal(issue: SchemaIssue): InvalidValueError;
  encode(value: unknown): Uint8Array;
  /** Returns a new copy at each call. */
  decode(bytes: Uint8Array): unknown;
  validate(value: unknown): Output | Promise<Output>;
}

interface Output {
  readonly value: unknown;
}

/** A computation that yields each validation, and continues with its result or its error. */
export type Validating<Result> = Generator<Output | Promise<Output>, Result, Output>;

/** Returns a promise only if a validation does. */
export function runValidating<Result>(steps: Validating<Result>, step = steps.next()): Result | Promise<Result> {
  let current = step;
  while (current.done !== true) {
    if (current.value instanceof Promise)
      return current.value.then(
        (output) => runValidating(steps, steps.next(output)),
        (error: unknown) => runValidating(steps, steps.throw(error)),
      );
    current = steps.next(current.value);
  }
  return current.value;
}

export function* outputOf(forms: ValueForms, bytes: Uint8Array): Validating<unknown> {
  return (yield forms.validate(forms.decode(bytes))).value;
}

/** Groups the additions that belong to one field of the schema, such as those in all elements of an array. */
export function byField(additions: readonly Addition[]): Addition[][] {
  return [...groupBy(additions, fieldOf).values()];
}

export function fieldOf({ parent, name }: Addition): string {
  return `${parent.length} ${name}`;
}

/** Returns `bytes` with each field that leaves the schema's output at `output`, in the first form that does. */
export function* withHarmless(
  forms: ValueForms,
  bytes: Uint8Array,
  output: unknown,
  fields: readonly Addition[][],
  formsOf = (field: Addition[]): Addition[][] => [field],
): Validating<Uint8Array> {
  const attempt = (accepted: Uint8Array, additions: readonly Addition[]) =>
    tryAdditions(forms, { bytes, output }, accepted, additions);
  const whole = fields.length > 1 ? yield* attempt(bytes, fields.flat()) : undefined;
  if (whole !== undefined) return whole;
  let accepted = bytes;
  for (const field of fields) {
    let extended: Uint8Array | undefined;
    for (const form of formsOf(field)) extended ??= yield* attempt(accepted, form);
    accepted = extended ?? accepted;
  }
  return accepted;
}

/** Returns the decoded value with the additions. */
export function decodeWith(forms: ValueForms, bytes: Uint8Array, additions: readonly Addition[]): unknown {
  return additions.reduce(
    (root, { parent, name, value }) => setAt(root, [...parent, name], value),
    forms.decode(bytes),
  );
}

/** Returns `accepted` with the additions, unless the codec or the schema refuses them, or the output changes. */
function* tryAdditions(
  forms: ValueForms,
  original: { readonly bytes: Uint8Array; readonly output: unknown },
  accepted: Uint8Array,
  additions: readonly Addition[],
): Validating<Uint8Array | undefined> {
  try {
    const candidate = forms.encode(decodeWith(forms, accepted, additions));
    const changes = differences(original.output, yield* outputOf(forms, candidate));
    if (changes.length === 0) return candidate;
    // A random id or a time elsewhere changes by itself. This validation is the latest, so it sees every such change.
    const varying = new Set(differences(original.output, yield* outputOf(forms, original.bytes)).map(({ at }) => at));
    if (!changes.every(({ at }) => varying.has(at))) return undefined;
    const pinned = additions.flatMap(({ outputPath }) => (outputPath === undefined ? [] : [pathText(outputPath)]));
    return changes.some(({ at }) => pinned.some((path) => at.startsWith(path))) ? undefined : candidate;
  } catch {
    return undefined;
  }
}
