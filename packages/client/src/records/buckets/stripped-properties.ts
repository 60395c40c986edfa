/**
 * The stored properties of one record that its schema has stripped, such as the fields of a newer version of the
 * application. A write that replaces the record after reading it puts them back.
 *
 * State: the record's latest stored value, the stripped names of each object in it, and the stored form of each object
 * that the application has received.
 */
import type { Addition, Validating, ValueForms } from './additions.ts';
import { byField, outputOf, withHarmless } from './additions.ts';
import { haveOtherIds, pairWithOutput, pairWithStored } from './element-pairs.ts';
import type { Container } from './value-walk.ts';
import { walkTogether } from './value-walk.ts';

export class StrippedProperties {
  #stored: unknown;
  readonly #names = new Map<Container, string[]>();
  readonly #storedForms = new Map<Container, Container>();

  /** Records a read, before the application can change `output`. Nothing else may refer to `stored`. */
  note(stored: unknown, output: unknown): void {
    this.#stored = stored;
    walkTogether(stored, output, {
      pair: pairWithOutput,
      visit: (part, shown) => {
        if (shown !== undefined) this.#storedForms.set(shown, part);
        if (Array.isArray(part)) return;
        // If a transform has renamed the object, any of its properties may have been stripped.
        const names = Object.keys(part).filter((name) => shown === undefined || !shows(shown, name));
        if (names.length > 0) this.#names.set(part, names);
      },
    });
  }

  /** Lists the stripped properties that a new value lacks. */
  missingFrom(value: unknown): Addition[] {
    const missing: Addition[] = [];
    if (this.#names.size === 0) return missing;
    const storedFormOf = (read: Container) => this.#storedForms.get(read);
    walkTogether(value, this.#stored, {
      // The record is the same whatever its id, but a nested object with another id has replaced the stored one.
      counterpartOf: (part, usual) =>
        storedFormOf(part) ?? (usual !== undefined && part !== value && haveOtherIds(part, usual) ? undefined : usual),
      pair: (written, stored) => pairWithStored(written, stored, storedFormOf),
      visit: (part, stored, parent) => {
        if (stored === undefined) return;
        for (const name of this.#names.get(stored) ?? [])
          if (!Object.hasOwn(part, name)) missing.push({ parent: [...parent], name, value: stored[name] });
      },
    });
    return missing;
  }
}

/**
 * Returns an encoded input with the stripped properties. It omits a property that would change the schema's output,
 * because the schema knows that property under another name, and the application has removed it.
 */
export function* withStripped(
  forms: ValueForms,
  bytes: Uint8Array,
  missing: readonly Addition[],
): Validating<Uint8Array> {
  if (missing.length === 0) return bytes;
  return yield* withHarmless(forms, bytes, yield* outputOf(forms, bytes), byField(missing));
}

/** An instance of a class may show a property through a getter of its prototype. */
function shows(output: Container, name: string): boolean {
  return Object.hasOwn(output, name) || (name in output && !(name in Object.prototype));
}
