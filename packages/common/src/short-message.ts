/**
 * Frames a short binary WebSocket message in one buffer (RFC 6455, section 5.2). ws gives the kernel the head of a frame and its payload
 * as two buffers, which costs more than copying the few bytes that most messages have. ws writes its own frames whole and at once, so
 * these can be written to the same stream.
 */
import { ARENA_BYTES_MAX } from './arena.ts';

/** A longer message is not worth a copy. It has memory of its own, so it keeps nothing else alive while it waits for a slow reader. @internal */
export const SHORT_MESSAGE_BYTES_MAX = ARENA_BYTES_MAX;

const FINAL_BINARY = 0x82;
const MASKED = 0x80;
const MASK_BYTES = 4;
/** Up to here a length takes one byte. The next value announces two more. */
const SHORT_LENGTH_MAX = 125;

/** The end that dialled must mask its frames, and uses a mask of zero. `allocate` need not clear its memory. @internal */
export function frameShortMessage(
  message: Uint8Array,
  isDialler: boolean,
  allocate: (bytes: number) => Uint8Array,
): Uint8Array {
  const { length } = message;
  const lengthEnd = length <= SHORT_LENGTH_MAX ? 2 : 4;
  const headBytes = lengthEnd + (isDialler ? MASK_BYTES : 0);
  const frame = allocate(headBytes + length);
  frame[0] = FINAL_BINARY;
  frame[1] = (isDialler ? MASKED : 0) | Math.min(length, SHORT_LENGTH_MAX + 1);
  if (length > SHORT_LENGTH_MAX) {
    frame[2] = length >>> 8;
    frame[3] = length;
  }
  for (let at = lengthEnd; at < headBytes; at += 1) frame[at] = 0;
  frame.set(message, headBytes);
  return frame;
}
