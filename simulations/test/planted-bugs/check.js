/** Verifies that mutants still apply to the compiled code, without running them. */
import { Linter } from 'eslint';
import { changedSources } from './changed-sources.js';

const linter = new Linter();
const globals = Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, 'readonly']));
const config = { languageOptions: { globals }, rules: { 'no-undef': 'error' } };

/** Returns why the mutant does not apply, or undefined if it does. */
export function whyStale(mutant) {
  try {
    // An undeclared name would make the mutant throw instead of breaking its rule.
    const [problem] = Object.values(changedSources(mutant)).flatMap((source) => linter.verify(source, config));
    return problem?.message;
  } catch (error) {
    return (error.cause ?? error).message;
  }
}
