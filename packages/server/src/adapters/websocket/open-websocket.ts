/**
 * Opens the server's outgoing WebSockets. The handshake timeout starts once the host name is resolved, so slow DNS
 * cannot use it up.
 */
import dns from 'node:dns';
import type { LookupFunction, Socket } from 'node:net';
import { isIP } from 'node:net';
import type { Address } from '@kvorum/common';
import { formatAddress, FRAME_BYTES_MAX, HostResolver } from '@kvorum/common';
import { WebSocket } from 'ws';
import { systemClock } from '../process/system-clock.ts';
import type { NodeTls } from '../tls/node-tls.ts';

/** The process's only resolver, as there is one pool of threads that run the lookups. */
const resolver = new HostResolver(systemClock, (host, options, done) => dns.lookup(host, options, done));

export const lookup: LookupFunction = (host, options, done) => void resolver.lookup(host, options, done);

/** Returns all IPv4 and IPv6 addresses that the name has now. Earlier answers never stand in for a failed lookup. */
export function lookupAll(host: string, done: (hosts: readonly string[], failure?: string) => void): void {
  const onAnswer: Parameters<HostResolver['lookup']>[2] = (error, found) => {
    if (error) done([], (error as NodeJS.ErrnoException).code ?? error.message);
    else done(typeof found === 'string' ? [found] : found.map(({ address }) => address));
  };
  resolver.lookup(host, { all: true }, onAnswer, systemClock.monotonicMs());
}

interface Handshake {
  readonly path: string;
  readonly subprotocols: string[];
  readonly headers?: Record<string, string>;
  /** Default: none; the caller closes the socket. */
  readonly timeoutMs?: number;
  /** Called when the TLS handshake has completed. */
  readonly onSecured?: () => void;
  /** The node's TLS settings; undefined without certificates. */
  readonly tls: Pick<NodeTls, 'dial'> | undefined;
}

/** Throws if the address cannot be part of a URL. */
export function openWebSocket(address: Address, handshake: Handshake): WebSocket {
  const { path, subprotocols, headers = {}, timeoutMs, onSecured, tls } = handshake;
  let timer: NodeJS.Timeout | undefined;
  const startTimer = (): void => {
    if (timeoutMs === undefined || timer !== undefined) return;
    // A response that arrived while this process was busy is read first.
    const expire = (): unknown => setImmediate(() => socket.readyState === WebSocket.CONNECTING && socket.terminate());
    timer = setTimeout(expire, timeoutMs).unref();
  };
  const timedLookup: typeof lookup = (host, options, done) =>
    lookup(host, options, (...result) => {
      startTimer();
      done(...result);
    });
  let abortDial: (() => void) | undefined;
  // The HTTP client waits for this stream, so the URL's scheme does not determine whether it is encrypted.
  const createConnection = (_options: unknown, done: (error: Error | null, stream?: Socket) => void): void => {
    const onOpen = (stream: Socket): void => {
      // The TLS handshake must not use up the time of the WebSocket handshake.
      timer?.refresh();
      onSecured?.();
      done(null, stream);
    };
    abortDial = tls?.dial(address, { lookup: timedLookup, onOpen, onError: done });
  };
  const options = {
    ...(tls !== undefined && { createConnection: createConnection as never }),
    headers,
    lookup: timedLookup,
    perMessageDeflate: false,
    maxPayload: FRAME_BYTES_MAX,
    skipUTF8Validation: true,
    // Masking protects proxies from browsers. Between nodes a zero mask saves a pass over every byte.
    generateMask: (mask: Buffer) => void mask.fill(0),
  };
  const socket = new WebSocket(`ws://${formatAddress(address)}${path}`, subprotocols, options);
  if (isIP(address.host) !== 0) startTimer();
  socket.once('open', () => clearTimeout(timer));
  socket.once('close', () => abortDial?.());
  return socket;
}
