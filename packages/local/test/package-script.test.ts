import { expect, it } from 'vitest';
import { waitsForKvorum } from '../src/package-script.ts';

it.each([
  ['kvorum', true],
  ["'kvorum'", true],
  ['"kvorum"', true],
  ['kvorum local --no-prompt > log 2>&1', true],
  ['tsc && TZ=UTC node_modules/.bin/kvorum local --no-prompt', true],
  ['kvorum local --no-prompt &', false],
  ['kvorum local --no-prompt > log 2>&1 & sleep 5', false],
  ['nohup kvorum local --no-prompt &', false],
  ['setsid -f kvorum local --no-prompt', false],
  ['node start-kvorum.js', false],
  ['', false],
])('the shell of the script "%s" waits for Kvorum: %s', (script, waits) => {
  expect(waitsForKvorum(script)).toBe(waits);
});
