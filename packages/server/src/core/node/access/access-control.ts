/**
 * The access control of a node. This file wires the parts to the requests, the connections and the refresh timer.
 *
 * 1. The node that a client connects to checks every request (rules.ts). A credential that arrives in plaintext counts
 *    as anonymous. An anonymous caller may send everything but `access` to a node that is not enforced, and nothing to
 *    one that is.
 * 2. Each command carries its sender's principal through forwarding and the log. A token's principal derives from its
 *    hash, not its name, so a restored token keeps its principal.
 * 3. Members refresh their copy of the token table by linearizable reads. A copy older than `tokenStalenessMs` allows
 *    tokens only to monitor. Node certificates do not depend on the table.
 * 4. A member adds its initial admin hash unless the table has had that hash before. A node without a table accepts
 *    only that hash, and only for monitoring unless it is a founder.
 * 5. An edit after `cluster recover` outranks every earlier table, even a newer one on a node that is still down.
 * 6. `enforce` sets a flag in the table if the serving member has a TLS link to every other member. A node that sees
 *    the flag, or first started secured, persists that, and from then on refuses to start without certificates.
 * 7. Until then, a plaintext peer cannot forward reads or changes of the table. But it takes part in consensus, so it
 *    can read the hashes from the log and forge entries.
 *
 * Invariant: an open node sends and stores nothing for it, unless the node finds that its cluster is enforced, and
 * then it stops.
 */
import type {
  AccessRequest,
  CancelTimer,
  Credential,
  GroupRequest,
  Metrics,
  NodeId,
  ReplyBody,
  RequestBody,
  SecurityStatus,
  Settings,
  Version,
} from '@kvorum/common';
import { InvalidSettings, METADATA_GROUP } from '@kvorum/common';
import { readIdentity } from '../../cluster/membership/identity.ts';
import type { ThisNode } from '../../cluster/membership/member.ts';
import type { NodePorts, SecurityOptions } from '../node-options.ts';
import { NodeCaller } from '../../cluster/peers/node-caller.ts';
import type { Refused } from '../../messages/replies.ts';
import type { ClientLink } from '../../requests/client-endpoint.ts';
import type { NodeRecords } from '../../storage/storage-ports.ts';
import { adminAction, AuditLog } from './audit-log.ts';
import { Authorizer, UNVERIFIABLE } from './authorizer.ts';
import { ExpiringTokens } from './expiring-tokens.ts';
import { appliedTable, isTableRequest } from './replicated-table.ts';
import { isEnforcedIn, TableCopy } from './table-copy.ts';
import { TableFetcher } from './table-fetcher.ts';
import { TableStore } from './table-store.ts';
import { TokenRequests } from './token-requests.ts';
import type { Token, TokenTable } from './token-table.ts';
import { initialAdmin, withEnforcement, withSeed } from './token-table.ts';

export interface AccessHost {
  readonly local: ThisNode;
  readonly settings: Settings;
  readonly metrics: Metrics;
  closeWhere(reasonFor: (link: ClientLink) => string | undefined): void;
  abort(reason: string): void;
}

const MUST_BE_SECURED =
  "this node's cluster enforces security, so the node cannot run without certificates; " +
  'start it with --security-dir, or with the --tls-* flags';
const FIRST_STARTED_SECURED =
  'this data directory was first started secured, so it needs --security-dir or the --tls-* flags, and ignores --security-transition; ' +
  'it belongs to no cluster yet, so to join a cluster that is not secured, start again with an empty --data-dir';

/** The sample request for watches. An empty range lies within every prefix. */
const EMPTY_RANGE = { type: 'range', start: new Uint8Array(0), end: new Uint8Array(0) } as const;

/** Sample requests, each used to check the rights for all requests of its kind. */
const MONITORING: RequestBody = { type: 'status' };
const STREAMING: RequestBody = { type: 'watch', target: EMPTY_RANGE, groups: [] };

/** The node that bootstraps a cluster gives itself this id. */
const BOOTSTRAP_NODE = 1;

/** Throws InvalidSettings if the data directory is enforced, and CorruptRecord or UnknownFormat for its records. */
export function checkMayRunOpen(records: NodeRecords): void {
  if (!isEnforcedIn(records)) return;
  throw new InvalidSettings(['security'], hasCluster(records) ? MUST_BE_SECURED : FIRST_STARTED_SECURED);
}

function hasCluster(records: NodeRecords): boolean {
  return (readIdentity(records)?.clusterId ?? '') !== '';
}

export class AccessControl {
  /** Whether the node runs without security, and has not found its cluster enforced. */
  isOpen: boolean;
  readonly #ports: NodePorts;
  readonly #security: SecurityOptions | undefined;
  readonly #host: AccessHost;
  readonly #copy: TableCopy;
  readonly #authorizer: Authorizer;
  readonly #expiring: ExpiringTokens;
  readonly #audit: AuditLog;
  readonly #caller: NodeCaller;
  readonly #store: TableStore;
  readonly #fetcher: TableFetcher;
  readonly #requests: TokenRequests;
  #cancelTimer: CancelTimer | undefined;
  #isRefreshing = false;
  #wasStale = false;
  #hasWarnedOfNoAdmin = false;
  /** The revision of the metadata group at which an open node last looked for enforcement. */
  #watchedRevision: Version = 0;

