/**
 * Frames a short binary WebSocket message in one buffer (RFC 6455, section 5.2). ws gives the kernel the head of a
 * frame and its payload as two buffers, which costs more than copying the few bytes that most messages have. ws writes
 * its own frames whole and at once, so these can be written to the same stream.
 */
import { ARENA_BYTES_MAX } from '../encoding/arena.ts';

/**
 * The size of the longest message that is worth copying. A longer one has a buffer of its own, so it retains no other
 * memory while it waits for a slow reader.
 *
 * @internal
 */
export const SHORT_MESSAGE_BYTES_MAX = ARENA_BYTES_MAX;

const FINAL_BINARY = 0x82;
const MASKED = 0x80;
const MASK_BYTES = 4;
/** The longest payload whose length fits into one byte. The next value announces a 16-bit length. */
const SHORT_LENGTH_MAX = 125;

/**
 * The end that dialled must mask its frames, and uses a mask of zero. `allocate` need not clear its memory. @internal
 */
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

/**
 * Where the message begins, if the chunk is exactly one binary frame of less than 64 KiB that needs no unmasking;
 * otherwise 0. `isFromDialler`: the frame must have a mask.
 * @internal
 */
export function messageStartIn(chunk: Uint8Array, isFromDialler: boolean): number {
  if (chunk.length < 2 || chunk[0] !== FINAL_BINARY) return 0;
  const shortLength = (chunk[1] as number) ^ (isFromDialler ? MASKED : 0);
  const lengthEnd = shortLength <= SHORT_LENGTH_MAX ? 2 : 4;
  const start = lengthEnd + (isFromDialler ? MASK_BYTES : 0);
  if (shortLength > SHORT_LENGTH_MAX + 1 || start > chunk.length) return 0;
  for (let at = lengthEnd; at < start; at += 1) if (chunk[at] !== 0) return 0;
  const length = lengthEnd === 2 ? shortLength : ((chunk[2] as number) << 8) | (chunk[3] as number);
  return start + length === chunk.length ? start : 0;
}
