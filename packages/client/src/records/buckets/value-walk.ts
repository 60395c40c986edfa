/**
 * Walks and compares two forms of one value, such as a schema's input and its output. Stateless.
 *
 * Only own properties count, so a name such as `__proto__` is data like any other.
 */
import { isDeepStrictEqual } from 'node:util';

/** An array, or an object whose content is its properties. A date, a map and a byte array are none. */
export type Container = Record<string, unknown>;

/** The names and array indexes that lead from the root of a value to a part of it. */
export type Path = readonly string[];

export interface Walk {
  /** Returns the index in `right` of each element of `left` that has a counterpart there. */
  pair(left: readonly unknown[], right: readonly unknown[]): ReadonlyMap<number, number>;
  /** Chooses the counterpart of a container. Default: the container at the same path. */
  counterpartOf?(left: Container, atSamePath: Container | undefined): Container | undefined;
  /** The paths change after the call. */
  visit(left: Container, right: Container | undefined, leftPath: Path, rightPath: Path): void;
}

/** Visits each container in `left`, with its counterpart in `right`. */
export function walkTogether(left: unknown, right: unknown, walk: Walk): void {
  const leftPath: string[] = [];
  const rightPath: string[] = [];
  const ancestors: Container[] = [];
  const descend = (part: unknown, atSamePath: unknown): void => {
    if (!isContainer(part) || ancestors.includes(part)) return;
    const usual = isSameKind(part, atSamePath) ? atSamePath : undefined;
    const other = walk.counterpartOf === undefined ? usual : walk.counterpartOf(part, usual);
    walk.visit(part, other, leftPath, rightPath);
    const pairs = Array.isArray(part) && Array.isArray(other) && part.some(isContainer) && walk.pair(part, other);
    ancestors.push(part);
    for (const name of Object.keys(part)) {
      if (!isContainer(part[name])) continue;
      const otherName = pairs === false ? name : String(pairs.get(Number(name)));
      leftPath.push(name);
      rightPath.push(otherName);
      descend(part[name], other && memberOf(other, otherName));
      leftPath.pop();
      rightPath.pop();
    }
    ancestors.pop();
  };
  descend(left, right);
}

export interface Difference {
  /** The path as text, from `pathText`. */
  readonly at: string;
  /** Whether both values have something at the path. */
  readonly isConflict: boolean;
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
    } else if (!isDeepStrictEqual(a, b))
      found.push({ at: pathText(path), isConflict: a !== undefined && b !== undefined });
  };
  compare(left, right, [], []);
  return found;
}

/** Returns a text that begins with that of each enclosing path. */
export function pathText(path: Path): string {
  return path.map((name) => JSON.stringify(name)).join('');
}

export function isContainer(value: unknown): value is Container {
  if (typeof value !== 'object' || value === null) return false;
  return Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]';
}

export function memberOf(container: Container, name: string): unknown {
  return Object.hasOwn(container, name) ? container[name] : undefined;
}

function isSameKind(container: Container, other: unknown): other is Container {
  return isContainer(other) && Array.isArray(container) === Array.isArray(other);
}
