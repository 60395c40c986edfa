/** The violations of invariants that strict-mode.cjs has recorded for the tests of this process. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

export const STRICT_MODE = fileURLToPath(new URL('strict-mode.cjs', import.meta.url));
export const VIOLATIONS_FILE = path.join(tmpdir(), `kvorum-violations-${process.pid}`);

/** Returns the stacks of the violations since the last call, which then no longer fail the test. */
export function takeViolations(): string {
  if (!existsSync(VIOLATIONS_FILE)) return '';
  const stacks = readFileSync(VIOLATIONS_FILE, 'utf8');
  rmSync(VIOLATIONS_FILE);
  return stacks;
}
