/**
 * Runs tests against the compiled code. Reads JSON from stdin: the `tests`, each with its `file` and `title`, and the
 * changed `sources`. Prints a result for each test: its `state` if it ran, and a `message` unless it passed.
 */
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { startVitest } from 'vitest/node';
import { root } from './compiled.js';

const { tests, sources } = await json(process.stdin);
const escapedTitles = tests.map(({ title }) => title.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
const vitest = await startVitest('test', [], {
  config: false,
  watch: false,
  // Tests may carry the tags that vitest.config.ts declares.
  strictTags: false,
  root: fileURLToPath(root),
  include: tests.map(({ file }) => file),
  testNamePattern: `(?:${escapedTitles.join('|')})$`,
  // The parent enforces the time limit, so that a slow run never counts as a catch. A thread ends with this process.
  testTimeout: 0,
  pool: 'threads',
  // All files share one thread, which loads the product once.
  isolate: false,
  maxWorkers: 1,
  reporters: [{}],
  // Node.js must load the product itself, or the hooks would not see it.
  server: { deps: { external: [/\/packages\/[^/]+\/(?:src|dist)\//] } },
  setupFiles: [fileURLToPath(new URL('try-test-setup.js', import.meta.url))],
  // Any one of a test's seeds may be the one that catches the mutant.
  env: { COMPLETE: '1' },
  provide: { sources },
});
process.stdout.write(JSON.stringify(tests.map(resultOf)));

function resultOf({ file, title }) {
  const testModule = vitest.state.getTestModules().find(({ relativeModuleId }) => relativeModuleId === file);
  if (testModule === undefined) return { message: 'the file does not exist' };
  const [loadError] = testModule.errors();
  if (loadError !== undefined) return { message: firstLine(loadError) };
  const named = [...testModule.children.allTests()].filter((test) => fullNameOf(test).endsWith(title));
  const ran = named.map((test) => test.result()).filter(({ state }) => state !== 'skipped');
  if (ran.length !== 1) return { message: `${ran.length} tests have this title` };
  const [{ state, errors }] = ran;
  return state === 'failed' ? { state, message: firstLine(errors[0]) } : { state };
}

function fullNameOf({ name, parent }) {
  return parent.type === 'module' ? name : `${fullNameOf(parent)} ${name}`;
}

function firstLine(error) {
  return stripVTControlCharacters(error.message).split('\n')[0];
}
