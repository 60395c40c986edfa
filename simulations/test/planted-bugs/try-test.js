/**
 * Runs one test against the compiled code. Reads its `file` and `title`, and the changed `sources`, as JSON from stdin.
 * Prints the test's `state` if it ran, and a `message` unless it passed.
 */
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { startVitest } from 'vitest/node';
import { root } from './compiled.js';

const { file, title, sources } = await json(process.stdin);
const escapedTitle = title.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
const vitest = await startVitest('test', [], {
  config: false,
  watch: false,
  // Tests may carry the tags that vitest.config.ts declares.
  strictTags: false,
  root: fileURLToPath(root),
  include: [file],
  testNamePattern: `${escapedTitle}$`,
  // The parent enforces the time limit, so that a slow run never counts as a catch. A thread ends with this process.
  testTimeout: 0,
  pool: 'threads',
  reporters: [{}],
  // Node.js must load the product itself, or the hooks would not see it.
  server: { deps: { external: [/\/packages\/[^/]+\/(?:src|dist)\//] } },
  setupFiles: [fileURLToPath(new URL('try-test-setup.js', import.meta.url))],
  provide: { sources },
});
process.stdout.write(JSON.stringify(resultOf(vitest.state.getTestModules()[0])));

function resultOf(testModule) {
  if (testModule === undefined) return { message: 'the file does not exist' };
  const [loadError] = testModule.errors();
  if (loadError !== undefined) return { message: firstLine(loadError) };
  const results = Array.from(testModule.children.allTests(), (test) => test.result());
  const ran = results.filter(({ state }) => state !== 'skipped');
  if (ran.length !== 1) return { message: `${ran.length} tests have this title` };
  const [{ state, errors }] = ran;
  return state === 'failed' ? { state, message: firstLine(errors[0]) } : { state };
}

function firstLine(error) {
  return stripVTControlCharacters(error.message).split('\n')[0];
}
