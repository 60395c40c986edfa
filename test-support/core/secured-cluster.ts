/**
 * Tokens, callers and requests for clusters in memory. A token is known by its secret, which is its name unless a test
 * says otherwise.
 */
import { createHash } from 'node:crypto';
import type {
  AccessRequest,
  Command,
  Credential,
  GroupRequest,
  Query,
  ReplyBody,
  RequestBody,
  Role,
  SecurityStatus,
} from '@kvorum/common';
import { decodeReplies, encodeCommands, encodeRequests, settingsWith } from '@kvorum/common';
import { FakeConnection } from '@kvorum/testing';
import type { ClientLink, NodeOptions, SecurityOptions } from '../../packages/server/src/core/index.ts';
import { MemoryCluster } from './memory-cluster.ts';
import { b } from './values.ts';

export const STALENESS_MS = 5000;
export const ANONYMOUS: Credential = { type: 'anonymous' };

export const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex');
export const token = (secret: string): Credential => ({ type: 'token', hash: hashOf(secret) });

/** One partition, so that every key is in group 1. */
export const OPEN = {
  partitions: 1,
  settings: settingsWith({ timings: { deadAfterMs: 0, tokenStalenessMs: STALENESS_MS } }),
  security: undefined,
};

export function withTls(mode: SecurityOptions['mode'], changes: Partial<SecurityOptions> = {}): Partial<NodeOptions> {
  return { ...OPEN, security: { mode, initialAdminHash: hashOf('admin'), onEnforced: () => undefined, ...changes } };
}

export function formSecured(size = 3, mode: SecurityOptions['mode'] = 'secured'): MemoryCluster {
  const cluster = MemoryCluster.form(size, withTls(mode));
  cluster.run(1000);
  return cluster;
}

export function restart(cluster: MemoryCluster, port: number, options: Partial<NodeOptions> = {}): void {
  cluster.kill(port);
  cluster.start(port, options);
  cluster.run(1500);
}

export function securityOf(cluster: MemoryCluster, port: number): SecurityStatus {
  return cluster.server(port).node.status()['security'] as SecurityStatus;
}

/** A client connection. */
export class Caller {
  readonly connection: FakeConnection;
  readonly #cluster: MemoryCluster;
  readonly #port: number;
  readonly #link: ClientLink;
  readonly #replies = new Map<number, ReplyBody>();
  #lastId = 0;

  constructor(cluster: MemoryCluster, port: number, credential: Credential, connection: object = {}) {
    const { node, hasTls } = cluster.server(port);
    this.connection = Object.assign(new FakeConnection(), { credential, isEncrypted: hasTls }, connection);
    this.#cluster = cluster;
    this.#port = port;
    this.#link = node.openClient(this.connection);
  }

  /** Sends the request at once, and returns the function that waits for its first reply. */
  send(body: RequestBody, credit?: number): () => ReplyBody {
    const id = ++this.#lastId;
    const frame = encodeRequests([{ id, body, ...(credit !== undefined && { credit }) }]);
    this.#cluster.server(this.#port).node.onClientFrame(this.#link, frame);
    return () => {
      this.#cluster.run(0);
      this.#cluster.until(() => this.#hasReply(id));
      return this.#replies.get(id) as ReplyBody;
    };
  }

  #hasReply(id: number): boolean {
    for (const reply of this.connection.sent.splice(0).flatMap(decodeReplies)) {
      if (!this.#replies.has(reply.id)) this.#replies.set(reply.id, reply.body);
    }
    return this.#replies.has(id);
  }

  ask(body: RequestBody): ReplyBody {
    return this.send(body)();
  }

  /** The code of a refusal, or the type of any other reply. */
  outcome(body: RequestBody): string {
    const reply = this.ask(body);
    return reply.type === 'refused' ? reply.code : reply.type;
  }

  openSession(): number {
    const reply = this.ask(toGroup({ type: 'open-session', group: 1 }));
    if (reply.type !== 'session') throw new Error(`no session: ${JSON.stringify(reply)}`);
    return reply.session;
  }
}

/** Sends one request on a new connection. */
export function outcome(cluster: MemoryCluster, port: number, credential: Credential, body: RequestBody): string {
  return new Caller(cluster, port, credential).outcome(body);
}

/** Sends requests with the admin token, and throws if one is refused. */
export function manage(cluster: MemoryCluster, port: number, ...bodies: readonly RequestBody[]): void {
  for (const body of bodies) {
    const reply = new Caller(cluster, port, token('admin')).ask(body);
    if (reply.type !== 'access') throw new Error(`refused: ${JSON.stringify(reply)}`);
  }
}

export const access = (request: AccessRequest): RequestBody => ({ type: 'access', request });
export const list = access({ type: 'list' });
export const enforce = access({ type: 'enforce' });
export const revoke = (name: string): RequestBody => access({ type: 'revoke', name });

export function create(name: string, role: Role, changes: Partial<Extract<AccessRequest, { type: 'create' }>> = {}) {
  return access({ type: 'create', name, role, prefixes: [], hash: hashOf(name), ...changes });
}

export const status: RequestBody = { type: 'status' };
export const toGroup = (request: GroupRequest): RequestBody => ({ type: 'group', forward: true, request });
export const get = (key: string): Query => ({ type: 'get', key: b(key) });
export const read = toGroup({ type: 'read', group: 1, query: get('a') });

export function execute(session: number, commands: readonly Command[], floor = 0): RequestBody {
  const numbered = commands.map((command, place) => ({ sequence: floor + place, command }));
  return toGroup({ type: 'execute', group: 1, session, floor, after: 0, commands: encodeCommands(numbered) });
}
