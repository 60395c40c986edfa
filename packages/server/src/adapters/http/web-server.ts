/**
 * The node's single port: HTTP for tools and the API, and WebSockets for clients and peers. The path and the
 * subprotocol identify a connection's kind and version, and anything else is refused with a reason. On a node with
 * certificates the port takes TLS, and every request passes the guard first.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer, STATUS_CODES } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Address, Credential, NodeId, NodeIdentity, ProtocolRange, Settings } from '@kvorum/common';
import {
  CLIENT_PATH,
  clientProtocols,
  FRAME_BYTES_MAX,
  identityHeaders,
  nodeName,
  readIdentityHeaders,
} from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { describeClientMismatch, REFUSAL_HEADER } from '@kvorum/common/internal';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import type { PortClaim } from './port-claim.ts';
import { startListening } from './port-claim.ts';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { ClientConnection } from '../clients/connection-group.ts';
import type { Claim } from '../clients/origin.ts';
import { claimOf } from '../clients/origin.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { describePeerMismatch, PEER_PATH } from '../websocket/peer-handshake.ts';
import { closeWebSocket } from '../websocket/ws-client-transport.ts';
import type { Admit, Api } from './api-mount.ts';
import { isApiRequest } from './api-mount.ts';
import type { Asked, HostNames, Refusal } from './origin-check.ts';
import { refusalByOrigin } from './origin-check.ts';
import type { PageSources } from './pages.ts';
import { answerHttp, sendError } from './pages.ts';
import { ParseErrors } from './parse-errors.ts';
import { relay } from './relay.ts';
import type { RequestGuard } from './request-guard.ts';
import type { SocketBudget } from './socket-budget.ts';
import { pathOf, WebRequest } from './web-request.ts';

export interface WebHandlers {
  readonly settings: Settings;
  /** The host names that this server accepts, besides IP addresses and localhost. */
  readonly hostNames: HostNames;
  /** The check of callers' credentials; undefined on a node without certificates. */
  readonly guard?: RequestGuard | undefined;
  readonly pages: PageSources;
  readonly budget: SocketBudget;
  readonly registry: ClientRegistry;
  /** Called at the first request for the HTTP API or the dashboard. Undefined if they are turned off. */
  readonly createApi?: ((admit: Admit) => Api) | undefined;
  /** Undefined while the node is starting. */
  identity(): NodeIdentity | undefined;
  /** Returns a member's address from the layout, unless the member is suspected. */
  addressOf(node: NodeId): Address | undefined;
  /** Called when a client has connected. `stream` is the socket under the WebSocket. */
  onClient(socket: WebSocket, stream: Socket, credential: Credential, account: ClientAccount): void;
  /** The peer protocols that the cluster version allows now. */
  peerProtocols(): ProtocolRange;
  /** Returns why a peer's request is refused, or undefined if it is allowed. */
  checkPeer(request: IncomingMessage): string | undefined;
  /** Headers for the answer to a peer. */
  peerHeaders(): readonly string[];
  onPeer(socket: WebSocket, request: IncomingMessage): void;
}

export interface WebServer {
  readonly address: Address;
  /** The number of open client WebSockets. */
  readonly clientConnections: number;
  /** Closes the websockets and relays that are not encrypted. */
  closePlaintext(): void;
  /** Closes each connection after its next reply, so that a client behind a TCP load balancer moves to another node. */
  endKeepAlive(): void;
  /** Refuses further API requests, and gives those in flight `graceMs` to finish. */
  drainApi(graceMs: number): Promise<void>;
  close(): void;
}

const ANONYMOUS: Credential = { type: 'anonymous' };
const API_IS_OFF = 'this node serves no HTTP API and no dashboard; start it without --no-http-api';
/**
 * The refusal of a plain request for a WebSocket path. The status is not 426, which released clients interpret as a
 * mismatch of protocol versions.
 */
