import { expect, it } from 'vitest';
import { brokenJson } from '../../src/app/keys/broken-json.ts';
import { fromText } from '../../src/app/keys/bytes.ts';

it.each([
  ['{"a":1}', '{"a":1', true],
  ['\r\n[1]', '', true],
  ['"text"', 'text', true],
  ['{"a":1}', '2', false],
  ['{a}', '{b', false],
  ['7', 'seven', false],
])('judges the edit from %j to %j', (before, after, isBroken) => {
  expect(brokenJson(fromText(before), fromText(after)) !== undefined).toBe(isBroken);
});
