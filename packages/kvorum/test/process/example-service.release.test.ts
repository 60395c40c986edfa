/** Runs the tests of examples/signup in the checkout. ../install runs the service from the tarball. */
import { exec } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('the example service compiles, and passes its own tests', async () => {
  const cwd = fileURLToPath(new URL('../../../../examples/signup', import.meta.url));
  const { stdout } = await promisify(exec)('npm test', { cwd });
  expect(stdout).toMatch(/ pass [1-9]\d*\n. fail 0$/m);
});