const NO_UPGRADE: Refusal = {
  status: 400,
  reason:
    'the request reached this server without its WebSocket upgrade; a proxy in between must use HTTP/1.1 and forward the ' +
    'Upgrade and Connection headers',
};
const UNKNOWN_EXPECTATION: Refusal = { status: 417, reason: 'the Expect header must be 100-continue; omit it' };

/** Rejects when the port cannot be listened on. */
export async function listen(at: Address | PortClaim, handlers: WebHandlers): Promise<WebServer> {
  const { budget, registry, guard, createApi } = handlers;
  const { headersTimeoutMs, httpIdleMs, keepAliveMs } = handlers.settings.timings;
  const options = {
    IncomingMessage: WebRequest,
    headersTimeout: headersTimeoutMs,
    // The API limits an upload by its rate, not by its duration. Every other body ends its connection.
    requestTimeout: 0,
    keepAliveTimeout: httpIdleMs,
    // `refusalByOrigin` looks at the Host of upgrades too, and says what is wrong.
    requireHostHeader: false,
    connectionsCheckingInterval: headersTimeoutMs / 5,
    // TCP keepalive detects a peer or client whose machine has vanished.
    keepAlive: true,
    keepAliveInitialDelay: keepAliveMs,
  };
  const acceptedOf = ({ socket }: IncomingMessage): Duplex => acceptedUnder?.get(socket) ?? socket;
  const register = (
    request: IncomingMessage,
    caller: Credential,
    protocol: Claim['protocol'],
  ): ClientConnection | Refusal => {
    const claim = claimOf(request, caller, protocol);
    if ('status' in claim) return claim;
    return (
      registry.admit({ accepted: acceptedOf(request), stream: request.socket }, claim) ?? tooManyClients(budget.slots)
    );
  };
  const admit: Admit = (request) => {
    const caller = guard?.admit(request, 'http') ?? ANONYMOUS;
    return 'status' in caller ? caller : register(request, caller, 'http');
  };
  let api: Api | undefined;
  let keepsAlive = true;
  const parseErrors = new ParseErrors();
  const onRequest = (request: WebRequest, response: ServerResponse, unmet?: Refusal): void => {
    const accepted = acceptedOf(request);
    if (!budget.admitRequest(accepted)) return;
    response.on('close', () => budget.onAnswered(accepted));
    parseErrors.onRequest(response);
    request.toOriginForm();
    const refusal =
      guard?.checkTransport(request) ?? refusalByOrigin(askedBy(request, false), handlers.hostNames) ?? unmet;
    if (!keepsAlive) response.shouldKeepAlive = false;
    if (createApi !== undefined && isApiRequest(request))
      return (api ??= createApi(admit)).serve(request, response, refusal);
    // No page reads a request body, so a request that has one must not keep the connection open.
    if (request.headers['content-length'] ?? request.headers['transfer-encoding']) response.shouldKeepAlive = false;
    if ([CLIENT_PATH, PEER_PATH].includes(pathOf(request))) return refuseInText(response, refusal ?? NO_UPGRADE);
    if (refusal !== undefined) return sendError(response, refusal.status, refusal.reason);
    if (isApiRequest(request)) return sendError(response, 404, API_IS_OFF);
    answerHttp(request, response, handlers.pages, () => guard?.admit(request, 'monitor') ?? ANONYMOUS);
  };
  // The API asks for a body only once it has accepted the head of the request.
  const server = createServer(options, onRequest).on('checkContinue', onRequest);
  server.on('checkExpectation', (request, response) => onRequest(request, response, UNKNOWN_EXPECTATION));
  server.on('clientError', (error, socket) => parseErrors.onError(error, socket));
  let clientConnections = 0;
  const sockets = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: FRAME_BYTES_MAX,
    skipUTF8Validation: true,
    // `refusalOf` has made sure that there is a common version.
    handleProtocols: (offered, request) => spokenAt(pathOf(request), handlers).choose([...offered]) ?? false,
  });
  sockets.on('headers', (headers, request) => {
    const identity = handlers.identity();
    if (pathOf(request) === PEER_PATH) headers.push(...handlers.peerHeaders());
    else if (identity !== undefined)
      headers.push(...Object.entries(identityHeaders(identity)).map((pair) => pair.join(': ')));
  });
  const acceptedUnder: WeakMap<Duplex, Socket> | undefined = guard && acceptTls(server, guard);
  const plaintext = new Set<Duplex>();
  server.prependListener('connection', (socket) => budget.onAccepted(socket));
  server.on('upgrade', (request, socket, head) => {
    // Until the upgrade completes, the socket has no other error handler.
    socket.on('error', () => socket.destroy());
    const caller = callerOf(request, handlers);
    if ('status' in caller) return refuse(socket, caller);
    const target = relayTargetOf(request, handlers);
    const refusal = refusalOf(request, handlers);
    if (refusal !== undefined) return refuse(socket, refusal);
    if (target !== undefined && 'status' in target) return refuse(socket, target);
    const client =
      pathOf(request) === PEER_PATH ? undefined : register(request, caller, target ? 'relay' : 'websocket');
    if (client === undefined) budget.onPeer(acceptedOf(request));
    else if ('status' in client) return refuse(socket, client);
    const isEncrypted = socket instanceof TLSSocket;
    if (guard !== undefined && !isEncrypted) plaintext.add(socket.once('close', () => plaintext.delete(socket)));
    if (target !== undefined) {
      const onUnreachable = (reason: string): void => refuse(socket, { status: 502, reason });
      const certificates = isEncrypted ? guard?.tls.certificates.current : undefined;
      return relay(request, socket, {
        target,
        caller,
        certificates,
        timeoutMs: headersTimeoutMs,
        keepAliveMs,
        onUnreachable,
      });
    }
    sockets.handleUpgrade(request, socket, head, (websocket) => {
      if (client === undefined) return handlers.onPeer(websocket, request);
      client.explain = (reason) => closeWebSocket(websocket, reason);
      clientConnections += 1;
      websocket.once('close', () => (clientConnections -= 1));
      handlers.onClient(websocket, request.socket, caller, client);
    });
  });
  await ('open' in at ? at.open(server) : startListening(server, at));
  const { port } = 'open' in at ? at : (server.address() as AddressInfo);
  return {
    address: { host: at.host, port },
    get clientConnections() {
      return clientConnections;
    },
    closePlaintext: () => {
      for (const socket of plaintext) socket.destroy();
    },
    endKeepAlive: () => void (keepsAlive = false),
    drainApi: async (graceMs) => api?.close(graceMs),
    close: () => {
      budget.close();
      server.close();
      server.closeAllConnections();
    },
  };
}

