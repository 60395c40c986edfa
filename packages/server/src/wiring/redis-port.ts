/**
 * The port of the Redis protocol: accepts sockets within the node's budget, runs TLS, and tells the gateway who is
 * calling. A server without --redis-port does not load this file.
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
import type { HistoryLimits, KeyScope, NodeStatus, QuotaStatus } from '@kvorum/common/internal';
import { formatAddress, KvorumError } from '@kvorum/common';
import { toClientName } from '@kvorum/common/internal';
import type { DirectReads, Peer } from '@kvorum/redis';
import { RedisGateway } from '@kvorum/redis';
import type { ClientRegistry } from '../adapters/clients/client-registry.ts';
import type { ClientConnection, Sockets } from '../adapters/clients/connection-group.ts';
import type { DialingNode } from '../adapters/http/caller-dialer.ts';
import type { RequestGuard } from '../adapters/http/request-guard.ts';
import { tokenCredential } from '../adapters/http/request-guard.ts';
import type { SocketBudget } from '../adapters/http/socket-budget.ts';
import { watchSaturation } from '../adapters/process/saturation.ts';
import { startThread } from '../adapters/process/start-thread.ts';
import { isValidFor } from '../adapters/tls/certificate-names.ts';
import { TlsAcceptor } from '../adapters/tls/tls-acceptor.ts';
import { callerOf, ownClientOf } from './callers.ts';
import type { Node } from '../core/index.ts';
import type { RedisDirectory } from '../core/cluster/redis-directory.ts';
import type { ServerFlags } from '../config/flags.ts';
import { packageVersion } from '../config/flags.ts';
import type { PasswordCheck, RedisPort } from '../process/open-redis-port.ts';
import { RedisFailover } from './redis-failover.ts';
import { RedisPortUnusable } from '../process/start-failure.ts';

const SATURATION_WINDOW_MS = 2000;

export interface RedisPortDependencies {
  readonly flags: Pick<ServerFlags, 'configFile' | 'redisAdvertise' | 'redisFailover' | 'redisSentinelName'>;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly budget: SocketBudget;
  readonly registry: ClientRegistry;
  /** The check of callers' credentials; undefined on a node without certificates. */
  readonly guard: RequestGuard | undefined;
  /** The check of an embedded server's password, which gives all rights. */
  readonly isPassword?: PasswordCheck | undefined;
  readonly refusesFlush: () => boolean;
  readonly layout: () => Layout | undefined;
  readonly quotas: () => readonly QuotaStatus[];
  readonly revisionOf: (group: GroupId, scope: KeyScope) => Version | undefined;
  readonly hasUnappliedWrites: (group: GroupId) => boolean;
  readonly historyLimitsOf: (group: GroupId) => HistoryLimits | undefined;
  readonly earlierMembers: () => readonly NodeLayout[];
  readonly announceLargeRequest: () => void;
  readonly status: () => NodeStatus | undefined;
  readonly tokenOf: Node['tokenOf'];
  readonly directReadsOf: (credential: Credential) => DirectReads | undefined;
  /** Returns the node that the gateway's clients dial through; undefined while it is starting. */
  readonly dialingNode: () => DialingNode | undefined;
}

const YOUNG_GENERATION_MIB = 8;
/**
 * The stack size of the script thread. Lua's patterns recurse without a limit. With this stack they get as far as in
 * Redis, which crashes beyond that.
 */
const STACK_MIB = 16;
const BACKLOG = 4096;
/** The time that the clients of a cut-off node get to read their last replies. */
const DISCONNECT_MS = 500;
/** A node that still has a quorum waits longer: a client may resend a running command that gets no reply. */
const DISMISSAL_MS = 2000;

