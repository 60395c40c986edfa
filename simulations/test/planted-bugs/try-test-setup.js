/** The setup file of try-test.js: makes the test import the compiled code, with the changed sources in place. */
import { register } from 'node:module';
import { inject } from 'vitest';
import { root } from './compiled.js';

// Vitest runs this file again before each test file of a thread.
if (globalThis.hasMutantHooks !== true) {
  globalThis.hasMutantHooks = true;
  const sources = new Map(Object.entries(inject('sources')));
  register('./hooks.js', import.meta.url, { data: { root: root.href, sources } });
}
