/**
 * The requests that manage tokens, their replies, and the encodings of both. Stateless.
 *
 * Invariants: each request is safe to retry; a request's index in `accessKinds` is its tag on the wire, so new ones are
 * appended.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { readKind } from '../encoding/fields.ts';
import type { TokenGrant, TokenSet } from './token-set.ts';
import {
  readGrant,
  readTokenInfo,
  readTokenSet,
  TEXT_BYTES_MAX,
  writeGrant,
  writeTokenInfo,
  writeTokenSet,
} from './token-set.ts';
import type { SkippedToken, TokenInfo } from './tokens.ts';
import { TOKEN_TABLE_BYTES_MAX, TOKENS_MAX } from './tokens.ts';

/** @internal */
export type AccessRequest =
  | ({ readonly type: 'create'; readonly hash: string } & TokenGrant)
  | { readonly type: 'list' }
  /** Revokes a token. Succeeds even if there is no such token. */
  | { readonly type: 'revoke'; readonly name: string }
  /** Ends the transitional mode on every node, permanently. */
  | { readonly type: 'enforce' }
  /**
   * A node without peer links asks a member for the token table. `version` is that of the sender's table, or 0 if it
   * has none.
   */
  | { readonly type: 'fetch'; readonly clusterId: string; readonly version: number }
  /** Reads the tokens with their hashes, and the revocations. */
  | { readonly type: 'backup' }
  /** Merges the result of `backup` into the token table. */
  | { readonly type: 'restore'; readonly dryRun: boolean; readonly set: TokenSet }
  /** Like `restore`, but first removes the tokens with these fingerprints, and records no revocation of them. */
  | {
      readonly type: 'replace';
      readonly dryRun: boolean;
      readonly set: TokenSet;
      readonly withdrawn: readonly number[];
    };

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
  /** The encoded table; empty if the requester already has this version. */
  readonly table: Uint8Array;
}

/** The reply to `backup`. @internal */
export interface TokenSetReply {
  readonly type: 'token-set';
  readonly set: TokenSet;
}

/** What a merge does besides adding tokens. @internal */
export interface TokenMerge {
  /** The names of the cluster's tokens that the backup revokes. */
  readonly revoked: readonly string[];
  readonly skipped: readonly SkippedToken[];
  /**
   * Present if the sender's token is among the revoked. It stays valid under this name, briefly, until the sender
   * revokes it.
   */
  readonly senderName: string | undefined;
}

/** The reply to `restore` and `replace`. @internal */
export interface TokenMergeReply extends TokenMerge {
  readonly type: 'token-merge';
  readonly version: number;
}

const accessKinds = ['create', 'list', 'revoke', 'enforce', 'fetch', 'backup', 'restore', 'replace'] as const;
const skipReasons = ['revoked', 'name-taken', 'maybe-revoked'] as const;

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
    case 'restore':
    case 'replace':
      writeTokenSet(writer.bool(request.dryRun), request.set);
      if (request.type === 'replace') writer.list(request.withdrawn, (w, each) => w.uint(each));
      return;
    case 'list':
    case 'enforce':
    case 'backup':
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
    case 'restore':
      return { type, dryRun: reader.bool(), set: readTokenSet(reader) };
    case 'replace':
      return {
        type,
        dryRun: reader.bool(),
        set: readTokenSet(reader),
        withdrawn: reader.list(TOKENS_MAX, (r) => r.uint()),
      };
    case 'list':
    case 'enforce':
    case 'backup':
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

export function writeTokenMergeReply(writer: Writer, { version, revoked, skipped, senderName }: TokenMergeReply): void {
  writer.uint(version).list(revoked, (w, name) => w.text(name));
  writer.list(skipped, (w, { name, reason }) => w.text(name).u8(skipReasons.indexOf(reason)));
  writer.text(senderName ?? '');
}

export function readTokenMergeReply(reader: Reader): TokenMergeReply {
  return {
    type: 'token-merge',
    version: reader.uint(),
    revoked: reader.list(TOKENS_MAX, (r) => r.text(TEXT_BYTES_MAX)),
    skipped: reader.list(TOKENS_MAX, (r) => ({ name: r.text(TEXT_BYTES_MAX), reason: readKind(r, skipReasons) })),
    senderName: reader.text(TEXT_BYTES_MAX) || undefined,
  };
}
