/**
 * The _sample_ of an index's function: its result for a stand-in record, whose members are named by the steps that lead
 * to them, as in `.email.toLowerCase()`. A minifier changes a function's text and not its sample. A change of a helper
 * or of a captured variable usually changes the sample and not the text.
 *
 * State: whether each text that was sampled has ended in time.
 */
import { callWithin } from '../../adapters/call-within.ts';

/** Ends a function that follows the members of the stand-in for ever, or counts up to one of them. */
const STEPS_MAX = 256;
/** Ends a function whose loop waits for a value that the stand-in never has. */
const RUN_MS_MAX = 100;
/** The depth of a set of tuples. */
const DEPTH_MAX = 2;
const TEXTS_MAX = 10_000;

export type IndexFunction = (value: never) => unknown;

interface Run {
  stepsLeft: number;
  /** The member of the record that is `undefined`. */
  readonly absent: string | undefined;
  /** The members of the record that the function has read. */
  readonly read: Set<string>;
}

const endsByText = new Map<string, boolean>();

/** A time limit costs a thread, and programs create a closure per request. So only a text's first run has one. */
export function sampleOf(compute: IndexFunction, text: string): string {
  if (endsByText.has(text)) return endsByText.get(text) === true ? sampleWithoutLimit(compute) : 'endless';
  if (endsByText.size === TEXTS_MAX) endsByText.clear();
  const run = () => callWithin(RUN_MS_MAX, () => sampleWithoutLimit(compute));
  // The first run may be late only because the process was paused, or had to load something.
  const sample = run() ?? run();
  endsByText.set(text, sample !== undefined);
  return sample ?? 'endless';
}

/** A function that leaves the stand-in out, as for `user.deleted`, runs again without each member that it has read. */
function sampleWithoutLimit(compute: IndexFunction): string {
  const read = new Set<string>();
  const sample = resultOf(compute, { stepsLeft: STEPS_MAX, absent: undefined, read });
  if (sample !== '') return sample;
  const others = [...read].sort().map((absent) => resultOf(compute, { stepsLeft: STEPS_MAX, absent, read }));
  return others.filter((each) => each !== '' && each !== 'throws').join();
}

function resultOf(compute: IndexFunction, run: Run): string {
  try {
    const result = compute(standIn('', run) as never);
    // A promise is refused at the first record, and its rejection must not end the process.
    if (result instanceof Promise) result.catch(() => undefined);
    return textOf(result, 0);
  } catch {
    return 'throws';
  }
}

/** A value that has every member and method. It reads as its path, or as a small number that depends on the path. */
function standIn(path: string, run: Run): unknown {
  takeStep(run);
  const toPrimitive = (hint: string) => {
    takeStep(run);
    return hint === 'number' ? numberOf(path) : path;
  };
  const iterate = () => [standIn(`${path}.0`, run)].values();
  return new Proxy(() => undefined, {
    get(_, name) {
      if (name === Symbol.toPrimitive) return toPrimitive;
      if (name === Symbol.iterator) return iterate;
      if (typeof name === 'symbol' || name === 'then') return undefined;
      if (path === '') run.read.add(name);
      return path === '' && name === run.absent ? undefined : standIn(`${path}.${name}`, run);
    },
    apply: (_, __, given: unknown[]) => standIn(`${path}(${given.map((each) => textOf(each, 0)).join()})`, run),
  });
}

function takeStep(run: Run): void {
  run.stepsLeft -= 1;
  if (run.stepsLeft < 0) throw new RangeError('the sample takes too many steps');
}

/** An integer from 2 to 62, so that a loop up to it is short. */
function numberOf(path: string): number {
  return 2 + Buffer.from(path).reduce((sum, byte) => (sum * 31 + byte) % 61, 0);
}

/** Leaves out the text of a callback, which a minifier changes. */
function textOf(value: unknown, depth: number): string {
  if (value === undefined || value === null) return '';
  if (typeof value === 'function' && Reflect.get(value, Symbol.toPrimitive) === undefined) return 'function';
  if (!Array.isArray(value) && !(value instanceof Set)) return value instanceof Date ? 'date' : `${value as string}`;
  return depth === DEPTH_MAX ? '[]' : `[${Array.from(value, (each) => textOf(each, depth + 1)).join()}]`;
}
