import { TOKEN_TABLE_BYTES_MAX, TOKENS_MAX } from '@kvorum/common';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hashOf } from '@kvorum/test-support/core/secured-cluster';
import type { Token, TokenTable } from '../../../../src/core/node/access/token-table.ts';
import {
  decodeTable,
  encodeTable,
  initialAdmin,
  NO_TABLE,
  withoutToken,
  withSeed,
  withToken,
} from '../../../../src/core/node/access/token-table.ts';

function reader(name: string, secret = name, prefixes: Uint8Array[] = []): Token {
  return { name, role: 'reader', prefixes, createdAtMs: 1, hash: hashOf(secret) };
}

function tryAdding(table: TokenTable, token: Token): TokenTable {
  const next = withToken(table, token);
  return 'code' in next ? table : next;
}

describe('the token table', () => {
  it('has idempotent edits, keeps names unique, and never takes a removed token back', () => {
    const edit = fc.tuple(
      fc.constantFrom('create', 'revoke', 'seed'),
      fc.constantFrom('admin', 'a'),
      fc.constantFrom(...'wxyz'),
    );
    const property = fc.property(fc.array(edit, { maxLength: 12 }), (edits) => {
      let table = NO_TABLE;
      const removed = new Set<string>();
      for (const [type, name, secret] of edits) {
        const apply = (before: TokenTable): TokenTable => {
          if (type === 'create') return tryAdding(before, reader(name, secret));
          return type === 'revoke' ? withoutToken(before, name) : withSeed(before, initialAdmin(hashOf(secret), 1));
        };
        const next = apply(table);
        for (const token of table.tokens) if (!next.tokens.includes(token)) removed.add(token.hash);
        expect(apply(next)).toBe(next);
        expect(next.tokens.filter(({ hash }) => removed.has(hash))).toEqual([]);
        expect(new Set(next.tokens.map((token) => token.name)).size).toBe(next.tokens.length);
        expect(decodeTable(encodeTable(next))).toEqual(next);
        table = next;
      }
    });
    fc.assert(property, { seed: 41, numRuns: 200 });
  });

  it('is bounded in tokens, and keeps a place for an initial admin', () => {
    const table = { ...NO_TABLE, tokens: Array.from({ length: TOKENS_MAX - 1 }, (_, place) => reader(`t${place}`)) };
    expect(withToken(table, reader('more'))).toMatchObject({ code: 'too-large' });
    expect(decodeTable(encodeTable(withSeed(table, initialAdmin(hashOf('admin'), 1))))?.tokens).toHaveLength(
      TOKENS_MAX,
    );
  });

  it('is bounded in bytes', () => {
    const prefixes = Array.from({ length: 32 }, () => new Uint8Array(1024));
    const table = [...'abcdefghij'].reduce((before, name) => tryAdding(before, reader(name, name, prefixes)), NO_TABLE);
    expect(table.tokens).toHaveLength(7);
    expect(encodeTable(table).length).toBeLessThan(TOKEN_TABLE_BYTES_MAX);
  });

  it('never seeds a hash again, however many tokens are revoked after it', () => {
    const admin = initialAdmin(hashOf('admin'), 1);
    let table = withoutToken(withSeed(NO_TABLE, admin), 'admin');
    for (let count = 0; count < 1100; count += 1) {
      table = withoutToken({ ...table, tokens: [reader('a', `${count}`)] }, 'a');
    }
    expect(withSeed(table, admin)).toBe(table);
    expect(decodeTable(encodeTable(table))).toEqual(table);
  });

  it('does not decode when it is cut short or holds a malformed token', () => {
    const bytes = encodeTable(tryAdding(NO_TABLE, reader('a')));
    for (let length = 0; length < bytes.length; length += 1)
      expect(decodeTable(bytes.subarray(0, length))).toBeUndefined();
    expect(decodeTable(encodeTable({ ...NO_TABLE, tokens: [reader('a\nb')] }))).toBeUndefined();
  });
});
