import { expect, it } from 'vitest';
import { mapKeyToBytes as bytes } from '@kvorum/common';
import { hiddenKinds, withoutAlias } from '@kvorum/common/internal';

const { named, owner } = hiddenKinds;
const nameOf = (length: number) => `3${'k'.repeat(length)}`;

it.each([1014, 1024])('the alias of a name of %i bytes stands for its named key', (length) => {
  expect(withoutAlias(bytes(owner + nameOf(length)))).toEqual(bytes(named + nameOf(length)));
});

it.each([
  ['an owner record', `${owner}{0123456789abcdef}`],
  ['a key within the limit', owner + nameOf(1013)],
  ['a long named key', named + nameOf(1024)],
])('%s is no alias', (_, key) => {
  expect(withoutAlias(bytes(key))).toEqual(bytes(key));
});
