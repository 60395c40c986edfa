/**
 * A deep copy of a value that the application holds, and may therefore change. An instance of a class is copied as a
 * plain object of its own properties. An object without such content, such as a map or a URL, is not copied.
 *
 * State: the object that each part of the copy stands for, and the state that each instance had.
 */
import { inspect, types } from 'node:util';
import type { Container } from './value-walk.ts';
import { hasClass, isContainer, isObject, setMember } from './value-walk.ts';

/** Stands for a reference to an enclosing object. */
const CYCLE = Symbol('cycle');
const WHOLE = { depth: Infinity, maxArrayLength: Infinity, maxStringLength: Infinity } as const;

export class ValueCopy {
  readonly value: unknown;
  readonly #originals = new Map<unknown, object>();
  readonly #states = new Map<unknown, string>();

  constructor(original: unknown) {
    this.value = this.#copy(original, []);
  }

  /** The application's objects. */
  get originals(): Iterable<object> {
    return this.#originals.values();
  }

  /** Whether some part may have private fields. */
  get hidesState(): boolean {
    return [...this.#states.keys()].some(isContainer);
  }

  originalOf(part: unknown): object | undefined {
    return this.#originals.get(part);
  }

  /** Returns a text that changes with all that an instance shows; `undefined` for any other part. */
  stateOf(part: unknown): string | undefined {
    return this.#states.get(part);
  }

  /** The whole copy as text. */
  describe(): string {
    return inspect(this.value, WHOLE);
  }

  #copy(original: unknown, ancestors: object[]): unknown {
    if (!isObject(original)) return original;
    if (ancestors.includes(original)) return CYCLE;
    let copy: object = original;
    if (types.isDate(original)) copy = new Date(original);
    else if (isContainer(original)) copy = this.#copyMembers(original, ancestors);
    this.#originals.set(copy, original);
    if (hasClass(original)) this.#states.set(copy, stateOf(original));
    return copy;
  }

  #copyMembers(original: Container, ancestors: object[]): object {
    ancestors.push(original);
    const copy = Array.isArray(original) ? Array.from(original, (element) => this.#copy(element, ancestors)) : {};
    if (!Array.isArray(original))
      for (const name of Object.keys(original)) setMember(copy, name, this.#copy(original[name], ancestors));
    ancestors.pop();
    return copy;
  }
}

/** Private fields show only through getters, `toString` and `toJSON`. */
function stateOf(instance: object): string {
  if (types.isDate(instance)) return String(instance.getTime());
  if (ArrayBuffer.isView(instance))
    return Buffer.from(instance.buffer, instance.byteOffset, instance.byteLength).toString('latin1');
  const { toJSON, toString } = instance as Partial<Record<'toJSON' | 'toString', () => unknown>>;
  const shown = [toJSON, toString].map((method) => {
    try {
      return method?.call(instance);
    } catch {
      return undefined;
    }
  });
  return inspect([instance, shown], { ...WHOLE, showHidden: true, getters: true });
}