/**
 * Puts TLS between the port and the HTTP parser. Returns the accepted socket under each stream, which is the one that
 * the budget counts.
 */
function acceptTls(server: Server<typeof WebRequest>, guard: RequestGuard): WeakMap<Duplex, Socket> {
  const onFailure = (remote: string, reason: string): void => guard.onHandshakeFailure(remote, reason);
  const acceptor = new TlsAcceptor({ certificates: guard.tls.certificates, onFailure });
  const acceptedUnder = new WeakMap<Duplex, Socket>();
  const parsers = server.listeners('connection') as ((stream: Socket) => void)[];
  server.removeAllListeners('connection').on('connection', (socket) => {
    acceptor.accept(socket, (stream) => {
      acceptedUnder.set(stream, socket);
      for (const parse of parsers) parse.call(server, stream);
    });
  });
  return acceptedUnder;
}

/** The address of the other member that a client asks for; undefined if it asks for none, or for this node. */
function relayTargetOf(request: IncomingMessage, handlers: WebHandlers): Address | Refusal | undefined {
  const wanted = pathOf(request) === CLIENT_PATH ? readIdentityHeaders(request.headers) : undefined;
  if (wanted === undefined) return undefined;
  const own = handlers.identity();
  if (wanted.clusterId !== own?.clusterId) return { status: 404, reason: 'this server is not a node of that cluster' };
  if (wanted.node === own.node) return undefined;
  return (
    handlers.addressOf(wanted.node) ?? {
      status: 502,
      reason: `cannot relay to ${nodeName(wanted.node)}: it is down or not a member`,
    }
  );
}