  /**
   * Throws InvalidSettings for an open node on an enforced data directory, and CorruptRecord or UnknownFormat for its
   * record.
   */
  constructor(ports: NodePorts, security: SecurityOptions | undefined, host: AccessHost) {
    const { clock } = ports;
    const { local, settings } = host;
    const { timings } = settings;
    if (security === undefined) checkMayRunOpen(ports.nodeRecords);
    const copy = new TableCopy(ports, timings, local);
    this.isOpen = security === undefined && !copy.isEnforced;
    this.#ports = ports;
    this.#security = security;
    this.#host = host;
    this.#copy = copy;
    this.#expiring = new ExpiringTokens(clock, ports.logger, copy);
    this.#authorizer = new Authorizer(clock, security, copy, this.#expiring);
    this.#audit = new AuditLog(ports, host.metrics, timings);
    const storeHost = {
      table: () => copy.table,
      adopt: (table: TokenTable, confirmedMs: number) => this.#adopt(table, confirmedMs),
      complete: (table: TokenTable) => this.#complete(table),
    };
    this.#caller = new NodeCaller(ports, timings.checkInAnswerMsMax, { needsTls: true });
    this.#store = new TableStore(clock, storeHost);
    this.#fetcher = new TableFetcher(clock, timings, this.#caller, storeHost);
    const isSecure = (peer: NodeId): boolean => this.#isSecure(peer);
    this.#requests = new TokenRequests(clock, settings, { local, copy, store: this.#store, isSecure });
  }

  get isEnforced(): boolean {
    return this.#copy.isEnforced;
  }

  get status(): SecurityStatus {
    const { table, ageMs, isEnforcedOnDisk } = this.#copy;
    return {
      mode: this.#security === undefined ? 'open' : this.#authorizer.isSecured ? 'secured' : 'transitional',
      enforced: isEnforcedOnDisk,
      tokenTableVersion: table.version,
      tokenTableAgeMs: table.version > 0 ? ageMs : undefined,
    };
  }

