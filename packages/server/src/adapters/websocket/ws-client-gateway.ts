/**
 * Client websockets as the Connections that the core's gateway knows.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Connection, Credential, Timings } from '@kvorum/common';
import { clientProtocols } from '@kvorum/common';
import type { RawData, WebSocket } from 'ws';
import type { ClientLink } from '../../core/index.ts';
import { sendWhole } from './whole-frame.ts';

/** The core's side. */
export interface ClientHandlers {
  openClient(connection: Connection): ClientLink;
  onClientFrame(link: ClientLink, frame: Uint8Array): void;
  onClientClose(link: ClientLink): void;
}

/** A close reason has at most 123 bytes. */
const REASON_BYTES_MAX = 123;
const POLICY_VIOLATION = 1008;
const UNSUPPORTED_DATA = 1003;

export function attachClient(
  socket: WebSocket,
  stream: Socket,
  handlers: ClientHandlers,
  { firstFrameTimeoutMs, closeTimeoutMs }: Timings,
  credential: Credential,
): void {
  const close = (code: number, reason: string): void => {
    socket.close(code, Buffer.from(reason).subarray(0, REASON_BYTES_MAX));
    setTimeout(() => socket.terminate(), closeTimeoutMs).unref();
  };
  const link = handlers.openClient({
    remote: `${stream.remoteAddress ?? '?'}:${stream.remotePort ?? 0}`,
    protocolVersion: clientProtocols.versionOf(socket.protocol),
    credential,
    isEncrypted: stream instanceof TLSSocket,
    send: (frame) => sendWhole(socket, stream, frame, false),
    backlogBytes: () => socket.bufferedAmount,
    close: (reason) => close(POLICY_VIOLATION, reason),
  });
  const silent = setTimeout(() => {
    close(POLICY_VIOLATION, `no request was received within ${firstFrameTimeoutMs / 1000} s`);
  }, firstFrameTimeoutMs);
  socket.on('message', (data: RawData, isBinary) => {
    clearTimeout(silent);
    if (isBinary) handlers.onClientFrame(link, data as Buffer);
    else close(UNSUPPORTED_DATA, 'binary frames only');
  });
  // An oversized or malformed frame: ws has answered with the reason and closes.
  socket.on('error', () => undefined);
  socket.on('close', () => {
    clearTimeout(silent);
    handlers.onClientClose(link);
  });
}