/**
 * Authenticates a WebSocket request. This runs first, so that a stranger learns nothing about the cluster. A peer needs
 * no credential afterwards.
 */
function callerOf(request: WebRequest, { guard, hostNames }: WebHandlers): Credential | Refusal {
  const path = pathOf(request);
  const unwelcome = guard?.checkTransport(request) ?? refusalByOrigin(askedBy(request, true), hostNames);
  if (unwelcome !== undefined) return unwelcome;
  if (path === CLIENT_PATH) return guard?.admit(request, 'connect') ?? ANONYMOUS;
  if (path === PEER_PATH) return guard?.checkPeer(request) ?? ANONYMOUS;
  return { status: 404, reason: `no websocket at ${path}` };
}

function refusalOf(request: IncomingMessage, handlers: WebHandlers): Refusal | undefined {
  const path = pathOf(request);
  const offered = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  const spoken = spokenAt(path, handlers);
  if (spoken.choose(offered) === undefined) return { status: 426, reason: describeMismatch(spoken, offered) };
  if (path === CLIENT_PATH) return undefined;
  const reason = handlers.checkPeer(request);
  return reason === undefined ? undefined : { status: 403, reason };
}

function tooManyClients(limit: number): Refusal {
  return { status: 503, code: 'busy', reason: `this server has its limit of ${limit} connections` };
}

function askedBy(request: WebRequest, upgrade: boolean): Asked {
  const { method = '', url: target = '', authority, httpVersion, headers } = request;
  return {
    method,
    target,
    hosts: authority === undefined ? valuesOf(request, 'host') : [authority],
    origins: valuesOf(request, 'origin'),
    upgrade,
    isHostOptional: httpVersion === '1.0',
    fetchSite: headers['sec-fetch-site'],
    hasCustomHeader: headers['x-requested-with'] !== undefined,
  };
}

/** Every value of one header. `headersDistinct` would build a list for each header of each request. */
function valuesOf({ rawHeaders }: IncomingMessage, name: string): string[] {
  const values: string[] = [];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const given = rawHeaders[at] as string;
    if (given.length === name.length && given.toLowerCase() === name) values.push(rawHeaders[at + 1] as string);
  }
  return values;
}

function spokenAt(path: string, handlers: WebHandlers): ProtocolRange {
  return path === CLIENT_PATH ? clientProtocols : handlers.peerProtocols();
}

/** Names the versions of both sides, and the side to upgrade. */
function describeMismatch(spoken: ProtocolRange, offered: readonly string[]): string {
  const versions = offered.flatMap((name) => spoken.versionOf(name) ?? []);
  if (versions.length === 0)
    return `this server speaks ${spoken.kind} protocol ${spoken.toString()}, you offered ${offered.join(', ') || 'none'}`;
  const newest = Math.max(...versions);
  return spoken.kind === 'client' ? describeClientMismatch(newest) : describePeerMismatch(newest);
}

function refuse(socket: Duplex, { status, reason, code }: Refusal): void {
  const body = `${reason}\n`;
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`,
    'Connection: close',
    'Content-Type: text/plain',
    'X-Content-Type-Options: nosniff',
    ...(status === 401 ? ['WWW-Authenticate: Bearer'] : []),
    ...(code === undefined ? [] : [`${REFUSAL_HEADER}: ${code}`]),
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  // A client that keeps its half open would hold the connection forever, because the HTTP server's timeouts no longer
  // apply.
  socket.once('finish', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`);
}

/** For a WebSocket client, which expects the same body as from `refuse`. */
function refuseInText(response: ServerResponse, { status, reason }: Refusal): void {
  response.writeHead(status, { 'content-type': 'text/plain', 'x-content-type-options': 'nosniff' }).end(`${reason}\n`);
}
