/** Restoring tokens: the rules of merge-tokens.ts, and the requests on clusters in memory. */
import type { RequestBody } from '@kvorum/common';
import { TOKENS_MAX } from '@kvorum/common';
import type { TokenSet } from '@kvorum/common/internal';
import { fingerprintOf, revocationsOf, REVOKED_TOKENS_MAX } from '@kvorum/common/internal';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  access,
  Caller,
  create,
  formSecured,
  hashOf,
  list,
  manage,
  outcome,
  read,
  restart,
  revoke,
  token,
} from '@kvorum/test-support/core/secured-cluster';
import { mergeTokens } from '../../../../src/core/node/access/merge-tokens.ts';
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

const reader = (name: string, secret = name): Token => ({
  name,
  role: 'reader',
  prefixes: [],
  createdAtMs: 1,
  hash: hashOf(secret),
});
const tableOf = (...tokens: Token[]): TokenTable => ({ ...NO_TABLE, tokens });
const seededWith = (secret: string, table = NO_TABLE): TokenTable => withSeed(table, initialAdmin(hashOf(secret), 1));
const FULL_LIST = Array.from({ length: REVOKED_TOKENS_MAX }, (_, place) => place);

function merged(table: TokenTable, backup: TokenSet, sender?: string) {
  const result = mergeTokens(table, backup, sender && hashOf(sender), 1000);
  if ('code' in result) throw new Error(result.message);
  return result;
}

describe("merging a backup's tokens", () => {
  it('lets every revocation win, keeps the other tokens of the cluster, and can be repeated', () => {
    const edit = fc.tuple(
      fc.constantFrom('create', 'revoke', 'seed'),
      fc.constantFrom('admin', 'a', 'b'),
      fc.constantFrom(...'vwxyz'),
    );
    const table = fc.array(edit, { maxLength: 8 }).map((edits) =>
      edits.reduce((before, [type, name, secret]) => {
        if (type !== 'create') return type === 'seed' ? seededWith(secret, before) : withoutToken(before, name);
        const next = withToken(before, reader(name, secret));
        return 'code' in next ? before : next;
      }, NO_TABLE),
    );
    const property = fc.property(table, table, (target, backup) => {
      const { table: next, merge } = merged(target, backup);
      const revocations = new Set([...revocationsOf(target), ...revocationsOf(backup)]);
      const isValid = ({ hash }: Token): boolean => !revocations.has(fingerprintOf(hash));
      expect(revocationsOf(next)).toEqual(revocations);
      expect(next.tokens.every(isValid)).toBe(true);
      expect(next.tokens).toEqual(expect.arrayContaining(target.tokens.filter(isValid)));
      const missing = backup.tokens.filter(({ hash }) => !next.tokens.some((each) => each.hash === hash));
      expect(merge.skipped.map(({ name }) => name)).toEqual(missing.map(({ name }) => name));
      expect(new Set(next.tokens.map(({ name }) => name)).size).toBe(next.tokens.length);
      expect(merged(next, backup).table).toBe(next);
    });
    fc.assert(property, { seed: 41, numRuns: 500 });
  });

  it("keeps the cluster's token when names collide, unless the backup has revoked that token", () => {
    expect(merged(seededWith('new'), seededWith('old')).merge.skipped).toEqual([
      { name: 'admin', reason: 'name-taken' },
    ]);
    const { table, merge } = merged(seededWith('old'), seededWith('new', seededWith('old')));
    expect(table.tokens).toMatchObject([{ name: 'admin', hash: hashOf('new') }]);
    expect(merge).toMatchObject({ revoked: ['admin'], skipped: [] });
  });

  it('revokes a first admin token however long ago the backup revoked it, and never seeds it again', () => {
    const backup = { ...withoutToken(seededWith('admin'), 'admin'), revoked: FULL_LIST };
    for (const target of [seededWith('admin'), NO_TABLE]) {
      const { table } = merged(target, backup);
      expect(seededWith('admin', table).tokens).toEqual([]);
      expect(decodeTable(encodeTable(table))).toEqual(table);
      expect(merged(table, backup).table).toBe(table);
    }
  });

  it("skips the backup's tokens as maybe-revoked if the cluster's revocation list is full", () => {
    const { table, merge } = merged({ ...NO_TABLE, revoked: FULL_LIST }, tableOf(reader('a')));
    expect(table.tokens).toEqual([]);
    expect(merge.skipped).toEqual([{ name: 'a', reason: 'maybe-revoked' }]);
  });

  it('fits a backup with the most tokens into a new cluster, and throws beyond the count or size limit', () => {
    const backup = tableOf(...Array.from({ length: TOKENS_MAX - 1 }, (_, place) => reader(`t${place}`)));
    const { table } = merged(seededWith('admin'), backup);
    expect(table.tokens).toHaveLength(TOKENS_MAX);
    expect(() => merged(table, tableOf(reader('more')))).toThrow('cannot hold 1001 tokens');
    const prefixes = Array.from({ length: 32 }, () => new Uint8Array(1024));
    const large = (names: string) => tableOf(...[...names].map((name) => ({ ...reader(name), prefixes })));
    expect(() => merged(large('abcd'), large('efgh'))).toThrow('cannot hold 8 tokens');
  });

  it("keeps the caller's token for five minutes if the backup revokes it, and no longer when repeated", () => {
    const backup = withoutToken(seededWith('admin'), 'admin');
    const { table, merge } = merged(seededWith('admin'), backup, 'admin');
    expect(table.tokens).toMatchObject([{ name: merge.senderName, expiresAtMs: 301_000 }]);
    expect(mergeTokens(table, backup, hashOf('admin'), 2000)).toMatchObject({ table });
    expect(merged(NO_TABLE, table).table.tokens).toEqual([]);
  });
});

describe('token backup and restore requests', () => {
  const backup = access({ type: 'backup' });
  const restore = (set: TokenSet, dryRun = false): RequestBody => access({ type: 'restore', dryRun, set });

  it('carry tokens and revocations to every node of another cluster, across a restart', () => {
    const [source, target] = [formSecured(1), formSecured()];
    manage(source, 1, create('app', 'reader'), create('second', 'admin'), revoke('admin'));
    const saved = new Caller(source, 1, token('second')).ask(backup);
    if (saved.type !== 'token-set') throw new Error(saved.type);
    expect(outcome(target, 2, token('admin'), restore(saved.set, true))).toBe('token-merge');
    expect(outcome(target, 2, token('app'), read)).toBe('unauthenticated');
    expect(outcome(target, 2, token('second'), list)).toBe('unauthenticated');
    manage(target, 2, create('operator', 'admin'));
    expect(outcome(target, 2, token('operator'), restore(saved.set))).toBe('token-merge');
    restart(target, 1);
    for (const port of [1, 2, 3]) {
      expect(outcome(target, port, token('app'), read)).toBe('value');
      expect(outcome(target, port, token('admin'), list)).toBe('unauthenticated');
    }
  });

  it('are refused for a writer or an invalid token', () => {
    const cluster = formSecured(1);
    manage(cluster, 1, create('app', 'writer'));
    for (const body of [backup, restore(NO_TABLE, true), restore(NO_TABLE)]) {
      expect(outcome(cluster, 1, token('app'), body)).toBe('forbidden');
    }
    const invalid = tableOf({ ...reader('a'), prefixes: [new Uint8Array()] });
    expect(outcome(cluster, 1, token('admin'), restore(invalid))).toBe('bad-request');
  });
});
