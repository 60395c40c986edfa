/**
 * Receipts tell the sender of a large message that its bytes are arriving. The sender cannot see that itself: the
 * kernel and proxies buffer megabytes, which take many seconds on a slow link.
 *
 * A receipt is an unsolicited WebSocket pong (RFC 6455, section 5.5.3), which needs no answer and which older releases
 * ignore.
 */
import type { CountingStream, PartialRecords } from './partial-records.ts';
import type { Clock, ConnectionHandlers } from '../ports.ts';
import type { ChunkStream, MessageEmitter } from './whole-messages.ts';
import { shortcutWholeMessages } from './whole-messages.ts';

/** Well below a heartbeat round. @internal */
export const RECEIPT_INTERVAL_MS = 25;

/**
 * The payload of a pong by which a server reports that requests are waiting for a slow link between nodes. @internal
 */
export const DELAY_NOTICE = 'delayed';

/** The part of a WebSocket of ws that receipts use. @internal */
export interface ReceiptSocket {
  readonly bufferedAmount: number;
  pong(payload?: string): void;
  on(event: 'pong', listener: (payload: Uint8Array) => void): unknown;
}

/**
 * Sends a pong as a receipt. Sends nothing while the socket has a backlog, whose bytes show progress anyway. So a peer
 * that does not read costs no memory.
 *
 * @internal
 */
export function sendReceipt(socket: ReceiptSocket, payload?: string): void {
  if (socket.bufferedAmount === 0) socket.pong(payload);
}

/** Returns a function that calls `act` at most once per receipt interval. @internal */
export function atReceiptRate(clock: Pick<Clock, 'monotonicMs'>, act: () => void): () => void {
  let nextMs = -Infinity;
  return () => {
    const nowMs = clock.monotonicMs();
    if (nowMs < nextMs) return;
    nextMs = nowMs + RECEIPT_INTERVAL_MS;
    act();
  };
}

/**
 * `shortcutWholeMessages` for the dialling end of a client connection, with receipts and reports of progress. @internal
 */
export function readAsClient(
  socket: MessageEmitter & ReceiptSocket,
  stream: ChunkStream & CountingStream,
  clock: Pick<Clock, 'monotonicMs'>,
  records: PartialRecords,
  afterCallback: (callback: () => void) => void,
  handlers: Pick<ConnectionHandlers, 'onProgress'>,
): void {
  const confirm = atReceiptRate(clock, () => sendReceipt(socket));
  socket.on('pong', (payload) => handlers.onProgress?.(payload.length > 0));
  const onPart = (): void => {
    confirm();
    handlers.onProgress?.(false);
  };
  records.watch(stream, onPart);
  shortcutWholeMessages(socket, stream, true, afterCallback, (_bytes, isPartial) => {
    if (isPartial) onPart();
  });
}
