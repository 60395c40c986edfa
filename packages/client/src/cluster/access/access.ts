/**
 * The public types of token management.
 */
import type { Role, TokenInfo } from '@kvorum/common';
import type { SkippedToken } from '@kvorum/common/internal';
import type { ClusterOptions } from '../cluster.ts';

/** The argument of `tokens.create`. */
export interface TokenRequest {
  /** Unique in the cluster: 1 to 64 letters, digits, dots, hyphens and underscores. */
  readonly name: string;
  /** The role, which determines the operations that the token allows. */
  readonly role: Role;
  /**
   * Limits a reader or writer to the keys that start with one of these. An empty list is an error. Default: all keys.
   */
  readonly prefixes?: readonly (string | Uint8Array)[] | undefined;
  /**
   * If true, a prefix may end in a letter or a digit. A token for `user1` then also allows the keys of `user12`.
   * Default: false.
   */
  readonly allowOverlap?: boolean | undefined;
  /** When the token expires, in milliseconds since the Unix epoch. Default: never. */
  readonly expiresAtMs?: number | undefined;
}

/** The result of `tokens.create`. */
export interface CreatedToken extends TokenInfo {
  /** The secret. The cluster stores only its hash, so it cannot be retrieved later. */
  readonly token: string;
}

/** The result of `tokens.revoke`. */
export interface RevokeResult {
  /** False if no token had this name. */
  readonly existed: boolean;
}

/** What a backup or a restore has done about tokens. */
export type TokenReport =
  | { readonly status: 'saved'; readonly tokens: number; readonly revocations: number }
  | {
      readonly status: 'restored';
      /** How many of the backup's tokens the cluster has now. */
      readonly tokens: number;
      readonly revocations: number;
      /** The names of the cluster's tokens that the backup has revoked. */
      readonly revoked: readonly string[];
      readonly skipped: readonly SkippedToken[];
      /** Whether this client's token is among the revoked, so that its further calls fail. */
      readonly ownTokenRevoked: boolean;
    }
  | {
      readonly status: 'omitted';
      readonly reason: 'not-requested' | 'not-admin' | 'not-secured' | 'not-in-backup';
      /** A readable explanation of why the tokens were left out, and of the consequence. */
      readonly message: string;
    };

/** The result of `cluster.enforceSecurity`. */
export interface EnforceResult {
  /** False if security was enforced already. */
  readonly changed: boolean;
}

/**
 * Token management. Every method needs the role `admin` or a node certificate, and a majority of the metadata group. A
 * change resolves once the nodes that the client reaches have learned it.
 */
export interface Tokens {
  /**
   * Generates a token, and registers its hash.
   *
   * @returns The token's details and its secret, which cannot be retrieved later.
   * @throws `bad-request` if the name is taken. After the outcome `unknown`, use another name. Revoke the first
   *   one only if `list` shows that this call created it.
   */
  create(request: TokenRequest, options?: ClusterOptions): Promise<CreatedToken>;
  /** Lists the tokens, including expired ones, without their secrets. */
  list(options?: ClusterOptions): Promise<readonly TokenInfo[]>;
  /**
   * Deletes a token. Nodes close the connections that use it. After revoking the first admin token, also delete
   * `admin.token.sha256` from the host folders, or a new cluster that starts with them accepts that token.
   *
   * @returns Whether a token had this name. An unknown name is not an error.
   * @throws `bad-request` if `name` is malformed, or is a token's secret.
   */
  revoke(name: string, options?: ClusterOptions): Promise<RevokeResult>;
}
