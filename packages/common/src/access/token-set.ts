/**
 * The tokens and revocations of a cluster, as its token table and a backup hold them. Stateless.
 *
 * Invariant: a set holds hashes, never tokens. Its encoding is part of token table format 1 and backup format 3.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import { readKind } from '../encoding/fields.ts';
import type { TokenInfo } from './tokens.ts';
import { isTokenHash, isTokenName, roles, TOKEN_PREFIXES_MAX, TOKEN_TABLE_BYTES_MAX, TOKENS_MAX } from './tokens.ts';

export type TokenGrant = Omit<TokenInfo, 'createdAtMs'>;

/** @internal */
export interface HashedToken extends TokenInfo {
  readonly hash: string;
}

/** @internal */
export interface TokenSet {
  readonly tokens: readonly HashedToken[];
  /**
   * The fingerprints of the latest revoked tokens, so that neither a delayed `create` nor a restore can bring one back.
   */
  readonly revoked: readonly number[];
  /** The fingerprints of all initial admin tokens. Nodes keep their hashes in files, so these are never forgotten. */
  readonly seeded: readonly number[];
}

/** @internal */
export const REVOKED_TOKENS_MAX = 1024;
/** @internal */
export const SEEDED_TOKENS_MAX = 256;
/** Bounds decoding only, so that an invalid name or hash gets a refusal that explains it. */
export const TEXT_BYTES_MAX = 1024;

/** The first 48 bits of a token's hash. It identifies a token, and never authenticates one. @internal */
export function fingerprintOf(hash: string): number {
  return Number.parseInt(hash.slice(0, 12), 16);
}

/** The fingerprints of all tokens that are known to be revoked, oldest first. @internal */
export function revocationsOf({ tokens, revoked, seeded }: TokenSet): Set<number> {
  const present = new Set(tokens.map(({ hash }) => fingerprintOf(hash)));
  return new Set([...seeded.filter((each) => !present.has(each)), ...revoked]);
}

/** @internal */
export function writeTokenSet(writer: Writer, { tokens, revoked, seeded }: TokenSet): void {
  writer.list(tokens, (w, token) => writeTokenInfo(w.text(token.hash), token));
  for (const fingerprints of [revoked, seeded]) writer.list(fingerprints, (w, each) => w.uint(each));
}

/** @internal */
export function readTokenSet(reader: Reader): TokenSet {
  return {
    tokens: reader.list(TOKENS_MAX, readToken),
    revoked: reader.list(REVOKED_TOKENS_MAX, (r) => r.uint()),
    seeded: reader.list(SEEDED_TOKENS_MAX, (r) => r.uint()),
  };
}

function readToken(reader: Reader): HashedToken {
  const token = { hash: reader.text(64), ...readTokenInfo(reader) };
  if (!isTokenHash(token.hash) || !isTokenName(token.name)) throw new DecodeError('a token is malformed');
  return token;
}

/** @internal */
export function writeTokenInfo(writer: Writer, token: TokenInfo): void {
  writeGrant(writer, token);
  writer.uint(token.createdAtMs);
}

/** @internal */
export function readTokenInfo(reader: Reader): TokenInfo {
  return { ...readGrant(reader), createdAtMs: reader.uint() };
}

export function writeGrant(writer: Writer, { name, role, prefixes, expiresAtMs }: TokenGrant): void {
  writer.text(name).u8(roles.indexOf(role));
  writer.list(prefixes, (w, prefix) => w.bytes(prefix)).bool(expiresAtMs !== undefined);
  if (expiresAtMs !== undefined) writer.uint(expiresAtMs);
}

export function readGrant(reader: Reader): TokenGrant {
  return {
    name: reader.text(TEXT_BYTES_MAX),
    role: readKind(reader, roles),
    prefixes: reader.list(TOKEN_PREFIXES_MAX, (r) => r.keptBytes(TOKEN_TABLE_BYTES_MAX)),
    ...(reader.bool() && { expiresAtMs: reader.uint() }),
  };
}
