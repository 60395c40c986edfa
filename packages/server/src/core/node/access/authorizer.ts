/**
 * Decides what a credential may do, from this node's copy of the token table. Stateless.
 *
 * Invariants: every decision is local, so it needs no quorum; no refusal quotes a token, a hash or a key.
 */
import type { Clock, Credential, RequestBody } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import { fingerprintOf, tryDecode } from '@kvorum/common/internal';
import type { SecurityOptions } from '../node-options.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal } from '../../messages/replies.ts';
import type { ExpiringTokens } from './expiring-tokens.ts';
import type { Rank } from './rules.ts';
import { includes, isWithin, rankFor } from './rules.ts';
import type { TableCopy } from './table-copy.ts';
import type { Token } from './token-table.ts';
import { initialAdmin } from './token-table.ts';

const SHOWN_PREFIXES_MAX = 5;
const SHOWN_PREFIX_LENGTH_MAX = 64;

const NO_TOKEN = refusal(
  'unauthenticated',
  'this request needs a token, sent over TLS; use --ca-file and --token-file, or the header "Authorization: Bearer TOKEN"',
);
const UNKNOWN = refusal('unauthenticated', 'the token is unknown; ask an admin for one ("kvorum token create")');
export const UNVERIFIABLE = refusal(
  'unauthenticated',
  'the token is unknown to this node, whose token table is stale because it cannot reach the metadata leader; use another node',
);
const REVOKED = refusal('unauthenticated', 'the token has been revoked; ask an admin for a new one');
const STALE = refusal(
  'unauthenticated',
  "this node's token table is stale because it cannot reach the metadata leader, so tokens may only monitor; " +
    'use another node, restore the quorum, or act with a node certificate (--security-dir)',
);
const OPEN = refusal(
  'unsupported',
  'this node runs without security, so it has no tokens; create certificates with "kvorum security init", and restart it with --security-dir',
);
const OTHER_HOST = refusal(
  'forbidden',
  'the node certificate is not valid for the advertised host; issue one for that host with "kvorum security issue"',
);

export class Authorizer {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #security: SecurityOptions | undefined;
  readonly #copy: TableCopy;
  readonly #expiring: ExpiringTokens;
  readonly #initialAdmin: Token | undefined;

  constructor(
    clock: Pick<Clock, 'wallMs'>,
    security: SecurityOptions | undefined,
    copy: TableCopy,
    expiring: ExpiringTokens,
  ) {
    this.#clock = clock;
    this.#security = security;
    this.#copy = copy;
    this.#expiring = expiring;
    this.#initialAdmin =
      security?.initialAdminHash === undefined ? undefined : initialAdmin(security.initialAdminHash, 0);
  }

  /** Whether the node serves only TLS connections with credentials. */
  get isSecured(): boolean {
    return this.#copy.isEnforced || this.#security?.mode === 'secured';
  }

  /** Returns the refusal of a request, or undefined if the credential allows it. */
  authorize(credential: Credential, body: RequestBody): Refused | undefined {
    if (body.type === 'access' && this.#security === undefined) return OPEN;
    switch (credential.type) {
      case 'anonymous':
        return this.isSecured || body.type === 'access' ? NO_TOKEN : undefined;
      case 'node':
        return body.type === 'check-in' && !credential.mayClaim(body.address.host) ? OTHER_HOST : undefined;
      case 'token': {
        const token = this.#identify(credential.hash);
        return 'code' in token ? token : this.#authorizeToken(token, body);
      }
    }
  }

  /** Whether the credential is a token whose role allows no writes. */
  isReadOnly(credential: Credential): boolean {
    const token = this.tokenOf(credential);
    return token !== undefined && !includes(token.role, 'writer');
  }

  /** Names the credential for the log. */
  describe(credential: Credential): string {
    if (credential.type === 'anonymous') return 'anonymous client';
    if (credential.type === 'node') return `node certificate of ${credential.host ?? 'an unnamed host'}`;
    const token = this.#find(credential.hash);
    if (token !== undefined) return `token ${token.name}`;
    const revoked = this.#copy.revokedNameOf(credential.hash);
    return revoked === undefined ? 'invalid token' : `revoked token ${revoked}`;
  }

  tokenOf(credential: Credential): Token | undefined {
    return credential.type === 'token' ? this.#find(credential.hash) : undefined;
  }

  #find(hash: string): Token | undefined {
    if (this.#copy.table.version > 0) return this.#copy.find(hash);
    return hash === this.#initialAdmin?.hash ? this.#initialAdmin : undefined;
  }

  #identify(hash: string): Token | Refused {
    const token = this.#find(hash);
    if (token === undefined) {
      if (this.#copy.table.revoked.includes(fingerprintOf(hash))) return REVOKED;
      return this.#copy.isStale ? UNVERIFIABLE : UNKNOWN;
    }
    if (token.expiresAtMs === undefined) return token;
    const nowMs = this.#clock.wallMs();
    if (nowMs >= token.expiresAtMs)
      return refusal('unauthenticated', `token ${token.name} has expired; ask an admin for a new one`);
    this.#expiring.onUse(token, nowMs);
    return token;
  }

  #authorizeToken({ name, role, prefixes }: Token, body: RequestBody): Refused | undefined {
    const needed = rankFor(body);
    if (!includes(role, needed)) {
      return refusal('forbidden', `token ${name} has the role ${role}, and this request needs ${describeRank(needed)}`);
    }
    if (prefixes.length > 0 && !isWithin(body, prefixes)) {
      const remedy = 'keep keys, lock names and ranges within one of them, or use another token';
      return refusal(
        'forbidden',
        `the request reaches outside the key prefixes of token ${name} (${showPrefixes(prefixes)}); ${remedy}`,
      );
    }
    return needed !== 'monitor' && this.#copy.isStale ? STALE : undefined;
  }
}

/** Renders the first few prefixes, quoted and cut, so that a refusal stays one short line. */
function showPrefixes(prefixes: readonly Uint8Array[]): string {
  const shown = prefixes.slice(0, SHOWN_PREFIXES_MAX).map((prefix) => {
    const text = tryDecode(() => decodeUtf8(prefix));
    if (text === undefined) return 'a binary one';
    return `${JSON.stringify(text.slice(0, SHOWN_PREFIX_LENGTH_MAX))}${text.length > SHOWN_PREFIX_LENGTH_MAX ? '...' : ''}`;
  });
  const more = prefixes.length - shown.length;
  return `${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

function describeRank(rank: Rank): string {
  return rank === 'node' ? 'a node certificate' : `the role ${rank}`;
}
