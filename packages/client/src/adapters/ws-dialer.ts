/**
 * Implements the Dialer port with WebSockets.
 *
 * Invariants: no handler is called before `dial` has returned; `onClose` is called once, and nothing after it. Every
 * close completes, because a socket whose other end does not answer the close frame is destroyed.
 */
import dns from 'node:dns';
import type { createConnection, LookupFunction, Socket } from 'node:net';
import { isIP } from 'node:net';
import type {
  Address,
  CancelTimer,
  Connection,
  ConnectionHandlers,
  Dialer,
  ErrorCode,
  NodeIdentity,
} from '@kvorum/common';
import {
  CLIENT_PATH,
  clientProtocols,
  formatAddress,
  FRAME_BYTES_MAX,
  frameShortMessage,
  HostResolver,
  identityHeaders,
  readIdentityHeaders,
  SHORT_MESSAGE_BYTES_MAX,
} from '@kvorum/common';
import {
  authorityOf,
  CLIENT_NAME_HEADER,
  CLIENT_RECORD_POLL_MS,
  isLoopback,
  PartialRecords,
  readAsClient,
  readHandshakeRefusal,
} from '@kvorum/common/internal';
import type { ClientOptions, RawData } from 'ws';
import { WebSocket } from 'ws';
import { defaultClientTimings } from '../core/timings.ts';
import type { DialTrouble } from './dial-trouble.ts';
import { explainClose, explainDialError, explainStatus, TIMED_OUT } from './dial-trouble.ts';
import type { KeepAlive } from './keep-alive.ts';
import { backgroundClock, delay, SystemClock } from './system-clock.ts';
import { explainTlsError } from './tls-trouble.ts';
import { sendUnreferenced } from './unreferenced-request.ts';

/** What a TLS connection trusts and presents. */
export interface DialCredentials {
  /**
   * A result of `tls.createSecureContext`. Its shape is spelled out, so that users need no type definitions of Node.js.
   */
  readonly context: { readonly context: unknown };
  /** The access token to present; `undefined` for none. */
  readonly token: string | undefined;
}

/** Options of {@link WsDialer}. */
export interface WsDialerOptions {
  /** The local TCP port of outgoing connections. Default: chosen by the operating system. */
  readonly localPort?: number | undefined;
  /** The timeout of the WebSocket handshake, counted from the end of the DNS lookup. Default: 5000. */
  readonly handshakeTimeoutMs: number;
  /** How long to wait for the closing handshake before destroying the socket. Default: 500. */
  readonly closeTimeoutMs: number;
  /** Called when a direct connection attempt fails; {@link WsDialer.trouble} has the reason. */
  readonly onTrouble?: () => void;
  /** The client's name. @internal */
  readonly name?: string;
  /** Keeps the process alive in place of the connections. @internal */
  readonly keepAlive?: KeepAlive | undefined;
  /**
   * Opens the `net.Socket` of every connection, whatever its address. Rejects with `SocketRefused`. The declared type
   * is wider, because the published declarations must compile without the types of Node.js.
   *
   * @internal
   */
  readonly openSocket?: (() => Promise<object>) | undefined;
  /** Called for each connection, which then uses TLS. Default: plaintext. */
  readonly credentials?: (() => DialCredentials) | undefined;
}

/** The longest reason that fits into a close frame. */
const CLOSE_REASON_BYTES_MAX = 123;
const TEXT_FRAME_REASON = 'protocol error: the server sent a text frame';

/**
 * Tries every address of a name, whatever default the application has set: `localhost` often resolves to ::1 first.
 * Node.js abandons an attempt after 250 ms by default, which is less than a round trip between some continents.
 */
const EVERY_ADDRESS = { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 500 };

const clock = new SystemClock();
const records = new PartialRecords(backgroundClock, CLIENT_RECORD_POLL_MS);
/**
 * The resolver of host names. All clients of the process share it, because they share the threads that run the lookups.
 */
