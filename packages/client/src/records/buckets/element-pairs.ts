/** Finds the elements of two arrays that are forms of the same element. Stateless. */
import { types } from 'node:util';
import type { Container } from './value-walk.ts';
import { isContainer, memberOf } from './value-walk.ts';

/** Returns `undefined` for an element that the rule does not pair. */
type Label = (element: Container) => unknown;

const ID_NAMES = ['id', '_id'];
const REFERENCE_NAME = /(?:Id|_id)$/;
/** Comparisons ignore what is nested deeper, so they end in a value with a cycle. */
const DEPTH_MAX = 8;

/** Pairs a schema's input with its output, which a transform may have sorted, filtered or changed. */
export function pairWithOutput(input: readonly unknown[], output: readonly unknown[]): Map<number, number> {
  if (input.length === output.length && input.every((element, at) => agrees(element, output[at])))
    return new Map(input.map((_, at) => [at, at]));
  const names = sharedNames(input, output);
  return pairBy(input, output, [(element) => contentOf(element, names), idOf, () => 'any']);
}

/**
 * Pairs the elements that an application writes with the stored ones. The first rule that applies decides:
 * 1. The element is the object that was read.
 * 2. It is an equal copy.
 * 3. It has the same id.
 * 4. It has no id, it has the same description, which no other element has, and the array keeps its order.
 */
export function pairWithStored(
  written: readonly unknown[],
  stored: readonly unknown[],
  storedFormOf: (read: Container) => Container | undefined,
): Map<number, number> {
  const names = sharedNames(written, stored);
  const pairs = pairBy(written, stored, [
    (element) => storedFormOf(element) ?? element,
    (element) => contentOf(element, names),
    idOf,
  ]);
  const describe: Label = (element) => (idOf(element) === undefined ? descriptionOf(element, names) : undefined);
  const described = indexesByLabel(stored, describe);
  const extended = new Map(pairs);
  for (const [description, indexes] of indexesByLabel(written, describe)) {
    const others = described.get(description);
    const at = indexes[0] as number;
    if (indexes.length === 1 && others?.length === 1 && !pairs.has(at)) extended.set(at, others[0] as number);
  }
  return keepsOrder(extended) ? extended : pairs;
}

/** Whether two objects have different ids, and so describe different things. */
export function haveOtherIds(left: Container, right: Container): boolean {
  const name = ID_NAMES.find((each) => isId(memberOf(left, each)) && isId(memberOf(right, each)));
  return name !== undefined && String(left[name]) !== String(right[name]);
}

/** Elements with the same label are paired in order, but only if both arrays have equally many unpaired ones. */
function pairBy(left: readonly unknown[], right: readonly unknown[], labels: readonly Label[]): Map<number, number> {
  const pairs = new Map<number, number>();
  for (const label of labels) {
    const candidates = indexesByLabel(right, label, new Set(pairs.values()));
    for (const [name, indexes] of indexesByLabel(left, label, new Set(pairs.keys()))) {
      const others = candidates.get(name);
      if (others?.length === indexes.length) indexes.forEach((at, rank) => pairs.set(at, others[rank] as number));
    }
  }
  return pairs;
}

function indexesByLabel(elements: readonly unknown[], label: Label, paired?: Set<number>): Map<unknown, number[]> {
  const groups = new Map<unknown, number[]>();
  elements.forEach((element, at) => {
    const name = isContainer(element) && paired?.has(at) !== true ? label(element) : undefined;
    if (name === undefined) return;
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name)?.push(at);
  });
  return groups;
}

function keepsOrder(pairs: ReadonlyMap<number, number>): boolean {
  const order = [...pairs].sort(([a], [b]) => a - b).map(([, other]) => other);
  return order.every((other, at) => other > (order[at - 1] ?? -1));
}

/** The names that occur in both arrays, at any depth. The schema has stripped or filled in the others. */
function sharedNames(left: readonly unknown[], right: readonly unknown[]): Set<string> {
  const namesIn = (value: unknown, depth: number): string[] =>
    isContainer(value) && depth <= DEPTH_MAX
      ? Object.entries(value).flatMap(([name, member]) => [name, ...namesIn(member, depth + 1)])
      : [];
  const others = new Set(namesIn(right, 0));
  return new Set(namesIn(left, 0).filter((name) => others.has(name)));
}

/** Returns a text that is equal for values that are equal in these properties. A date equals its stored text. */
function contentOf(value: unknown, names: ReadonlySet<string>, depth = 1): string {
  if (!isContainer(value)) return JSON.stringify(types.isDate(value) ? value : String(value));
  if (depth > DEPTH_MAX) return '';
  const compared = Object.keys(value).filter((name) => Array.isArray(value) || names.has(name));
  const members = compared.sort().map((name) => JSON.stringify(name) + contentOf(value[name], names, depth + 1));
  return `{${members.join()}}`;
}

function idOf(element: Container): string | undefined {
  const name = ID_NAMES.find((each) => isId(memberOf(element, each)));
  return name && String(element[name]);
}

/** An element's description is its strings, and its references such as `productId`. */
function descriptionOf(element: Container, names: ReadonlySet<string>): string | undefined {
  const describing = Object.keys(element).filter(
    (name) => names.has(name) && (typeof element[name] === 'string' || REFERENCE_NAME.test(name)),
  );
  return describing.length === 0 ? undefined : contentOf(element, new Set(describing));
}

/** Whether two values have no different scalars at the same path. */
function agrees(left: unknown, right: unknown, depth = 1): boolean {
  if (!isContainer(left) || !isContainer(right)) return !isScalar(left) || !isScalar(right) || left === right;
  return depth > DEPTH_MAX || Object.keys(left).every((name) => agrees(left[name], memberOf(right, name), depth + 1));
}

function isId(value: unknown): boolean {
  return value !== null && isScalar(value);
}

function isScalar(value: unknown): boolean {
  return value === null || (value !== undefined && typeof value !== 'object');
}
