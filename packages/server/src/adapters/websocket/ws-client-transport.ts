/**
 * Adapts client WebSockets to the core's `Connection` interface, and limits what they send: see unfinished-frames.ts
 * and frame-scheduler.ts.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Clock, Connection, Counter, Credential, Metrics, Settings, Timings } from '@kvorum/common';
import { clientProtocols, FrameMeter, shortcutWholeMessages } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import {
  atReceiptRate,
  CLIENT_RECORD_POLL_MS,
  DELAY_NOTICE,
  PartialRecords,
  sendReceipt,
} from '@kvorum/common/internal';
import type { RawData, WebSocket } from 'ws';
import type { ClientLink } from '../../core/index.ts';
import type { FrameSource } from './frame-scheduler.ts';
import { FrameScheduler } from './frame-scheduler.ts';
import type { FrameSender } from './unfinished-frames.ts';
import { UnfinishedFrames } from './unfinished-frames.ts';
import { sendWhole } from './whole-frame.ts';

/** The methods of the core that a client connection calls. */
export interface ClientHandlers {
  openClient(connection: Connection): ClientLink;
  onClientFrame(link: ClientLink, frame: Uint8Array): void;
  onClientClose(link: ClientLink): void;
}

/** A close reason has at most 123 bytes. */
const REASON_BYTES_MAX = 123;
const POLICY_VIOLATION = 1008;
const UNSUPPORTED_DATA = 1003;
/** ws queues a pong for every ping, also for a client that does not read. */
const UNREAD_PONGS_MAX = 1000;

/** Begins the closing handshake. */
export function closeWebSocket(socket: WebSocket, reason: string, code = POLICY_VIOLATION): void {
  socket.close(code, Buffer.from(reason).subarray(0, REASON_BYTES_MAX));
}

export class WsClientTransport {
  readonly #clock: Clock;
  readonly #timings: Timings;
  readonly #scheduler: FrameScheduler;
  readonly #unfinished: UnfinishedFrames;
  readonly #records: PartialRecords;
  readonly #silent: Counter;
  readonly #slowReaders: Counter;

  constructor(clock: Clock, metrics: Metrics, settings: Settings) {
    this.#clock = clock;
    this.#timings = settings.timings;
    this.#scheduler = new FrameScheduler(clock, metrics, settings);
    this.#unfinished = new UnfinishedFrames(clock, metrics, settings);
    this.#records = new PartialRecords(clock, CLIENT_RECORD_POLL_MS);
    this.#silent = metrics.counter('connections_evicted_total', { reason: 'silent' });
    this.#slowReaders = metrics.counter('connections_evicted_total', { reason: 'slow-reader' });
  }

  /** Serves a client's connection. `stream` is the socket under the WebSocket. */
  attach(
    socket: WebSocket,
    stream: Socket,
    handlers: ClientHandlers,
    credential: Credential,
    account?: ClientAccount,
  ): void {
    const { firstFrameTimeoutMs } = this.#timings;
    const link = handlers.openClient({
      remote: `${stream.remoteAddress ?? '?'}:${stream.remotePort ?? 0}`,
      protocolVersion: clientProtocols.versionOf(socket.protocol),
      credential,
      account,
      isEncrypted: stream instanceof TLSSocket,
      send: (frame) => {
        sendWhole(socket, stream, frame, false);
        account?.onTraffic(frame.length);
      },
      backlogBytes: () => socket.bufferedAmount,
      reportDelay: () => sendReceipt(socket, DELAY_NOTICE),
      close: (reason) => this.#close(socket, POLICY_VIOLATION, reason),
    });
    const source: FrameSource = {
      handle: (frame) => handlers.onClientFrame(link, frame),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
    };
    const meter = new FrameMeter();
    const silent = setTimeout(() => {
      // The first request may be arriving slowly, under the timeout of unfinished frames.
      if (meter.unfinishedBytes > 0) {
        silent.refresh();
        return;
      }
      this.#silent.add(1);
      this.#close(socket, POLICY_VIOLATION, `no request was received within ${firstFrameTimeoutMs / 1000} s`);
    }, firstFrameTimeoutMs);
    socket.once('message', () => clearTimeout(silent));
    socket.on('message', (data: RawData, isBinary) => {
      if (isBinary) this.#scheduler.onFrame(source, data as Buffer);
      else this.#close(socket, UNSUPPORTED_DATA, 'binary frames only');
    });
    socket.on('pong', () => link.onReceipt());
    // An oversized or malformed frame: ws has answered with the reason and closes.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(silent);
      this.#scheduler.onClose(source);
      handlers.onClientClose(link);
    });
    shortcutWholeMessages(socket, stream, false, queueMicrotask);
    this.#limitUnfinishedFrames(socket, stream, meter, link.usage);
    this.#limitPongs(socket);
  }

  #limitUnfinishedFrames(socket: WebSocket, stream: Socket, meter: FrameMeter, account: ClientAccount): void {
    const confirm = atReceiptRate(this.#clock, () => sendReceipt(socket));
    // The memory must be released now, so the client gets no time to answer.
    const sender: FrameSender = {
      account,
      evict: (reason) => {
        stream.off('data', onData);
        socket.pause();
        this.#close(socket, POLICY_VIOLATION, reason, 0);
      },
    };
    const onData = (chunk: Buffer): void => {
      account.onTraffic(chunk.length);
      account.heldBytes -= meter.unfinishedBytes;
      if (meter.feed(chunk) || meter.unfinishedBytes === 0) this.#unfinished.end(sender);
      account.heldBytes += meter.unfinishedBytes;
      if (meter.unfinishedBytes === 0) return;
      confirm();
      this.#unfinished.grow(sender, meter.unfinishedBytes);
    };
    stream.on('data', onData);
    this.#records.watch(stream, confirm);
    socket.on('close', () => this.#unfinished.end(sender));
  }

  #limitPongs(socket: WebSocket): void {
    let unread = 0;
    socket.on('ping', () => {
      unread = socket.bufferedAmount === 0 ? 0 : unread + 1;
      if (unread !== UNREAD_PONGS_MAX) return;
      this.#slowReaders.add(1);
      socket.terminate();
    });
  }

  #close(socket: WebSocket, code: number, reason: string, timeoutMs = this.#timings.closeTimeoutMs): void {
    closeWebSocket(socket, reason, code);
    setTimeout(() => socket.terminate(), timeoutMs).unref();
  }
}
