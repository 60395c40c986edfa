/**
 * The token table of a cluster, its encoding and its edits. Stateless.
 *
 * Invariants: the table holds hashes, never tokens; names and hashes are unique; its encoding fits
 * `TOKEN_TABLE_BYTES_MAX`. Edits are idempotent: one that has nothing to do returns the same object. The caller numbers
 * the versions.
 *
 * Encoding:
 * - The format (1 byte, 1), the table's version (`uint`), and whether the cluster is enforced.
 * - Per token: the SHA-256 of its text in hex, its name, role and prefixes, any expiry, and the time of its creation.
 * - The first 48 bits of the hashes of the last 1,024 revoked tokens, and of all initial admin tokens, so that none of
 *   them is added again.
 */
import type { Reader } from '@kvorum/common';
import { decodeAll, OtherFormat, TOKEN_TABLE_BYTES_MAX, TOKENS_MAX, Writer } from '@kvorum/common';
import type { HashedToken, TokenSet } from '@kvorum/common/internal';
import {
  fingerprintOf,
  readTokenSet,
  REVOKED_TOKENS_MAX,
  SEEDED_TOKENS_MAX,
  tryDecode,
  writeTokenSet,
} from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import { limitRefusal, refusal } from '../../messages/replies.ts';

export type Token = HashedToken;

export interface TokenTable extends TokenSet {
  /** Grows with each edit; 0 before the first. */
  readonly version: number;
  readonly isEnforced: boolean;
}

export const NO_TABLE: TokenTable = { version: 0, isEnforced: false, tokens: [], revoked: [], seeded: [] };

const FORMAT = 1;
/** Kept free by `create`, so that revoking and seeding always fit. */
const RESERVED_BYTES = 16 * 1024;
/** Versions stop growing here, which only a forged table can reach. */
export const VERSION_MAX = 2 ** 52;

export function initialAdmin(hash: string, createdAtMs: number): Token {
  return { name: 'admin', role: 'admin', prefixes: [], createdAtMs, hash };
}

export function withToken(table: TokenTable, token: Token): TokenTable | Refused {
  const { name, hash } = token;
  const namesake = table.tokens.find((each) => each.name === name);
  if (namesake?.hash === hash) return table;
  if (namesake !== undefined) {
    return refusal('bad-request', `a token named ${name} exists already; revoke it, or choose another name`);
  }
  if (hasSeen(table, hash)) return refusal('bad-request', 'this secret has been used before; create a new token');
  if (token.expiresAtMs !== undefined && token.expiresAtMs <= token.createdAtMs) {
    return refusal('bad-request', 'the expiry is in the past; choose a later time, or check the clocks');
  }
  const next = { ...table, tokens: [...table.tokens, token] };
  // One slot is reserved for an initial admin token.
  if (next.tokens.length < TOKENS_MAX && encodeTable(next).length <= TOKEN_TABLE_BYTES_MAX - RESERVED_BYTES)
    return next;
  return limitRefusal(
    'table-full',
    `the token table is full with ${table.tokens.length} tokens; revoke expired or unused ones`,
  );
}

export function withoutToken(table: TokenTable, name: string): TokenTable {
  const token = table.tokens.find((each) => each.name === name);
  if (token === undefined) return table;
  const revoked = [...table.revoked, fingerprintOf(token.hash)].slice(-REVOKED_TOKENS_MAX);
  return { ...table, tokens: table.tokens.filter((each) => each !== token), revoked };
}

/** Adds the initial admin token, replacing any token of the same name, unless the table has held it before. */
export function withSeed(table: TokenTable, admin: Token): TokenTable {
  if (hasSeen(table, admin.hash) || table.seeded.length === SEEDED_TOKENS_MAX) return table;
  const rest = withoutToken(table, admin.name);
  if (rest.tokens.length === TOKENS_MAX) return table;
  return { ...rest, tokens: [...rest.tokens, admin], seeded: [...rest.seeded, fingerprintOf(admin.hash)] };
}

export function withEnforcement(table: TokenTable): TokenTable {
  return table.isEnforced ? table : { ...table, isEnforced: true };
}

function hasSeen({ tokens, revoked, seeded }: TokenTable, hash: string): boolean {
  const fingerprint = fingerprintOf(hash);
  return tokens.some((each) => each.hash === hash) || revoked.includes(fingerprint) || seeded.includes(fingerprint);
}

export function encodeTable(table: TokenTable): Uint8Array {
  const writer = new Writer().u8(FORMAT).uint(table.version).bool(table.isEnforced);
  writeTokenSet(writer, table);
  return writer.finish();
}

/** Throws a DecodeError. */
export function readTable(reader: Reader): TokenTable {
  const format = reader.u8();
  if (format !== FORMAT) throw new OtherFormat('a token table', format, FORMAT);
  return {
    version: reader.uint(VERSION_MAX),
    isEnforced: reader.bool(),
    ...readTokenSet(reader),
  };
}

/** Returns undefined unless the bytes are a valid table. */
export function decodeTable(bytes: Uint8Array): TokenTable | undefined {
  if (bytes.length > TOKEN_TABLE_BYTES_MAX) return undefined;
  return tryDecode(() => decodeAll(bytes, readTable));
}
