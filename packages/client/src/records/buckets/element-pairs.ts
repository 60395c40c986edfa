/**
 * Finds the elements of two arrays that are forms of the same element, wherever they stand. Stateless.
 *
 * Each rule gives the unpaired elements a label. Elements with the same label are paired in order, but only if both
 * arrays have equally many of them.
 */
import type { Container } from './value-walk.ts';
import { isContainer, memberOf } from './value-walk.ts';

/** Returns `undefined` for an element that the rule does not pair. */
type Label = (element: Container) => unknown;

const ID_NAMES = ['id', '_id'];
const REFERENCE_NAME = /(?:Id|_id)$/;

/** Pairs a schema's input with its output, which a transform may have sorted, filtered or changed. */
export function pairWithOutput(input: readonly unknown[], output: readonly unknown[]): Map<number, number> {
  if (input.length === output.length && input.every((element, at) => agrees(element, output[at])))
    return new Map(input.map((_, at) => [at, at]));
  const names = sharedNames(input, output);
  return pairBy(input, output, [(element) => scalarsOf(element, names), () => 'any']);
}

/**
 * Pairs the elements that an application writes with the stored ones. An element is the stored one if it is the object
 * that was read, or else an equal copy, or else a changed copy. A changed copy has the same `id`, or without an `id`
 * the same strings and references, such as `productId`. The position proves nothing.
 */
export function pairWithStored(
  written: readonly unknown[],
  stored: readonly unknown[],
  storedFormOf: (read: Container) => Container | undefined,
): Map<number, number> {
  const names = sharedNames(written, stored);
  const idName = ID_NAMES.find((name) => names.includes(name));
  const identifying = (element: Container): string[] =>
    idName === undefined
      ? names.filter((name) => typeof memberOf(element, name) === 'string' || REFERENCE_NAME.test(name))
      : [idName];
  return pairBy(written, stored, [
    (element) => storedFormOf(element) ?? element,
    (element) => scalarsOf(element, names),
    (element) => scalarsOf(element, identifying(element)),
  ]);
}

/** Whether two objects have different ids, and so describe different things. */
export function haveOtherIds(left: Container, right: Container): boolean {
  const name = ID_NAMES.find((each) => isScalar(memberOf(left, each)) && isScalar(memberOf(right, each)));
  return name !== undefined && String(left[name]) !== String(right[name]);
}

function pairBy(left: readonly unknown[], right: readonly unknown[], labels: readonly Label[]): Map<number, number> {
  const pairs = new Map<number, number>();
  for (const label of labels) {
    const candidates = indexesByLabel(right, new Set(pairs.values()), label);
    for (const [name, indexes] of indexesByLabel(left, new Set(pairs.keys()), label)) {
      const others = candidates.get(name);
      if (others?.length === indexes.length) indexes.forEach((at, rank) => pairs.set(at, others[rank] as number));
    }
  }
  return pairs;
}

function indexesByLabel(elements: readonly unknown[], paired: Set<number>, label: Label): Map<unknown, number[]> {
  const groups = new Map<unknown, number[]>();
  elements.forEach((element, at) => {
    const name = isContainer(element) && !paired.has(at) ? label(element) : undefined;
    if (name === undefined) return;
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name)?.push(at);
  });
  return groups;
}

/** The names of the properties that occur in both arrays. */
function sharedNames(left: readonly unknown[], right: readonly unknown[]): string[] {
  const namesIn = (elements: readonly unknown[]) => new Set(elements.filter(isContainer).flatMap(Object.keys));
  const others = namesIn(right);
  return [...namesIn(left)].filter((name) => others.has(name));
}

function scalarsOf(element: Container, names: readonly string[]): string | undefined {
  const scalars = names.filter((name) => isScalar(memberOf(element, name)));
  return scalars.length === 0 ? undefined : JSON.stringify(scalars.map((name) => [name, String(element[name])]));
}

/** Whether two elements have no scalar property with different values. */
function agrees(left: unknown, right: unknown): boolean {
  if (!isContainer(left) || !isContainer(right)) return true;
  return Object.keys(left).every(
    (name) => !isScalar(left[name]) || !isScalar(memberOf(right, name)) || left[name] === right[name],
  );
}

function isScalar(value: unknown): boolean {
  return value === null || (value !== undefined && typeof value !== 'object');
}
