import { expect, it } from 'vitest';
import { canonicalHost } from '../src/internal.ts';

it.each([
  ['db-1.example', ['DB-1.Example', 'db-1.example.']],
  ['2001:db8::1', ['2001:0DB8:0:0:0:0:0:1', '[2001:db8::0:1]']],
  ['10.0.1.200', ['::ffff:10.0.1.200', '0:0:0:0:0:FFFF:a00:1c8']],
  ['127.0.0.1', ['localhost', '::1', '0::0001']],
])('gives the spellings of %s one form', (host, spellings) => {
  expect(new Set([host, ...spellings].map(canonicalHost))).toEqual(new Set([host]));
});

it.each(['127.0.0.2', ':::', 'db-1:45678', ''])('leaves "%s" as it is', (text) => {
  expect(canonicalHost(text)).toBe(text);
});
