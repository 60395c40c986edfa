/**
 * Names the function of an index, so that programs can tell whether they compute the same values. Stateless.
 *
 * The _identity_ is `v` and a digest of the definition's `version`, if it has one. Otherwise it is `s`, a digest of the
 * function's _sample_, `.` and a digest of its text. The sample is the function's result for a stand-in record, whose
 * members are named by the steps that lead to them, as in `.email.toLowerCase()`. A minifier changes the text and not
 * the sample. A change of a helper or of a captured variable usually changes the sample and not the text.
 */
import { hash } from 'node:crypto';
import { callWithin } from '../../adapters/call-within.ts';

const DIGEST_DIGITS = 12;
/** Ends a function that follows the members of the stand-in for ever, or counts up to one of them. */
const STEPS_MAX = 256;
/** Ends a loop that no longer touches the stand-in, and so takes no steps. */
const SAMPLE_MS_MAX = 50;
/** The depth of a set of tuples. */
const DEPTH_MAX = 2;
/** The sample of a function that throws or does not end. */
const NO_RESULT = 'throws';

type IndexFunction = (value: never) => unknown;

const identities = new WeakMap<IndexFunction, string>();

export function identityOfVersion(version: string | number): string {
  return `v${digestOf(String(version))}`;
}

/** `compute` is the declared function, bound to its definition. */
export function identityOfFunction(declared: IndexFunction, compute: IndexFunction): string {
  let identity = identities.get(declared);
  if (identity === undefined) {
    identity = `s${digestOf(sampleOf(compute))}.${digestOf(declared.toString())}`;
    identities.set(declared, identity);
  }
  return identity;
}

/** False if the versions or the samples differ. Otherwise only the stored entries can tell. */
export function mayBeEqual(identity: string, other: string): boolean {
  return identity[0] !== other[0] || identity.startsWith(other.slice(0, 1 + DIGEST_DIGITS));
}

/** The first call may be late only because the process was paused, or had to load something. */
function sampleOf(compute: IndexFunction): string {
  const sample = () => resultForStandIn(compute);
  return callWithin(SAMPLE_MS_MAX, sample) ?? callWithin(SAMPLE_MS_MAX, sample) ?? NO_RESULT;
}

function resultForStandIn(compute: IndexFunction): string {
  try {
    const result = compute(standIn('', { left: STEPS_MAX }) as never);
    // A promise is refused at the first record, and its rejection must not end the process.
    if (result instanceof Promise) result.catch(() => undefined);
    return textOf(result, 0);
  } catch {
    return NO_RESULT;
  }
}

/** A value that has every member and method. It reads as its path, or as a number that depends on the path. */
function standIn(path: string, steps: { left: number }): unknown {
  takeStep(steps);
  const toPrimitive = (hint: string) => {
    takeStep(steps);
    return hint === 'number' ? Number.parseInt(digestOf(path), 16) / 1000 : path;
  };
  const iterate = () => [standIn(`${path}.0`, steps)].values();
  return new Proxy(() => undefined, {
    get(_, name) {
      if (name === Symbol.toPrimitive) return toPrimitive;
      if (name === Symbol.iterator) return iterate;
      return typeof name === 'symbol' || name === 'then' ? undefined : standIn(`${path}.${name}`, steps);
    },
    apply: (_, __, given: unknown[]) => standIn(`${path}(${given.map((each) => textOf(each, 0)).join()})`, steps),
  });
}

function takeStep(steps: { left: number }): void {
  steps.left -= 1;
  if (steps.left < 0) throw new RangeError('the sample takes too many steps');
}

/** Leaves out the text of a callback, which a minifier changes. */
function textOf(value: unknown, depth: number): string {
  if (value === undefined || value === null) return '';
  if (typeof value === 'function' && !isStandIn(value)) return 'function';
  if (!Array.isArray(value) && !(value instanceof Set)) return value instanceof Date ? 'date' : `${value as string}`;
  return depth === DEPTH_MAX ? '[]' : `[${Array.from(value, (each) => textOf(each, depth + 1)).join()}]`;
}

function isStandIn(value: object): boolean {
  return (value as Record<symbol, unknown>)[Symbol.toPrimitive] !== undefined;
}

function digestOf(text: string): string {
  return hash('sha256', text).slice(0, DIGEST_DIGITS);
}
