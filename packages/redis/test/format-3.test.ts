/** The check of restores and imports agrees with what the gateway's encoders write. */
import { readFileSync } from 'node:fs';
import { hasRedisFormat3 } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { fixturePath } from '@kvorum/test-support/fixture';
import { chunkKeyOf } from '../src/data/chunks.ts';
import { encodeItems } from '../src/data/items.ts';
import { databasePrefix } from '../src/data/names.ts';
import { headKeyOf } from '../src/data/pages.ts';
import { headerOf, streamOf } from '../src/data/stream.ts';
import { encodeLink, encodeValue } from '../src/data/value.ts';
import { toBytes } from '../src/resp/reply.ts';

const id = '{0123456789abcdef}';
const link = encodeLink({ id, type: 'string', isExtended: true });
const trimmed = { ...streamOf(), removedCount: 1n };
const isNew = ([key, value]: string[]) => hasRedisFormat3(toBytes(key), toBytes(value));

it.each([
  ['a link of format 3', 'key', link],
  ['a whole stream with counters', 'key', encodeValue(trimmed)],
  ['the head of a stream with counters', headKeyOf(id), encodeItems(['1:a:', '7', headerOf(trimmed), '0', ''])],
  ['a long name in database 1', databasePrefix(1) + 'k'.repeat(1024), ''],
])('%s is recognized as format 3', (_, ...entry) => {
  expect(isNew(entry)).toBe(true);
});

it('values of format 2, and user data that resembles format 3, are not recognized as format 3', () => {
  const released = Object.entries<string>(JSON.parse(readFileSync(fixturePath('redis-values-2.json'), 'utf8')));
  const lookalikes = [
    ['key', encodeValue(link)],
    ['key', encodeValue(encodeValue(trimmed))],
    [chunkKeyOf(id, 'name'), link],
    [headKeyOf(id), 'no:head'],
  ];
  expect([...released, ...lookalikes].filter(isNew)).toEqual([]);
});