export async function openRedisPort(at: Address, dependencies: RedisPortDependencies): Promise<RedisPort> {
  const { flags, settings, logger, metrics, budget, guard } = dependencies;
  let directory: RedisDirectory | undefined;
  let failover: RedisFailover | undefined;
  let hasCaughtUp = false;
  const isRejoining = (): boolean => {
    if (hasCaughtUp) return false;
    const status = dependencies.status();
    hasCaughtUp = status?.caughtUpSinceStart === true;
    return !hasCaughtUp && status?.state === 'member' && status.reachesQuorum !== true;
  };
  const gateway = new RedisGateway({
    node: {
      layout: dependencies.layout,
      quotas: dependencies.quotas,
      revisionOf: dependencies.revisionOf,
      hasUnappliedWrites: dependencies.hasUnappliedWrites,
      historyLimitsOf: dependencies.historyLimitsOf,
      earlierMembers: dependencies.earlierMembers,
      isRejoining,
      directory: () => directory,
      announceLargeRequest: dependencies.announceLargeRequest,
      connect: () => ownClientOf(dependencies.dialingNode() as DialingNode),
    },
    settings,
    metrics,
    release: packageVersion(),
    connectionsMax: budget.slots,
    configFile: flags.configFile,
    sentinelName: flags.redisSentinelName,
    refusesFlush: dependencies.refusesFlush,
    startThread: (program) => startThread('redis', program, YOUNG_GENERATION_MIB, STACK_MIB),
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
  const accept = (accepted: Socket, isPassword = dependencies.isPassword): void => {
    const serve = (stream: Socket): void => {
      const node = dependencies.dialingNode();
      if (node === undefined || !server.listening) stream.destroy();
      else gateway.serve(stream, peerOf(node, dependencies, { accepted, stream }, isPassword));
    };
    budget.onAccepted(accepted);
    if (acceptor === undefined) serve(accepted);
    else acceptor.accept(accepted, serve);
  };
  const server = createServer({ allowHalfOpen: true, noDelay: true, ...keepAlive }, accept);
  const listen = async (host: string, port: number): Promise<void> => {
    server.listen({ host, port, backlog: BACKLOG, exclusive: true });
    await once(server, 'listening');
  };
  await listen(at.host, at.port).catch((cause: NodeJS.ErrnoException) => {
    throw new RedisPortUnusable(at, cause);
  });
  const { address: boundHost, port } = server.address() as AddressInfo;
  const close = (): void => {
    server.close();
    gateway.disconnectAll(DISCONNECT_MS);
  };
  const dismissClients = (): void => {
    if (flags.redisFailover !== true) return;
    gateway.disconnectAll(DISMISSAL_MS);
    logger.warn(
      'this node often answers late, and closes its Redis connections so that clients move (--redis-failover)',
      {
        event: 'redis.dismissed',
      },
    );
  };
  return {
    address: { host: at.host, port },
    get warning() {
      return certificateWarning(dependencies);
    },
    attach: (node, nodeAddress) => {
      const closable = { reachesQuorum: () => node.reachesCluster, close, reopen: () => listen(boundHost, port) };
      if (flags.redisFailover === true) failover = new RedisFailover(closable, logger);
      directory = node.openRedisDirectory({
        address: () => ({
          host: flags.redisAdvertise?.host ?? nodeAddress.host,
          port: flags.redisAdvertise?.port ?? port,
        }),
        isListening: () => server.listening,
        isSaturated: watchSaturation(SATURATION_WINDOW_MS),
        dismissClients,
        onUpdate: () => {
          failover?.update();
          gateway.onDirectoryUpdate();
        },
      });
    },
    accept,
    drain: (graceMs) => {
      failover?.stop();
      server.close();
      return gateway.close(graceMs);
    },
  };
}

function certificateWarning({ flags, guard }: RedisPortDependencies): string | undefined {
  const host = flags.redisAdvertise?.host;
  if (host === undefined || guard === undefined) return undefined;
  if (isValidFor(guard.tls.certificates.current.certificate, host)) return undefined;
  return (
    `the certificate does not cover ${host}, to which --redis-advertise sends Sentinel clients; ` +
    `issue one with --alt-names ${host}`
  );
}

/** A connection counts as a client's from its first login on. Until then it has the deadline of a handshake. */
function peerOf(
  node: DialingNode,
  dependencies: RedisPortDependencies,
  sockets: Sockets,
  isPassword: PasswordCheck | undefined,
): Peer {
  const { registry, tokenOf, directReadsOf } = dependencies;
  let connection: ClientConnection | undefined;
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = sockets.stream;
  return {
    address: formatAddress({ host: remoteAddress, port: remotePort }),
    localAddress: formatAddress({ host: localAddress, port: localPort }),
    takesTokens: node.tls !== undefined || isPassword !== undefined,
    seesAllKeys: (password) => {
      if (node.tls === undefined || password === undefined) return true;
      const token = tokenOf(tokenCredential(password));
      return token?.prefixes.length === 0;
    },
    mayRead: (password, scope) => {
      if (node.tls === undefined || password === undefined) return true;
      const token = tokenOf(tokenCredential(password));
      if (token === undefined || token.role === 'monitor') return false;
      const covers = (prefix: Uint8Array): boolean => scope.startsWith(Buffer.from(prefix).toString('latin1'));
      return token.prefixes.length === 0 || token.prefixes.some(covers);
    },
    authenticate: (password) => {
      if (isPassword !== undefined && (password === undefined || !isPassword(password))) return undefined;
      const credential = identify(node, sockets.stream, password);
      if (credential === undefined) return undefined;
      const name = connection?.claim.name ?? '';
      connection = registry.admit(sockets, { credential, protocol: 'redis', name, forwardedFor: '' });
      if (connection === undefined) throw new KvorumError('limit-exceeded', 'max number of clients reached');
      const caller = callerOf(node, credential, `Bearer ${password}`, connection);
      return { ...caller, directReads: directReadsOf(credential) };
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
