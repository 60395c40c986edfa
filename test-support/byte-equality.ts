/**
 * A setup file: lets `toEqual` and its relatives recognize equal bytes with one native comparison. Vitest would compare
 * each byte as a property, which takes seconds for a megabyte.
 */
import { expect } from 'vitest';

/** Returns undefined for any other pair, which leaves the verdict to Vitest. */
function haveEqualBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined;
  return a.constructor === b.constructor && Buffer.compare(a, b) === 0 ? true : undefined;
}

// A setup file runs before each test file, but a process keeps its testers.
const IS_ADDED = Symbol.for('kvorum.byte-equality');
if (!(IS_ADDED in globalThis)) {
  globalThis[IS_ADDED] = true;
  expect.addEqualityTesters([haveEqualBytes]);
}
