/** How the scans of released clients show long named keys. */
import { describe, expect, it } from 'vitest';
import type { ReplyBody, RequestBody, ScanQuery } from '@kvorum/common';
import { ANY_PAGE, dialectOf, mapKeyToBytes as bytes } from '@kvorum/common';
import { hiddenKinds, withoutAlias } from '@kvorum/common/internal';

const { named, owner, temporary } = hiddenKinds;
const NAMED_END = `${named.slice(0, -1)}o`;
const RECORD = `${owner}{0123456789abcdef}`;
const nameOf = (length: number) => `3${'k'.repeat(length)}`;
const LONG = named + nameOf(1024);
const ALIAS = owner + nameOf(1024);

function scan(start: string, end: string, keysMax = 1000): RequestBody {
  const query: ScanQuery = { ...ANY_PAGE, key: bytes(start), end: bytes(end), detail: 'values', keysMax };
  return { type: 'group', forward: true, request: { type: 'read', group: 1, query } };
}

function page(key: string, value: string, next?: string): ReplyBody {
  return {
    type: 'page',
    entries: [{ key: bytes(key), value: bytes(value), version: 1, expiresInMs: 5000 }],
    count: 1,
    next: next === undefined ? undefined : bytes(next),
    served: { node: 1, ballot: 1, revision: 1 },
  };
}

describe.each([13, 14])('client protocol %i', (version) => {
  const dialect = dialectOf(version);
  const exported = (reply: ReplyBody) => dialect.translateReply?.(scan(named, NAMED_END), reply);

  it.each([1013, 1014, 1024])('a name of %i bytes gets an alias only if its key exceeds the limit', (length) => {
    const key = named + nameOf(length);
    const shown = length === 1013 ? key : owner + nameOf(length);
    expect(exported(page(key, LONG))).toEqual(page(shown, LONG));
    expect(withoutAlias(bytes(shown))).toEqual(bytes(key));
  });

  it('a scan of an alias reads the stored key, and its owner record names the alias', () => {
    const reread = scan(ALIAS, `${ALIAS}\0`);
    expect(dialect.upgradeRequest(reread)).toEqual(scan(LONG, `${LONG}\0`));
    expect(dialect.translateReply?.(reread, page(LONG, 'link'))).toEqual(page(ALIAS, 'link'));
    const ofOwner = scan(RECORD, RECORD.replace('}', '~'), 1);
    expect(dialect.translateReply?.(ofOwner, page(RECORD, LONG))).toEqual(page(RECORD, ALIAS));
  });

  it.each([1014, 1015, 1024])('a cursor at a name of %i bytes fits 1,025 bytes, and resumes there', (length) => {
    const next = named + nameOf(length);
    const cursor = length === 1014 ? next : nameOf(length);
    expect(exported(page(LONG, '', next))).toEqual(page(ALIAS, '', cursor));
    expect(dialect.upgradeRequest(scan(cursor, NAMED_END))).toEqual(scan(next, NAMED_END));
  });

  it('a scan that pauses after a key of full length resumes at the next possible key', () => {
    expect(exported(page(LONG, '', `${LONG}\0`))).toEqual(page(ALIAS, '', `${nameOf(1023)}l`));
  });

  it.each([
    ['a backup at a long key', scan(LONG, temporary), page(LONG, '', LONG)],
    ['a backup at an owner record', scan(RECORD, temporary), page(RECORD, LONG, LONG)],
    ['a scan of visible keys', scan(nameOf(1023), 'z'), page(nameOf(1023), LONG)],
  ])('%s is not translated', (_, asked, reply) => {
    expect(dialect.upgradeRequest(asked)).toBe(asked);
    expect(dialect.translateReply?.(asked, reply)).toBe(reply);
  });
});
