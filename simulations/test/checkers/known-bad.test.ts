/** The checkers reject every known-bad input. `npm run mutants` shows that a weakened checker does not. */
import { expect, it } from 'vitest';
import * as checkers from '../../src/checkers/index.ts';
import { knownBad } from './known-bad.ts';

it.each(Object.entries(knownBad))('rejects %s', (_, complaints) => {
  expect(complaints(checkers)).not.toEqual([]);
});
