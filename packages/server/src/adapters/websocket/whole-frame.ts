/**
 * Sends a short binary message in one piece. ws gives the kernel the head of a frame and what is in it as two buffers; for the
 * few bytes that most frames between nodes have, that costs more than putting them together.
 */
import type { Duplex } from 'node:stream';
import { ARENA_BYTES_MAX } from '@kvorum/common';
import { WebSocket } from 'ws';

/** Longer ones are not worth a copy, and have memory of their own: they keep nothing else there while they wait for a slow reader. */
const COPIED_BYTES_MAX = ARENA_BYTES_MAX;
const FINAL_BINARY = 0x82;
const MASKED = 0x80;
/** Up to here a length takes one byte; above, two more. */
const SHORT_LENGTH_MAX = 125;
const MASK_BYTES = 4;

/** `stream` is what the websocket runs on; `isDialler`: this end dialled, whose frames carry a mask, of zeros here. */
export function sendWhole(socket: WebSocket, stream: Duplex, frame: Uint8Array, isDialler: boolean): void {
  if (frame.length > COPIED_BYTES_MAX) {
    socket.send(frame, { binary: true });
    return;
  }
  // What ws says itself leaves at once and whole, so that nothing can come between.
  if (socket.readyState !== WebSocket.OPEN) return;
  const isShort = frame.length <= SHORT_LENGTH_MAX;
  const headBytes = (isShort ? 2 : 4) + (isDialler ? MASK_BYTES : 0);
  const whole = Buffer.allocUnsafe(headBytes + frame.length);
  const mask = isDialler ? MASKED : 0;
  whole[0] = FINAL_BINARY;
  if (isShort) whole[1] = mask | frame.length;
  else {
    whole[1] = mask | 126;
    whole.writeUInt16BE(frame.length, 2);
  }
  if (isDialler) whole.fill(0, headBytes - MASK_BYTES, headBytes);
  whole.set(frame, headBytes);
  stream.write(whole);
}