const resolver = new HostResolver(clock, (host, options, done) => dns.lookup(host, options, done));

/** The `Dialer` port, implemented with WebSockets. */
export class WsDialer implements Dialer {
  readonly #options: WsDialerOptions;
  readonly #createdMs = clock.monotonicMs();
  readonly #sockets = new Set<WebSocket>();
  /** Why the last dial failed, for each address where it did. */
  readonly #troubles = new Map<string, DialTrouble>();
  /**
   * The addresses whose latest dials have had no outcome yet. A distant server may be dialled again before it has
   * answered.
   */
  readonly #connecting = new Set<string>();

  constructor(options: Partial<WsDialerOptions> = {}) {
    this.#options = { ...defaultClientTimings, ...options };
  }

  /** @internal */
  get hasFixedPort(): boolean {
    return this.#options.localPort !== undefined;
  }

  /**
   * Returns why the last direct connection attempt to `address` failed; `undefined` if it succeeded or none was made.
   */
  trouble(address: Address): DialTrouble | undefined {
    return this.#troubles.get(formatAddress(address));
  }

  /** @internal */
  forget(address: Address): void {
    this.#troubles.delete(formatAddress(address));
    this.#connecting.delete(formatAddress(address));
  }

  /** Opens a connection. Never throws: failures are reported to `handlers.onClose`. */
  dial(address: Address, handlers: ConnectionHandlers): Connection {
    const name = formatAddress(address);
    const isPortTaken = this.#options.localPort !== undefined && this.#connecting.has(name);
    this.#connecting.add(name);
    return this.#open(address, {}, handlers, (trouble) => {
      if (isPortTaken && trouble?.refused === true) return;
      const isFirstOutcome = this.#connecting.delete(name);
      if (trouble === undefined) {
        this.#troubles.delete(name);
        return;
      }
      // A dial that is closed because an earlier one has opened says nothing about the address.
      if (!isFirstOutcome && !this.#troubles.has(name)) return;
      this.#troubles.set(name, trouble);
      this.#options.onTrouble?.();
    });
  }

  /** Opens a connection to the node `target`, relayed by the server at `relay`. */
  dialVia(relay: Address, target: NodeIdentity, handlers: ConnectionHandlers): Connection {
    // A failure is usually the target's, and says nothing about the relay.
    return this.#open(relay, identityHeaders(target), handlers, noop);
  }

  #open(
    address: Address,
    headers: Record<string, string>,
    handlers: ConnectionHandlers,
    onOutcome: (trouble: DialTrouble | undefined) => void,
  ): Connection {
    const { name } = this.#options;
    let connection: WsConnection;
    try {
      connection = new WsConnection(
        address,
        name ? { ...headers, [CLIENT_NAME_HEADER]: encodeURIComponent(name) } : headers,
        { ...this.#options, resolvedSinceMs: this.#createdMs },
        {
          onOpen: () => {
            onOutcome(undefined);
            handlers.onOpen();
          },
          onFrame: (frame) => handlers.onFrame(frame),
          onProgress: (isDelayed) => handlers.onProgress?.(isDelayed),
          onClose: (reason) => {
            this.#sockets.delete(connection.socket);
            if (connection.dialTrouble !== undefined) onOutcome(connection.dialTrouble);
            handlers.onClose(reason, codeOf(connection.dialTrouble));
          },
        },
      );
    } catch (error) {
      const reason = `invalid address: ${(error as Error).message}`;
      onOutcome({ reason, refused: true });
      clock.defer(() => handlers.onClose(reason));
      return { remote: formatAddress(address), send: noop, backlogBytes: () => 0, close: noop };
    }
    this.#sockets.add(connection.socket);
    return connection;
  }

  /** Resolves once all sockets have closed. A socket that is still open after `timeoutMs` is destroyed. */
  async closed(timeoutMs = this.#options.closeTimeoutMs): Promise<void> {
    await Promise.all(
      [...this.#sockets].map(
        (socket) =>
          new Promise<void>((resolve) => {
            const cancelCutOff = clock.setTimer(timeoutMs, () => {
              socket.terminate();
              // ws may report the close through `process.nextTick`, which a test may have faked.
              void delay(1).then(resolve);
            });
            socket.once('close', () => {
              cancelCutOff();
              resolve();
            });
          }),
      ),
    );
  }
}

