/**
 * Tokens, their roles, and the credential of a connection. Stateless.
 *
 * A token is `kvorum_` and 32 random bytes in base64url. The cluster stores only its hash, the SHA-256 of that text in
 * hex.
 */

/** In wire order, so new roles are appended. @internal */
export const roles = ['admin', 'writer', 'reader', 'monitor'] as const;

/**
 * Each role includes the next: `admin` manages the cluster and its tokens, `writer` writes, `reader` reads, `monitor`
 * sees the status.
 */
export type Role = (typeof roles)[number];

/** An access token's name, rights and lifetime, without its secret. */
export interface TokenInfo {
  /** Unique in the cluster: 1 to 64 letters, digits, dots, underscores and hyphens. */
  readonly name: string;
  readonly role: Role;
  /** The token may use only keys that begin with one of these. Empty allows all keys. */
  readonly prefixes: readonly Uint8Array[];
  /** In milliseconds since the Unix epoch. Absent if the token never expires. */
  readonly expiresAtMs?: number | undefined;
  readonly createdAtMs: number;
}

/** A token of a backup that a restore has not added. */
export interface SkippedToken {
  readonly name: string;
  /**
   * `revoked`: the cluster has revoked it. `name-taken`: the cluster has another token of that name. `maybe-revoked`:
   * the cluster has revoked more tokens than it remembers.
   */
  readonly reason: 'revoked' | 'name-taken' | 'maybe-revoked';
}

/** What the other end of a connection has presented. */
export type Credential =
  | { readonly type: 'anonymous' }
  | { readonly type: 'token'; readonly hash: string }
  /**
   * A verified node certificate. `mayClaim` tells whether it is valid for a host. `host` is the first name in the
   * certificate, for logs.
   */
  | { readonly type: 'node'; readonly host?: string | undefined; mayClaim(host: string): boolean };

/** The `security` field of a node's status. */
export interface SecurityStatus {
  readonly mode: 'open' | 'transitional' | 'secured';
  /** Whether the node refuses to start without certificates. */
  readonly enforced: boolean;
  /** 0 while the node has no token table. */
  readonly tokenTableVersion: number;
  /** The time since the metadata group last confirmed the node's token table. Absent while the node has none. */
  readonly tokenTableAgeMs?: number | undefined;
}

/** @internal */
export const TOKENS_MAX = 1000;
/** @internal */
export const TOKEN_PREFIXES_MAX = 32;
/** The size of the encoded token table. @internal */
export const TOKEN_TABLE_BYTES_MAX = 256 * 1024;

/** The last time that a `Date` can hold. */
const TIME_MS_MAX = 8.64e15;

/** @internal */
export function isTokenName(text: string): boolean {
  return /^[A-Za-z0-9._-]{1,64}$/.test(text);
}

/** @internal */
export function isTokenHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

/** Returns why these properties are invalid for a token; undefined if they are valid. @internal */
export function tokenProblem(
  { name, role, prefixes, expiresAtMs }: Omit<TokenInfo, 'createdAtMs'>,
  keyBytesMax: number,
): string | undefined {
  if (!isTokenName(name)) return 'a token name must have 1 to 64 letters, digits, dots, underscores or hyphens';
  if (!roles.includes(role)) return `the role must be one of ${roles.join(', ')}`;
  if (prefixes.length > 0 && role !== 'writer' && role !== 'reader') {
    return `prefixes cannot restrict the role ${role}; omit them, or use the role writer or reader`;
  }
  if (prefixes.length > TOKEN_PREFIXES_MAX) return `a token can have at most ${TOKEN_PREFIXES_MAX} prefixes`;
  if (prefixes.some(({ length }) => length === 0)) return 'a prefix is empty; omit the prefixes to allow all keys';
  if (prefixes.some(({ length }) => length > keyBytesMax)) return `a prefix can have at most ${keyBytesMax} bytes`;
  if (expiresAtMs !== undefined && !(Number.isInteger(expiresAtMs) && expiresAtMs > 0 && expiresAtMs <= TIME_MS_MAX)) {
    return 'the expiry must be a valid time, in whole milliseconds since the Unix epoch';
  }
  return undefined;
}
