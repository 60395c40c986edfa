/**
 * The requests that manage tokens, their replies, and the encodings of both. Stateless.
 *
 * Invariants: each request is safe to retry; a request's index in `accessKinds` is its tag on the wire, so new ones are appended.
 */
import type { Reader, Writer } from '../codec.ts';
import { readKind } from '../key-value/fields.ts';
import type { TokenInfo } from './tokens.ts';
import { roles, TOKEN_PREFIXES_MAX, TOKEN_TABLE_BYTES_MAX, TOKENS_MAX } from './tokens.ts';

type TokenGrant = Omit<TokenInfo, 'createdAtMs'>;

/** @internal */
export type AccessRequest =
  | ({ readonly type: 'create'; readonly hash: string } & TokenGrant)
  | { readonly type: 'list' }
  /** Succeeds also if there is no such token. */
  | { readonly type: 'revoke'; readonly name: string }
  /** Ends the transitional mode on every node, permanently. */
  | { readonly type: 'enforce' }
  /** A node without peer links asks a member for the token table. It has the table of `version`, or 0. */
  | { readonly type: 'fetch'; readonly clusterId: string; readonly version: number };

/** The token table after the request, without the hashes. @internal */
export interface AccessReply {
  readonly type: 'access';
  readonly version: number;
  readonly isEnforced: boolean;
  readonly tokens: readonly TokenInfo[];
}

/** The reply to `fetch`. @internal */
export interface TokenTableReply {
  readonly type: 'token-table';
  /** The time since the metadata group last confirmed the table. */
  readonly ageMs: number;
  /** The encoded table; empty if it has the version that the sender has. */
  readonly table: Uint8Array;
}

const accessKinds = ['create', 'list', 'revoke', 'enforce', 'fetch'] as const;
/** Bounds decoding only, so that an invalid name or hash gets a refusal that explains it. */
const TEXT_BYTES_MAX = 1024;

export function writeAccessRequest(writer: Writer, request: AccessRequest): void {
  writer.u8(accessKinds.indexOf(request.type));
  switch (request.type) {
    case 'create':
      writeGrant(writer.text(request.hash), request);
      return;
    case 'revoke':
      writer.text(request.name);
      return;
    case 'fetch':
      writer.text(request.clusterId).uint(request.version);
      return;
    case 'list':
    case 'enforce':
      return;
  }
}

export function readAccessRequest(reader: Reader): AccessRequest {
  const type = readKind(reader, accessKinds);
  switch (type) {
    case 'create':
      return { type, hash: reader.text(TEXT_BYTES_MAX), ...readGrant(reader) };
    case 'revoke':
      return { type, name: reader.text(TEXT_BYTES_MAX) };
    case 'fetch':
      return { type, clusterId: reader.text(64), version: reader.uint() };
    case 'list':
    case 'enforce':
      return { type };
  }
}

export function writeAccessReply(writer: Writer, { version, isEnforced, tokens }: AccessReply): void {
  writer.uint(version).bool(isEnforced).list(tokens, writeTokenInfo);
}

export function readAccessReply(reader: Reader): AccessReply {
  const version = reader.uint();
  return { type: 'access', version, isEnforced: reader.bool(), tokens: reader.list(TOKENS_MAX, readTokenInfo) };
}

export function writeTokenTableReply(writer: Writer, { ageMs, table }: TokenTableReply): void {
  writer.uint(ageMs).bytes(table);
}

export function readTokenTableReply(reader: Reader): TokenTableReply {
  return { type: 'token-table', ageMs: reader.uint(), table: reader.bytes(TOKEN_TABLE_BYTES_MAX) };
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

function writeGrant(writer: Writer, { name, role, prefixes, expiresAtMs }: TokenGrant): void {
  writer.text(name).u8(roles.indexOf(role));
  writer.list(prefixes, (w, prefix) => w.bytes(prefix)).bool(expiresAtMs !== undefined);
  if (expiresAtMs !== undefined) writer.uint(expiresAtMs);
}

function readGrant(reader: Reader): TokenGrant {
  return {
    name: reader.text(TEXT_BYTES_MAX),
    role: readKind(reader, roles),
    prefixes: reader.list(TOKEN_PREFIXES_MAX, (r) => r.keptBytes(TOKEN_TABLE_BYTES_MAX)),
    ...(reader.bool() && { expiresAtMs: reader.uint() }),
  };
}