function codeOf(trouble: DialTrouble | undefined): ErrorCode | undefined {
  if (trouble?.isDenied) return 'unauthenticated';
  return trouble?.targetIsDown && 'unavailable';
}

function secureOptions({ context, token }: DialCredentials, headers: Record<string, string>) {
  return {
    secureContext: context,
    // Overrides NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    headers: token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` },
  };
}

/**
 * RFC 6455 masks frames so that a proxy cannot mistake their content for HTTP. No proxy reads them under TLS or on
 * loopback, and there a mask of zero lets both ends skip a pass over every byte.
 */
function maskOptions({ host }: Address, isEncrypted: boolean): ClientOptions {
  return isEncrypted || isLoopback(host) ? { generateMask: (mask) => mask.fill(0) } : {};
}

function socketOptions({ localPort, closeTimeoutMs, keepAlive, openSocket }: WsDialerOptions): ClientOptions {
  const options: ClientOptions & { closeTimeout: number } = {
    perMessageDeflate: false,
    maxPayload: FRAME_BYTES_MAX,
    skipUTF8Validation: true,
    followRedirects: false,
    closeTimeout: closeTimeoutMs,
    ...(keepAlive && { finishRequest: (request) => sendUnreferenced(request, keepAlive) }),
    ...(openSocket && { createConnection: connectingWith(openSocket) }),
  };
  // ws forwards its options to net.connect, although its types do not list `localPort`.
  return localPort === undefined ? options : Object.assign(options, { localPort });
}

/** Node.js also takes a socket through a callback, although the types of ws do not say so. */
function connectingWith(openSocket: () => Promise<object>): typeof createConnection {
  const connect = (_options: unknown, done: (error: Error | null, socket?: object) => void): void => {
    openSocket().then((socket) => done(null, socket), done);
  };
  return connect as unknown as typeof createConnection;
}

class WsConnection implements Connection {
  readonly remote: string;
  readonly socket: WebSocket;
  identity: NodeIdentity | undefined;
  /** Why the connection never opened. */
  dialTrouble: DialTrouble | undefined;
  readonly #handlers: ConnectionHandlers;
  /** Undefined until the host name is resolved. */
  #cancelHandshakeTimer: CancelTimer | undefined;
  #cancelLookup: (() => void) | undefined;
  /** The underlying socket, if the connection's frames have a mask of zero. */
  #unmaskedStream: Socket | undefined;
  #opened = false;
  #closeReason: string | undefined;

