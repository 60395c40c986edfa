import { expect, test } from 'vitest';
import { complete } from '../src/repl/completion.ts';
import { layout } from './scripted-nodes.ts';

const sources = { client: { layout }, keysSeen: ['city', 'New York', 'cities'] };
const offers = (line: string): string[] => complete(line, sources)[0];

test.each([
  ['g', ['get ', 'groups ', 'group ']],
  ['get ci', ['cities ', 'city ']],
  ['get "N', ['"New York" ']],
  ['put city ', []],
  ['du --s', ['--separator ']],
  [
    'cas --',
    [
      '--absent ',
      '--version ',
      '--ttl ',
      '--lease ',
      '--keep-ttl ',
      '--lock ',
      '--fencing-token ',
      '--idempotency-key ',
      '--json ',
      '--timeout ',
      '--help ',
    ],
  ],
  ['lease ', ['grant ', 'list ', 'show ', 'keep ', 'revoke ']],
  ['mget city cit', ['cities ', 'city ']],
  ['watch ci --pr', ['--prefix ']],
  ['history ci', ['cities ', 'city ']],
  ['history city --s', ['--since ']],
  ['revert ci', ['cities ', 'city ']],
  ['lock a -- ls -', []],
  ['cas --version 3 ci', ['cities ', 'city ']],
  ['get --json ci', ['cities ', 'city ']],
  ['node ', ['n1 ', 'n2 ', 'n3 ']],
  ['group ', ['0 ', '1 ', '2 ']],
  ['timing o', ['on ', 'off ']],
  ['help ca', ['cas ']],
  ["put it's x; get ci", ['cities ', 'city ']],
  ['frob x', []],
])('offers the completions for "%s"', (line, expected) => {
  expect(offers(line)).toEqual(expected);
});

test('only the word being typed is replaced', () => {
  expect(complete('get ci', sources)[1]).toBe('ci');
});