  start(): void {
    if (this.#security === undefined) return;
    const { mode } = this.#security;
    if (mode === 'transitional' && this.isEnforced) {
      const { logger, nodeRecords } = this.#ports;
      if (!hasCluster(nodeRecords)) logger.warn(FIRST_STARTED_SECURED);
      else logger.info('--security-transition is ignored, because the cluster enforces security; remove the flag');
    }
    // Node records are written in order, so no crash leaves an identity without the enforcement record.
    if (mode === 'secured' && this.#host.local.identity.incarnation === 1) this.#copy.enforce(() => undefined);
    if (this.isEnforced) this.#security.onEnforced();
    this.#scheduleTick();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#caller.stop();
  }

  collectMetrics(): void {
    const { tokenTableAgeMs } = this.status;
    if (tokenTableAgeMs !== undefined) this.#host.metrics.gauge('token_table_age_seconds').set(tokenTableAgeMs / 1000);
    if (this.#security !== undefined) this.#host.metrics.gauge('tokens_expiring').set(this.#expiring.count());
  }

  get warnings(): string[] {
    const count = this.#expiring.count();
    const tokens = count === 1 ? 'a token that is in use expires' : `${count} tokens that are in use expire`;
    return count === 0 ? [] : [`${tokens} soon; see "kvorum token list" and the node's log`];
  }

  /** Checks a handshake or an HTTP request. Every role may do both. */
  authenticate(credential: Credential, action: string, remote: string | undefined): Refused | undefined {
    const refused = this.#authorizer.authorize(credential, MONITORING);
    if (refused !== undefined) {
      this.#audit.onDenial({ principal: this.#authorizer.describe(credential), remote }, action, refused);
    }
    // A client library asks the other nodes before it believes a refusal. A gateway's caller would discard a valid
    // token.
    return refused === UNVERIFIABLE && (action === 'http' || action === 'redis')
      ? { ...refused, code: 'unavailable' }
      : refused;
  }

  isReadOnly(credential: Credential): boolean {
    return this.#authorizer.isReadOnly(credential);
  }

  /** Returns the refusal of a request, or undefined if it may be served. */
  authorize(link: ClientLink, body: RequestBody): Refused | undefined {
    const { credential } = link;
    const refused = this.#authorizer.authorize(credential, body);
    if (this.#security !== undefined) this.#record(link, body, refused);
    return refused;
  }

  /** Whether `authorize` would pass the request. A denial is not recorded. @internal */
  allows(credential: Credential, body: RequestBody): boolean {
    return this.#authorizer.authorize(credential, body) === undefined;
  }

  /** @internal */
  tokenOf(credential: Credential): Token | undefined {
    return this.#authorizer.tokenOf(credential);
  }

  /** @internal */
  isAdmin(name: string): boolean {
    return this.#copy.table.tokens.some((token) => token.name === name && token.role === 'admin');
  }

  onAccessRequest(link: ClientLink, request: AccessRequest, reply: (body: ReplyBody) => void): void {
    this.#requests.serve(
      request,
      link.credential,
      () => this.#authorizer.authorize(link.credential, { type: 'access', request }),
      reply,
    );
  }

  /**
   * Whether the request reads or changes the token table, and the peer may forward it. An open node cannot tell its
   * peers apart.
   */
  mayUseTable(peer: NodeId, request: GroupRequest): boolean {
    return isTableRequest(request) && (this.#security === undefined || this.#isSecure(peer));
  }

  /** A member that has no table yet asks in every round. An open member watches its replica of the metadata group. */
  onHeartbeatRound(): void {
    if (this.#security === undefined) this.#watchForEnforcement();
    else if (this.#copy.ageMs === undefined || this.#copy.isStale) this.#refresh();
  }

  #isSecure(peer: NodeId): boolean {
    return this.#ports.transport.isSecure?.(peer) ?? this.#authorizer.isSecured;
  }

  #record({ credential, remote }: ClientLink, body: RequestBody, refused: Refused | undefined): void {
    const action = adminAction(body);
    if (refused === undefined && action === undefined) return;
    const caller = { principal: this.#authorizer.describe(credential), remote };
    const what = action ?? ('request' in body ? body.request.type : body.type);
    if (refused === undefined) this.#audit.onAction(caller, what);
    else this.#audit.onDenial(caller, what, refused);
  }

  #scheduleTick(): void {
    this.#cancelTimer = this.#ports.clock.setTimer(this.#host.settings.timings.tokenRefreshMs, () => {
      this.#scheduleTick();
      this.#host.closeWhere((link) => this.#reasonToClose(link));
      this.#audit.flush();
      this.#noteStaleness();
      this.#noteMissingAdmin();
      this.#refresh();
    });
  }

  #reasonToClose({ credential, streams }: ClientLink): string | undefined {
    return this.#authorizer.authorize(credential, streams.size > 0 && this.#copy.isStale ? STREAMING : MONITORING)
      ?.message;
  }

  #refresh(): void {
    const { knownLayout: layout, groups } = this.#host.local;
    if (this.#isRefreshing || layout === undefined) return;
    this.#isRefreshing = true;
    const done = (): void => {
      this.#isRefreshing = false;
    };
    if (groups?.isNamed === true) this.#store.refresh(groups, done);
    else this.#fetcher.refresh(layout, done);
  }

  #complete(table: TokenTable): TokenTable {
    const hash = this.#security?.initialAdminHash;
    const seeded =
      hash === undefined ? table : withSeed(table, initialAdmin(hash, Math.floor(this.#ports.clock.wallMs())));
    // Any other node that started secured may have joined a cluster in transition.
    const isFounder = this.#host.local.identity.node === BOOTSTRAP_NODE;
    return this.#copy.table.isEnforced || (isFounder && this.isEnforced) ? withEnforcement(seeded) : seeded;
  }

  #adopt(table: TokenTable, confirmedMs: number): void {
    const { logger } = this.#ports;
    const { table: former, isEnforced: wasEnforced } = this.#copy;
    this.#copy.adopt(table, confirmedMs);
    if (table.version !== former.version) {
      logger.info(`the token table has version ${table.version} now`, {
        event: 'access.table',
        tokens: table.tokens.length,
      });
      // A stream sends without further requests, so it must end as soon as reads are refused.
      this.#host.closeWhere((link) => (link.streams.size > 0 ? this.#reasonToClose(link) : undefined));
    }
    if (wasEnforced || !this.isEnforced) return;
    logger.info('the cluster enforces security now; this node serves only TLS connections with credentials');
    this.#security?.onEnforced();
  }

  #noteStaleness(): void {
    const isStale = this.#copy.isStale && this.#copy.table.version > 0;
    if (isStale === this.#wasStale) return;
    this.#wasStale = isStale;
    if (!isStale) return this.#ports.logger.info('the token table is fresh again');
    this.#ports.logger.warn(
      'the token table is stale; tokens may only monitor until this node reaches the metadata leader',
    );
  }

  #noteMissingAdmin(): void {
    if (this.#hasWarnedOfNoAdmin || this.#security?.initialAdminHash !== undefined) return;
    if (this.#copy.ageMs === undefined || this.#copy.table.tokens.some(({ role }) => role === 'admin')) return;
    this.#hasWarnedOfNoAdmin = true;
    this.#ports.logger.warn(
      'the cluster has no admin token; create one with "kvorum security admin-token DIR", ' +
        'and restart a node with --admin-hash-file DIR/admin.token.sha256',
    );
  }

  #watchForEnforcement(): void {
    const state = this.#host.local.groups?.replicas.get(METADATA_GROUP)?.applied;
    if (state === undefined || state.revision === this.#watchedRevision || this.isEnforced) return;
    this.#watchedRevision = state.revision;
    if (appliedTable(state)?.isEnforced !== true) return;
    this.isOpen = false;
    this.#copy.enforce(() => this.#host.abort(MUST_BE_SECURED));
  }
}
