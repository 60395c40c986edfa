/**
 * A fast path for the usual read of a WebSocket: a chunk that is exactly one binary message. Such a chunk goes straight
 * to the `message` listeners, and bypasses the two streams that lead to ws. Every other chunk takes the normal path, so
 * ws still validates all unusual input.
 *
 * State: the position of ws within the framing. Invariant: messages keep their order, because the fast path is taken
 * only while the stream flows with an empty buffer and ws is between two messages.
 */
import { FrameMeter } from './frame-meter.ts';
import { messageStartIn } from './short-message.ts';

/** The part of a `net.Socket` that the shortcut uses. @internal */
export interface ChunkStream {
  readonly readableFlowing: boolean | null;
  readonly readableLength: number;
  push(chunk: Uint8Array | null): boolean;
  on(event: 'data', listener: (chunk: Uint8Array) => void): unknown;
}

/** The part of a WebSocket of ws that the shortcut uses. @internal */
export interface MessageEmitter {
  readonly readyState: number;
  emit(event: 'message', message: Uint8Array, isBinary: true): unknown;
}

const OPEN = 1;

/**
 * Must be called in the turn in which the WebSocket opens. `isDialler`: this end dialled. `afterCallback` is
 * `queueMicrotask`. `onRead` is called after the messages of each chunk, with its size and whether it ends within a
 * message.
 *
 * @internal
 */
export function shortcutWholeMessages(
  socket: MessageEmitter,
  stream: ChunkStream,
  isDialler: boolean,
  afterCallback: (callback: () => void) => void,
  onRead?: (bytes: number, isPartial: boolean) => void,
): void {
  const meter = new FrameMeter();
  const push = stream.push.bind(stream);
  // If a chunk was invalid, ws closes only after the current callback.
  let isUnchecked = false;
  const onChecked = (): void => {
    isUnchecked = false;
  };
  stream.on('data', (chunk) => {
    meter.feed(chunk);
    isUnchecked = true;
    afterCallback(onChecked);
    onRead?.(chunk.length, meter.unfinishedBytes > 0);
  });
  stream.push = (chunk) => {
    const isNext = stream.readableFlowing === true && stream.readableLength === 0 && meter.unfinishedBytes === 0;
    if (chunk === null || !isNext || isUnchecked || socket.readyState !== OPEN) return push(chunk);
    const start = messageStartIn(chunk, !isDialler);
    if (start === 0) return push(chunk);
    socket.emit('message', chunk.subarray(start), true);
    onRead?.(chunk.length, false);
    return true;
  };
}
