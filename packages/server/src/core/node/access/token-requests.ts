/**
 * Serves authorized `access` requests, at any member. Stateless.
 *
 * Invariants: only the replies to `fetch` and `backup` hold hashes; the sender is authorized again against the table
 * that its request reads or edits, so a revoked admin cannot use a lagging node to make itself a new token.
 */
import type { AccessRequest, Clock, Credential, NodeId, ReplyBody, Settings } from '@kvorum/common';
import { isTokenHash, nodeName, tokenProblem } from '@kvorum/common';
import type { TokenMerge } from '@kvorum/common/internal';
import type { Member, ThisNode } from '../../cluster/membership/member.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal } from '../../messages/replies.ts';
import { mergeTokens } from './merge-tokens.ts';
import type { TableCopy } from './table-copy.ts';
import type { TableStore } from './table-store.ts';
import type { TokenTable } from './token-table.ts';
import { encodeTable, VERSION_MAX, withEnforcement, withoutToken, withToken } from './token-table.ts';

export interface TokenRequestHost {
  readonly local: ThisNode;
  readonly copy: TableCopy;
  readonly store: TableStore;
  isSecure(peer: NodeId): boolean;
}

type RequestOf<Type extends AccessRequest['type']> = Extract<AccessRequest, { type: Type }>;

/** Keeps a refusal within its size on the wire. */
const NAMES_MAX = 20;

const NOT_A_MEMBER = refusal('unavailable', 'this node is not a member of a cluster; send the request to a member');

export class TokenRequests {
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #settings: Settings;
  readonly #host: TokenRequestHost;

  constructor(clock: Pick<Clock, 'wallMs'>, settings: Settings, host: TokenRequestHost) {
    this.#clock = clock;
    this.#settings = settings;
    this.#host = host;
  }

  serve(
    request: AccessRequest,
    sender: Credential,
    authorize: () => Refused | undefined,
    reply: (body: ReplyBody) => void,
  ): void {
    const { local, store, copy } = this.#host;
    const member = local.groups;
    if (member?.isNamed !== true) return reply(NOT_A_MEMBER);
    if (request.type === 'fetch') return reply(this.#fetch(request));
    if ('set' in request) return this.#restore(member, request, sender, authorize, reply);
    store.update(
      member,
      (table) => authorize() ?? this.#edit(table, request, member),
      (refused) => {
        const { version, isEnforced, tokens, revoked, seeded } = copy.table;
        if (request.type === 'backup') return reply(refused ?? { type: 'token-set', set: { tokens, revoked, seeded } });
        // The encoder leaves the hashes out.
        reply(refused ?? { type: 'access', version, isEnforced, tokens });
      },
    );
  }

  #edit(
    table: TokenTable,
    request: Exclude<AccessRequest, { type: 'fetch' | 'restore' | 'replace' }>,
    member: Member,
  ): TokenTable | Refused {
    switch (request.type) {
      case 'create':
        return this.#create(table, request);
      case 'list':
      case 'backup':
        return table;
      case 'revoke':
        return withoutToken(table, request.name);
      case 'enforce':
        return table.isEnforced ? table : (this.#refuseEnforcement(member) ?? withEnforcement(table));
    }
  }

  #create(table: TokenTable, request: RequestOf<'create'>): TokenTable | Refused {
    const { name, role, prefixes, expiresAtMs, hash } = request;
    const problem = isTokenHash(hash)
      ? tokenProblem(request, this.#settings.limits.keyBytesMax)
      : "the token's hash must be a SHA-256 in lowercase hex";
    if (problem !== undefined) return refusal('bad-request', problem);
    return withToken(table, { name, role, prefixes, expiresAtMs, hash, createdAtMs: Math.floor(this.#clock.wallMs()) });
  }

  #restore(
    member: Member,
    request: RequestOf<'restore' | 'replace'>,
    sender: Credential,
    authorize: () => Refused | undefined,
    reply: (body: ReplyBody) => void,
  ): void {
    const { set, dryRun } = request;
    const withdrawn = request.type === 'replace' ? request.withdrawn : [];
    for (const token of set.tokens) {
      const problem = tokenProblem(token, this.#settings.limits.keyBytesMax);
      if (problem !== undefined) return reply(refusal('bad-request', `the token ${token.name} is invalid: ${problem}`));
    }
    const { store, copy } = this.#host;
    const senderHash = sender.type === 'token' ? sender.hash : undefined;
    let merge: TokenMerge;
    const edit = (table: TokenTable): TokenTable | Refused => {
      const result = authorize() ?? mergeTokens(table, set, senderHash, Math.floor(this.#clock.wallMs()), withdrawn);
      if ('code' in result) return result;
      merge = result.merge;
      return dryRun ? table : result.table;
    };
    store.update(member, edit, (refused) =>
      reply(refused ?? { type: 'token-merge', version: copy.table.version, ...merge }),
    );
  }

  /** Enforcement would cut off a member that has no certificates. */
  #refuseEnforcement(member: Member): Refused | undefined {
    const unready = member.layout.nodes
      .filter(({ id }) => id !== member.self && !(member.answers(id) && this.#host.isSecure(id)))
      .map(({ id }) => nodeName(id));
    if (unready.length === 0) return undefined;
    const names = `${unready.slice(0, NAMES_MAX).join(', ')}${unready.length > NAMES_MAX ? ' and others' : ''}`;
    const remedy = 'start every member with --security-dir, then enforce again';
    return refusal('unavailable', `${nodeName(member.self)} has no TLS link to ${names}; ${remedy}`);
  }

  #fetch({ clusterId, version }: RequestOf<'fetch'>): ReplyBody {
    const { copy, local } = this.#host;
    const { table, ageMs } = copy;
    if (clusterId !== local.identity.clusterId) return refusal('bad-request', 'this node belongs to another cluster');
    if (ageMs === undefined) return refusal('unavailable', 'this node has not read the token table yet');
    const isKnown = version === table.version && version < VERSION_MAX;
    return { type: 'token-table', ageMs, table: isKnown ? new Uint8Array() : encodeTable(table) };
  }
}
