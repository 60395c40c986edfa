/**
 * How a client reaches the servers: over WebSockets, or through a dialer that its host provides.
 */
import type { Address, Dialer } from '@kvorum/common';
import type { RedisLogin } from '@kvorum/common/internal';
import type { DialTrouble } from '../../adapters/dial-trouble.ts';
import type { KeepAlive } from '../../adapters/keep-alive.ts';
import type { DialCredentials, WsDialerOptions } from '../../adapters/ws-dialer.ts';
import { WsDialer } from '../../adapters/ws-dialer.ts';
import { defaultClientTimings } from '../../core/index.ts';

export interface Transport {
  readonly dialer: Dialer;
  readonly connectTimeoutMs: number;
  /** Present if the connections do not keep the process alive. The client then does so while it has work. */
  readonly keepAlive?: KeepAlive | undefined;
  /** What a new connection presents; absent without TLS. */
  readonly credentials?: (() => DialCredentials) | undefined;
  /** Present for a directory. Opens its server's Redis port, and resolves with a function for the current login. */
  serveRedis?(): Promise<() => RedisLogin>;
  /** Present for a directory. A restore has set the database of `redisUrl`. */
  onRedisDatabase?(isDatabase1: boolean): void;
  /** Why the last connection to the address failed, if that is known. */
  trouble(address: Address): DialTrouble | undefined;
  /** Resolves once every connection has closed, or was cut off after `timeoutMs`. */
  closed(timeoutMs?: number): Promise<void>;
}

/** The transport calls `onTrouble` whenever a connection attempt has failed. */
export type OpenTransport = (onTrouble: () => void, dialMsMax: number) => Transport;

export function webSocketTransport(
  options: Pick<WsDialerOptions, 'credentials' | 'localPort' | 'name' | 'keepAlive' | 'openSocket'>,
): OpenTransport {
  const { connectTimeoutMs, tlsConnectTimeoutMs } = defaultClientTimings;
  return (onTrouble, dialMsMax) => {
    const dialer = new WsDialer({ ...defaultClientTimings, ...options, handshakeTimeoutMs: dialMsMax, onTrouble });
    return {
      dialer,
      connectTimeoutMs: options.credentials ? tlsConnectTimeoutMs : connectTimeoutMs,
      keepAlive: options.keepAlive,
      credentials: options.credentials,
      trouble: (address) => dialer.trouble(address),
      closed: (timeoutMs) => dialer.closed(timeoutMs),
    };
  };
}

export function dialerTransport(dialer: Dialer): OpenTransport {
  const { connectTimeoutMs } = defaultClientTimings;
  return () => ({ dialer, connectTimeoutMs, trouble: () => undefined, closed: () => Promise.resolve() });
}
