/**
 * Turns on strict mode, in which every invariant is checked and a violation throws. Vitest and the servers that tests
 * start load this file before Kvorum. See packages/consensus/src/invariant.ts.
 */
globalThis[Symbol.for('kvorum.strict-mode')] = true;
