/**
 * Turns on strict mode, in which every invariant is checked and a violation throws. Vitest and the programs that tests
 * start load this file before Kvorum. See packages/common/src/invariants.ts.
 *
 * The client and the gateway catch errors, so each of their violations also goes to a file that strict-tests.ts reads.
 */
// eslint-disable-next-line @typescript-eslint/no-require-imports -- Every version of Node.js can preload CommonJS.
const { appendFileSync } = require('fs');

globalThis[Symbol.for('kvorum.strict-mode')] = (violation) => {
  const file = process.env.INVARIANT_VIOLATIONS_FILE;
  if (file !== undefined) appendFileSync(file, `${violation.stack}\n`);
};
