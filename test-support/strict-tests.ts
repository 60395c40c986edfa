/**
 * A setup file: puts the tests, and the Node.js programs that they start, in strict mode. A violated invariant fails
 * the running test, whichever of those processes it occurs in, even if it is caught.
 */
import { afterAll, afterEach } from 'vitest';
import './strict-mode.cjs';
import { STRICT_MODE, takeViolations, VIOLATIONS_FILE } from './violations.ts';

const preload = `--require ${JSON.stringify(STRICT_MODE)}`;
const options = process.env['NODE_OPTIONS'] ?? '';
if (!options.includes(preload)) process.env['NODE_OPTIONS'] = `${options} ${preload}`;
process.env['INVARIANT_VIOLATIONS_FILE'] = VIOLATIONS_FILE;

function failOnViolations(): void {
  const violations = takeViolations();
  if (violations !== '') throw new Error(violations);
}

afterEach(failOnViolations);
afterAll(failOnViolations);
