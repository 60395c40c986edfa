/**
 * One client connection: its requests in flight, and the replies of the current turn, which leave in one frame.
 *
 * Invariants: nothing is sent after the link has closed; a backlog beyond `clientBacklogBytesMax` closes it, apart from
 * pushed replies.
 */
import type { Arena, Connection, Counter, Credential, Dialect, Reply } from '@kvorum/common';
import { CREDIT_BYTES_MAX, dialectOf, FRAME_BYTES_MAX, Writer, writeReply } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { unlistedAccount } from '@kvorum/common/internal';
import { mark } from '../support/marks.ts';
import type { ReaderId } from '../messages/reader-id.ts';
import { readerOfClient } from '../messages/reader-id.ts';
import { principalOf } from './principal.ts';
import type { ReadPacer } from './read-pacer.ts';
import { ReadAccount } from './read-pacer.ts';

/** A value of this size gets a frame of its own, which is allocated once and never copied. */
const OWN_FRAME_BYTES = 128 * 1024;
/** The largest size of a reply without its value. */
const REPLY_HEAD_BYTES = 128;

/** What all links of a client endpoint share. */
export interface LinkHost {
  readonly backlogBytesMax: number;
  /** Watches wait once this many pushed bytes are unsent. */
  readonly pushBacklogBytesMax: number;
  /** The memory of outgoing frames. */
  readonly arena: Arena;
  readonly pacer: ReadPacer;
  readonly slowReaders: Counter;
}

/** An open stream of replies. */
export interface Stream {
  credit: number;
  /** The stream's share of `unanswered`. */
  readonly count: number;
  onCredit: () => void;
  /** Whether the stream has had its last reply, or was cancelled. */
  ended: boolean;
}

/** A client connection as the node sees it. */
export class ClientLink {
  readonly dialect: Dialect | undefined;
  /** What the client presented. A credential that arrived in plaintext does not count. */
  readonly credential: Credential;
  readonly principal: number;
  readonly account = new ReadAccount(this);
  /** What the client uses, and whose share that counts against. @internal */
  readonly usage: ClientAccount;
  /** @internal */
  readonly reader: ReaderId;
  readonly #connection: Connection;
  readonly #backlogBytesMax: number;
  readonly #host: LinkHost;
  /** The number of unanswered requests. A batch counts as its operations. */
  unanswered = 0;
  /** The size of their commands. */
  pendingBytes = 0;
  /** The highest request id so far. A request that does not exceed it is a duplicate, and must not be served again. */
  lastRequestId = -1;
  /** The open streams, by request id. */
  readonly streams = new Map<number, Stream>();
  #replies: Writer | undefined;
  /**
   * The pushed bytes among this turn's replies, and among those written to the connection since it last drained all
   * pushed bytes.
   */
  #pushedBytes = 0;
  #pushedBacklogBytes = 0;
  /** The bytes written to the connection after the last frame with pushed bytes. */
  #bytesSincePush = 0;
  #closed = false;

  constructor(connection: Connection, host: LinkHost) {
    this.dialect = dialectOf(connection.protocolVersion);
    this.credential = (connection.isEncrypted === true ? connection.credential : undefined) ?? { type: 'anonymous' };
    this.principal = principalOf(this.credential);
    this.usage = connection.account ?? unlistedAccount([String(this.principal)]);
    this.reader = readerOfClient(this.usage.holder, connection.remote);
    this.#host = host;
    this.#connection = connection;
    this.#backlogBytesMax = host.backlogBytesMax;
  }

  get remote(): string {
    return this.#connection.remote;
  }

  /** Queues the reply, and returns its encoded size. */
  add(reply: Reply): number {
    if (this.#closed) return 0;
    const valueBytes = reply.body.type === 'value' ? (reply.body.found?.value.length ?? 0) : 0;
    if (valueBytes >= OWN_FRAME_BYTES) return this.#sendAlone(reply, valueBytes);
    if (this.#replies !== undefined && this.#replies.length > FRAME_BYTES_MAX / 2) this.flush();
    this.#replies ??= new Writer();
    const before = this.#replies.length;
    const body = this.dialect?.downgradeReply(reply.body) ?? reply.body;
    writeReply(this.#replies, body === reply.body ? reply : { ...reply, body });
    const bytes = this.#replies.length - before;
    if (reply.more === true) this.#pushedBytes += bytes;
    return bytes;
  }

  #sendAlone(reply: Reply, valueBytes: number): number {
    const writer = new Writer(new Uint8Array(valueBytes + REPLY_HEAD_BYTES));
    writeReply(writer, { ...reply, body: this.dialect?.downgradeReply(reply.body) ?? reply.body });
    this.flush();
    if (!this.#closed) this.#send(writer.written);
    return writer.length;
  }

  flush(): void {
    if (this.#replies === undefined || this.#closed) return;
    const frame = this.#replies.finish(this.#host.arena);
    this.#replies = undefined;
    this.#send(frame);
  }

  #send(frame: Uint8Array): void {
    this.#noteDrained();
    // The cap stops a client that grants credit and reads nothing from being served without bound.
    this.#pushedBacklogBytes = Math.min(this.#pushedBacklogBytes + this.#pushedBytes, CREDIT_BYTES_MAX);
    this.#bytesSincePush = this.#pushedBytes > 0 ? 0 : this.#bytesSincePush + frame.length;
    this.#pushedBytes = 0;
    this.#connection.send(frame);
    const backlogBytes = this.backlogBytes();
    this.#host.pacer.onSent(this.account, frame.length, backlogBytes);
    if (backlogBytes - this.#pushedBacklogBytes > this.#backlogBytesMax) this.closeAsSlow();
  }

  /**
   * Whether a watch may push now. Pushes that the client has not read delay its other replies, so they are kept few.
   */
  get hasRoomToPush(): boolean {
    if (this.#closed || this.#host.pacer.isCongesting(this.account)) return false;
    this.#noteDrained();
    return this.#pushedBacklogBytes + this.#pushedBytes < this.#host.pushBacklogBytesMax;
  }

  #noteDrained(): void {
    if (this.#pushedBacklogBytes > 0 && this.backlogBytes() <= this.#bytesSincePush) this.#pushedBacklogBytes = 0;
  }

  backlogBytes(): number {
    return this.#connection.backlogBytes();
  }

  /** @internal */
  reportDelay(): void {
    if (!this.#closed) this.#connection.reportDelay?.();
  }

  /** The client has confirmed that it is reading. @internal */
  onReceipt(): void {
    this.#host.pacer.onReceipt(this.account);
  }

  closeAsSlow(): void {
    mark('slow-reader-closed');
    this.#host.slowReaders.add(1);
    if (this.#host.pacer.isCongesting(this.account)) this.usage.onRefused('bytes');
    this.close('replies are not being read');
  }

  /** Whether either side has closed the connection. Further frames from it are ignored. */
  get isClosed(): boolean {
    return this.#closed;
  }

  close(reason: string): void {
    this.closed();
    this.#connection.close(reason);
  }

  closed(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const stream of this.streams.values()) {
      stream.ended = true;
      stream.onCredit();
    }
    this.streams.clear();
  }
}
