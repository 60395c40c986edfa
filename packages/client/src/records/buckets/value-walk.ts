/**
 * Finds and compares the parts of two forms of one value, such as a schema's input and its output. Stateless.
 *
 * Only own properties count, so a name such as `__proto__` is data like any other.
 */
import { isDeepStrictEqual } from 'node:util';

/** An array, or an object whose content is its properties. A date, a map and a byte array are none. */
export type Container = Record<string, unknown>;

/** The names and array indexes that lead from the root of a value to a part of it. */
export type Path = readonly string[];

export interface Difference {
  readonly path: Path;
  /** The path as text, from `pathText`. */
  readonly at: string;
  readonly left: unknown;
  readonly right: unknown;
}

/** Lists the innermost paths at which two values differ. An absent property equals one that is `undefined`. */
export function differences(left: unknown, right: unknown): Difference[] {
  const found: Difference[] = [];
  const compare = (a: unknown, b: unknown, path: Path, ancestors: readonly Container[]): void => {
    if (isContainer(a) && isSameKind(a, b) && (!Array.isArray(a) || a.length === b['length'])) {
      if (ancestors.includes(a)) return;
      const inner = [...ancestors, a];
      for (const name of new Set([...Object.keys(a), ...Object.keys(b)]))
        if (memberOf(a, name) !== memberOf(b, name))
          compare(memberOf(a, name), memberOf(b, name), [...path, name], inner);
    } else if (!isDeepStrictEqual(a, b)) found.push({ path, at: pathText(path), left: a, right: b });
  };
  compare(left, right, [], []);
  return found;
}

/** Returns a text that begins with that of each enclosing path. */
export function pathText(path: Path): string {
  return path.map((name) => JSON.stringify(name)).join('');
}

export function valueAt(root: unknown, path: Path): unknown {
  return path.reduce((part, name) => (isContainer(part) ? memberOf(part, name) : undefined), root);
}

/** Changes `root` in place and returns it. For the empty path, it returns `value`. */
export function setAt(root: unknown, path: Path, value: unknown): unknown {
  const name = path.at(-1);
  if (name === undefined) return value;
  setMember(valueAt(root, path.slice(0, -1)) as Container, name, value);
  return root;
}

export function memberOf(container: Container, name: string): unknown {
  return Object.hasOwn(container, name) ? container[name] : undefined;
}

export function setMember(container: Container, name: string, value: unknown): void {
  if (name !== '__proto__') container[name] = value;
  else Object.defineProperty(container, name, { value, enumerable: true, writable: true, configurable: true });
}

export function isObject(value: unknown): value is Container {
  return typeof value === 'object' && value !== null;
}

export function isContainer(value: unknown): value is Container {
  return isObject(value) && (Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]');
}

export function isSameKind(container: Container, other: unknown): other is Container {
  return isContainer(other) && Array.isArray(container) === Array.isArray(other);
}

/** Whether an object or array is an instance of a class. Prototypes are counted, so that those of any realm pass. */
export function hasClass(value: object): boolean {
  return prototypeCount(value) > (Array.isArray(value) ? 2 : 1);
}

function prototypeCount(value: object): number {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null ? 0 : 1 + prototypeCount(prototype);
}

/** Returns a text that is the same for objects with equal values under `names`. It ignores nested objects. */
export function labelOf(value: unknown, names: readonly string[]): string {
  const parts = isContainer(value) ? names.map((name) => memberOf(value, name)) : [value];
  return parts.map((part) => (isObject(part) ? '' : String(part))).join('\0');
}

export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)?.push(item);
  }
  return groups;
}
