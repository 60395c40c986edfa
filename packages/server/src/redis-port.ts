/**
 * The port of the Redis protocol: accepts sockets within the node's budget, runs TLS, and tells the gateway who is calling. A server
 * without --redis-port does not load this file.
 */
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import { TLSSocket } from 'node:tls';
import type {
  Address,
  Credential,
  GroupId,
  Layout,
  Logger,
  Metrics,
  NodeLayout,
  Settings,
  Version,
} from '@kvorum/common';
import type { KeyScope, NodeStatus, QuotaStatus } from '@kvorum/common/internal';
import { formatAddress, KvorumError } from '@kvorum/common';
import { toClientName } from '@kvorum/common/internal';
import type { Peer } from '@kvorum/redis';
import { RedisGateway } from '@kvorum/redis';
import type { ClientRegistry } from './adapters/clients/client-registry.ts';
import type { ClientConnection, Sockets } from './adapters/clients/connection-group.ts';
import type { DialingNode } from './adapters/http/caller-dialer.ts';
import type { RequestGuard } from './adapters/http/request-guard.ts';
import { tokenCredential } from './adapters/http/request-guard.ts';
import type { SocketBudget } from './adapters/http/socket-budget.ts';
import { startThread } from './adapters/process/start-thread.ts';
import { prepareRedisThread } from './adapters/process/v8-flags.ts';
import { TlsAcceptor } from './adapters/tls/tls-acceptor.ts';
import { callerOf, ownClientOf } from './callers.ts';
import { packageVersion } from './flags.ts';
import { RedisPortUnusable } from './start-failure.ts';

export interface RedisPortParts {
  readonly settings: Settings;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly budget: SocketBudget;
  readonly registry: ClientRegistry;
  /** The check of callers' credentials; undefined on a node without certificates. */
  readonly guard: RequestGuard | undefined;
  readonly layout: () => Layout | undefined;
  readonly quotas: () => readonly QuotaStatus[];
  readonly revisionOf: (group: GroupId, scope: KeyScope) => Version | undefined;
  readonly earlierMembers: () => readonly NodeLayout[];
  readonly announceLargeRequest: () => void;
  readonly status: () => NodeStatus | undefined;
  readonly tokenOf: (credential: Credential) => { readonly prefixes: readonly Uint8Array[] } | undefined;
  /** Undefined while the node is starting. */
  readonly dialingNode: () => DialingNode | undefined;
}

export interface RedisPort {
  readonly address: Address;
  /** Stops listening, and gives the commands that have arrived `graceMs` to finish. */
  drain(graceMs: number): Promise<void>;
}

const YOUNG_GENERATION_MIB = 8;
/**
 * The stack size of the script thread. Lua's patterns recurse without a limit. With this stack they get as far as in Redis, which crashes
 * beyond that.
 */
const STACK_MIB = 16;
const BACKLOG = 4096;

export async function openRedisPort(at: Address, parts: RedisPortParts): Promise<RedisPort> {
  const { settings, logger, metrics, budget, guard } = parts;
  let hasCaughtUp = false;
  const isRejoining = (): boolean => {
    const status = hasCaughtUp ? undefined : parts.status();
    hasCaughtUp ||= status?.caughtUpSinceStart === true;
    return !hasCaughtUp && status?.state === 'member' && status.reachesQuorum !== true;
  };
  const gateway = new RedisGateway({
    node: {
      layout: parts.layout,
      quotas: parts.quotas,
      revisionOf: parts.revisionOf,
      earlierMembers: parts.earlierMembers,
      isRejoining,
      announceLargeRequest: parts.announceLargeRequest,
      connect: () => ownClientOf(parts.dialingNode() as DialingNode),
    },
    settings,
    metrics,
    release: packageVersion(),
    startThread: (program) => {
      prepareRedisThread();
      return startThread('redis', program, YOUNG_GENERATION_MIB, STACK_MIB);
    },
    onError: (error) => {
      const cause = error instanceof Error ? error.stack : String(error);
      logger.error(`a Redis command failed unexpectedly: ${cause}`, { event: 'redis.failed' });
    },
  });
  const acceptor =
    guard &&
    new TlsAcceptor({
      certificates: guard.tls.certificates,
      onFailure: (remote, reason) => guard.onHandshakeFailure(remote, reason),
    });
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: settings.timings.keepAliveMs };
  const server = createServer({ allowHalfOpen: true, noDelay: true, ...keepAlive }, (accepted) => {
    const serve = (stream: Socket): void => {
      const node = parts.dialingNode();
      if (node === undefined || !server.listening) stream.destroy();
      else gateway.serve(stream, peerOf(node, parts, { accepted, stream }));
    };
    budget.onAccepted(accepted);
    if (acceptor === undefined) serve(accepted);
    else acceptor.accept(accepted, serve);
  });
  await once(server.listen(at.port, at.host, BACKLOG), 'listening').catch((cause: NodeJS.ErrnoException) => {
    throw new RedisPortUnusable(at, cause);
  });
  return {
    address: { host: at.host, port: (server.address() as AddressInfo).port },
    drain: (graceMs) => {
      server.close();
      return gateway.close(graceMs);
    },
  };
}

/** A connection counts as a client's from its first login on. Until then it has the deadline of a handshake. */
function peerOf(node: DialingNode, { registry, tokenOf }: RedisPortParts, sockets: Sockets): Peer {
  let connection: ClientConnection | undefined;
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = sockets.stream;
  return {
    address: formatAddress({ host: remoteAddress, port: remotePort }),
    localAddress: formatAddress({ host: localAddress, port: localPort }),
    takesTokens: node.tls !== undefined,
    seesAllKeys: (token) =>
      node.tls === undefined || token === undefined || tokenOf(tokenCredential(token))?.prefixes.length === 0,
    authenticate: (password) => {
      const credential = identify(node, sockets.stream, password);
      if (credential === undefined) return undefined;
      const name = connection?.claim.name ?? '';
      connection = registry.admit(sockets, { credential, protocol: 'redis', name, forwardedFor: '' });
      if (connection === undefined) throw new KvorumError('limit-exceeded', 'max number of clients reached');
      return callerOf(node, credential, `Bearer ${password}`, connection);
    },
    onNamed: (name) => {
      if (connection !== undefined) registry.admit(sockets, { ...connection.claim, name: toClientName(name) });
    },
  };
}

function identify(node: DialingNode, stream: Socket, token: string | undefined): Credential | undefined {
  const { tls } = node;
  const isOpen = tls?.allowsPlaintext ?? true;
  if (tls === undefined || (isOpen && token === undefined)) return { type: 'anonymous' };
  if (!(stream instanceof TLSSocket))
    throw new KvorumError('bad-request', 'this server requires TLS; connect with rediss:// and the CA certificate');
  if (token === undefined) return undefined;
  const credential = tokenCredential(token);
  const refusal = node.node.authenticate(credential, 'redis', stream.remoteAddress);
  if (refusal?.code === 'unavailable') throw new KvorumError('unavailable', refusal.message);
  return refusal === undefined ? credential : undefined;
}
