/** The comparison of two values in a key's history. */
import { expect, it } from 'vitest';
import { difference } from '../../src/app/key-history/difference.ts';
import { fromText } from '../../src/app/keys/bytes.ts';

const compare = (before: string, after: string) => difference(fromText(before), fromText(after));

it('finds a change in the middle of a long line, and shortens the rest', () => {
  const padding = '😀,'.repeat(5000);
  const same = { kind: 'same', text: `${'😀,'.repeat(40)} […] ${'😀,'.repeat(40)}` };
  expect(compare(`${padding}10${padding}`, `${padding}25${padding}`)).toEqual([
    same,
    { kind: 'removed', text: '10' },
    { kind: 'added', text: '25' },
    same,
  ]);
});

it('shows added line breaks and invisible characters', () => {
  expect(compare('a\nb', 'a\nb\u202e\n')).toEqual([
    { kind: 'same', text: 'a\nb' },
    { kind: 'added', text: '\\u{202e}↵\n' },
  ]);
});

it.each([
  ['same value as before', 'a', 'a'],
  ['binary values are not compared', 'a', '\0'],
  ['too large to compare', 'a'.repeat(64 * 1024 + 1), 'a'],
  ['too many differences to show', 'a '.repeat(30_000), 'b '.repeat(30_000)],
])('returns "%s" instead of a diff', (reason, before, after) => {
  expect(compare(before, after)).toBe(reason);
});