  /** Throws if the address cannot be part of a URL. */
  constructor(
    address: Address,
    headers: Record<string, string>,
    options: WsDialerOptions & { readonly resolvedSinceMs: number },
    handlers: ConnectionHandlers,
  ) {
    const { localPort, handshakeTimeoutMs, resolvedSinceMs } = options;
    const lookup: LookupFunction = (host, wanted, done) => {
      const onResolved: typeof done = (...result) => {
        this.#limitHandshake(handshakeTimeoutMs);
        done(...result);
      };
      this.#cancelLookup = resolver.lookup(host, wanted, onResolved, resolvedSinceMs);
    };
    this.remote = formatAddress(address);
    this.#handlers = handlers;
    const credentials = options.credentials?.();
    const all = {
      ...socketOptions(options),
      ...maskOptions(address, credentials !== undefined),
      ...EVERY_ADDRESS,
      headers,
      lookup,
      ...(credentials && secureOptions(credentials, headers)),
    };
    const url = `${credentials === undefined ? 'ws' : 'wss'}://${authorityOf(address)}${CLIENT_PATH}`;
    const socket = new WebSocket(url, clientProtocols.subprotocols, all);
    this.socket = socket;
    if (isIP(address.host) !== 0) this.#limitHandshake(handshakeTimeoutMs);
    socket.on('upgrade', (response) => {
      this.identity = readIdentityHeaders(response.headers);
      if (all.generateMask !== undefined) this.#unmaskedStream = response.socket;
      socket.prependOnceListener('open', () =>
        readAsClient(socket, response.socket, clock, records, afterCallback, handlers),
      );
    });
    socket.on('open', () => {
      this.#opened = true;
      this.#cancelHandshakeTimer?.();
      if (this.#closeReason === undefined) handlers.onOpen();
    });
    socket.on('message', (data, isBinary) => this.#onMessage(data, isBinary));
    socket.on('unexpected-response', (request, response) => {
      readHandshakeRefusal(response, (status, body, isBusy) => {
        request.destroy();
        this.#giveUp(explainStatus(status, body, isBusy));
        socket.terminate();
      });
    });
    // Also called after an open connection broke; `close` follows in any case.
    socket.on('error', (error) => this.#giveUp(explainTlsError(error) ?? explainDialError(error, localPort)));
    socket.on('close', (code, reason) => this.#onClose(code, reason.toString()));
  }

  get protocolVersion(): number | undefined {
    return clientProtocols.versionOf(this.socket.protocol);
  }

  send(frame: Uint8Array): void {
    const stream = this.#unmaskedStream;
    if (stream === undefined || frame.length > SHORT_MESSAGE_BYTES_MAX) this.socket.send(frame, noop);
    else if (this.socket.readyState === WebSocket.OPEN) stream.write(frameShortMessage(frame, true, allocate));
  }

  backlogBytes(): number {
    return this.socket.bufferedAmount;
  }

  close(reason: string): void {
    const isResolving = this.#cancelHandshakeTimer === undefined;
    this.#giveUp(isResolving ? { reason: 'the DNS lookup took too long', refused: false } : { ...TIMED_OUT, reason });
    this.socket.close(1000, clip(reason));
  }

  #limitHandshake(timeoutMs: number): void {
    const expire = (): void => {
      this.#giveUp(TIMED_OUT);
      this.socket.terminate();
    };
    this.#cancelHandshakeTimer = backgroundClock.setTimer(timeoutMs, expire);
  }

  #onMessage(data: RawData, isBinary: boolean): void {
    if (this.#closeReason !== undefined) return;
    if (isBinary) {
      this.#handlers.onFrame(data as Buffer);
      return;
    }
    this.#giveUp({ reason: TEXT_FRAME_REASON, refused: false });
    this.socket.close(1003, 'text frames are not part of the protocol');
  }

  /** Records a failure. Only the first one is kept, because later ones are its consequences. */
  #giveUp(trouble: DialTrouble): void {
    this.#closeReason ??= trouble.reason;
    if (!this.#opened) this.dialTrouble ??= trouble;
  }

  #onClose(code: number, reason: string): void {
    this.#cancelHandshakeTimer?.();
    this.#cancelLookup?.();
    if (!this.#opened) this.dialTrouble ??= { reason: explainClose(code, reason), refused: false };
    this.#handlers.onClose(this.#closeReason ?? explainClose(code, reason));
  }
}

/** Like `queueMicrotask`, which fake timers may replace. */
function afterCallback(callback: () => void): void {
  void Promise.resolve().then(callback);
}

function allocate(bytes: number): Uint8Array {
  return Buffer.allocUnsafe(bytes);
}

/** Send errors are followed by a close. */
function noop(): void {}

function clip(reason: string): string {
  return Buffer.from(reason)
    .subarray(0, CLOSE_REASON_BYTES_MAX)
    .toString('latin1')
    .replaceAll(/[^\x20-\x7e]/g, '?');
}
