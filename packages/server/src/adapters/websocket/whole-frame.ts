/** Sends a binary message, a short one with a single write. */
import type { Duplex } from 'node:stream';
import { frameShortMessage, SHORT_MESSAGE_BYTES_MAX } from '@kvorum/common';
import { WebSocket } from 'ws';

/**
 * Sends a frame. `stream` is the socket under the WebSocket, and `isDialler` tells whether this end opened the
 * connection.
 */
export function sendWhole(socket: WebSocket, stream: Duplex, frame: Uint8Array, isDialler: boolean): void {
  if (frame.length > SHORT_MESSAGE_BYTES_MAX) socket.send(frame, { binary: true });
  else if (socket.readyState === WebSocket.OPEN) stream.write(frameShortMessage(frame, isDialler, allocate));
}

function allocate(bytes: number): Uint8Array {
  return Buffer.allocUnsafe(bytes);
}
