/** Verifies that mutants still apply to the compiled code, without running them. */
import { Linter } from 'eslint';
import { locate } from './anchors.js';
import { changedSources } from './changed-sources.js';
import { testOf } from './named-test.js';

const linter = new Linter();
const globals = Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, 'readonly']));
const config = { languageOptions: { globals }, rules: { 'no-undef': 'error' } };

/** Returns why the mutant does not apply, or undefined if it does. */
export function whyStale(mutant) {
  try {
    if (mutant.test) testOf(mutant);
    // An undeclared name would make the mutant throw instead of breaking its rule.
    const [problem] = Object.values(changedSources(mutant)).flatMap((source) => linter.verify(source, config));
    return problem?.message;
  } catch (error) {
    return (error.cause ?? error).message;
  }
}

/** Describes the renames that the edits of an applicable mutant have followed. */
export function renamesOf({ edits }) {
  return edits.flatMap((edit) => {
    const { at, renames } = locate(edit);
    const pairs = at === edit.at ? [...renames] : [[edit.at, at], ...renames];
    return pairs.map(([before, now]) => `${before} is now ${now}`);
  });
}
