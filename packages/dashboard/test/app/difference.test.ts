/** The comparison of two values in a key's history. */
import { expect, it } from 'vitest';
import { difference } from '../../src/app/key-history/difference.ts';
import { fromText } from '../../src/app/keys/bytes.ts';

const compare = (before: string, after: string) => difference(fromText(before), fromText(after));

it('finds a change in the middle of a long line, and shortens the rest', () => {
  const padding = '😀,'.repeat(5000);
  const same = { kind: 'same', text: `${'😀,'.repeat(39)} […] ${'😀,'.repeat(39)}` };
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

it('shows one changed character in a word of megabytes', () => {
  const padding = 'x'.repeat(2_000_000);
  const same = { kind: 'same', text: `${'x'.repeat(78)} […] ${'x'.repeat(78)}` };
  expect(compare(`${padding}A${padding}`, `${padding}B${padding}`)).toEqual([
    same,
    { kind: 'removed', text: 'A' },
    { kind: 'added', text: 'B' },
    same,
  ]);
});

it('keeps characters whole that share their first or last bytes', () => {
  expect(compare('é', 'è')).toMatchObject([{ text: 'é' }, { text: 'è' }]);
  expect(compare('é', 'ĩ')).toMatchObject([{ text: 'é' }, { text: 'ĩ' }]);
});

it('compares binary values in hex', () => {
  expect(compare('\0ab', '\0cb')).toMatchObject([{ text: '00 ' }, { text: '61 ' }, { text: '63 ' }, { text: '62 ' }]);
});

it.each([1000, 100_000])('shows the ends of %d words that all differ', (count) => {
  const ends = (word: string) => `${`${word} `.repeat(249)} […] ${` ${word}`.repeat(249)}`;
  expect(compare('a '.repeat(count), 'b '.repeat(count))).toEqual([
    { kind: 'removed', text: ends('a') },
    { kind: 'added', text: ends('b') },
    { kind: 'same', text: ' ' },
  ]);
});

it.each([
  ['same value as before', 'a', 'a'],
  ['text is not compared with a binary value', 'a', '\0'],
])('returns "%s" instead of a diff', (reason, before, after) => {
  expect(compare(before, after)).toBe(reason);
});
