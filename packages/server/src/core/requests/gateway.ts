/**
 * Where client frames come in and reply frames go out: stage 2 of the data path, there and back. Nothing that a client sends
 * throws past it: a frame that does not decode closes the connection with a reason, and is counted.
 *
 * A request has one reply, or a stream of them that lives on credit: what is pushed counts against what the client granted
 * and, up to the most that can be granted, not against the connection's backlog: who reads a stream slowly costs that stream.
 */
import type {
  Clock,
  Connection,
  Credential,
  Dialect,
  GroupReply,
  Limits,
  Reply,
  ReplyBody,
  Request,
  RequestBody,
} from '@kvorum/common';
import {
  Arena,
  CREDIT_BYTES_MAX,
  DecodeError,
  decodeRequests,
  dialectOf,
  FRAME_BYTES_MAX,
  operationsIn,
  RETRY_AFTER_MS_MAX,
  Writer,
  writeReply,
} from '@kvorum/common';
import { principalOf } from '../access/principal.ts';
import { mark } from '../marks.ts';
import { refusal } from '../replies.ts';
import type { RequestMetrics } from './request-metrics.ts';

/** Where the replies to a request go. */
export interface Responder {
  /** The one reply, or the last of a stream. */
  reply(body: ReplyBody): void;
  /** One more reply of a stream; the client's credit shrinks by its size. */
  push(body: ReplyBody): void;
  /** Bytes that may be pushed now; 0 for a request that wants one reply. */
  readonly credit: number;
  /** Whether nobody takes more: the client has gone meanwhile or has cancelled the stream, or it had its last reply. */
  isAbandoned(): boolean;
  /** Calls back when a stream without credit got some, and when it is abandoned. */
  onCredit(callback: () => void): void;
}

/** Answers a request, at once or later. */
export type RequestHandler = (body: RequestBody, responder: Responder, link: ClientLink) => void;

/** A stream of replies that was not ended. */
interface Stream {
  credit: number;
  onCredit: () => void;
  /** It had its last reply, or was cancelled. */
  ended: boolean;
}

/** A client connection as the node sees it. */
export class ClientLink {
  readonly dialect: Dialect;
  /** What the client presented. A credential that arrived in plaintext does not count. */
  readonly credential: Credential;
  readonly principal: number;
  readonly #connection: Connection;
  readonly #backlogBytesMax: number;
  readonly #arena: Arena;
  /** Requests that were not answered yet; a block counts as its operations. */
  unanswered = 0;
  /** What their commands weigh. */
  pendingBytes = 0;
  /** Ids grow on a connection: one that does not is a repetition, and must not be served again. */
  lastRequestId = -1;
  /** By request id. */
  readonly streams = new Map<number, Stream>();
  #replies: Writer | undefined;
  /** Pushed bytes among the replies, and among what the connection was given since it had no backlog. */
  #pushedBytes = 0;
  #pushedBacklogBytes = 0;
  #closed = false;

  constructor(connection: Connection, backlogBytesMax: number, arena: Arena) {
    this.dialect = dialectOf(connection.protocolVersion);
    this.credential = (connection.isEncrypted === true ? connection.credential : undefined) ?? { type: 'anonymous' };
    this.principal = principalOf(this.credential);
    this.#arena = arena;
    this.#connection = connection;
    this.#backlogBytesMax = backlogBytesMax;
  }

  get remote(): string {
    return this.#connection.remote;
  }

  /** Returns the bytes that it takes. */
  add(reply: Reply): number {
    if (this.#closed) return 0;
    if (this.#replies !== undefined && this.#replies.length > FRAME_BYTES_MAX / 2) this.flush();
    this.#replies ??= new Writer();
    const before = this.#replies.length;
    const body = this.dialect.downgradeReply(reply.body);
    writeReply(this.#replies, body === reply.body ? reply : { ...reply, body });
    const bytes = this.#replies.length - before;
    if (reply.more === true) this.#pushedBytes += bytes;
    return bytes;
  }

  flush(): void {
    if (this.#replies === undefined || this.#closed) return;
    if (this.#pushedBacklogBytes > 0 && this.#connection.backlogBytes() === 0) this.#pushedBacklogBytes = 0;
    // A client that grants credit and reads nothing is not served without bound.
    this.#pushedBacklogBytes = Math.min(this.#pushedBacklogBytes + this.#pushedBytes, CREDIT_BYTES_MAX);
    this.#pushedBytes = 0;
    this.#connection.send(this.#replies.finish(this.#arena));
    this.#replies = undefined;
    if (this.#connection.backlogBytes() - this.#pushedBacklogBytes > this.#backlogBytesMax) {
      mark('slow-reader-closed');
      this.close('replies are not being read');
    }
  }

  /** Whether it was closed by either side; nothing more is taken from it. */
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

/** The responder of a request that wants one reply: one object for each, as there are many. */
class OneReply implements Responder {
  readonly #gateway: Gateway;
  readonly #link: ClientLink;
  readonly #id: number;
  readonly #asked: RequestBody;
  readonly #cameInMs: number;

  constructor(gateway: Gateway, link: ClientLink, id: number, asked: RequestBody, cameInMs: number) {
    this.#gateway = gateway;
    this.#link = link;
    this.#id = id;
    this.#asked = asked;
    this.#cameInMs = cameInMs;
  }

  reply(body: ReplyBody): void {
    this.#gateway.answer(this.#link, this.#id, this.#asked, body, this.#cameInMs);
  }

  push(body: ReplyBody): void {
    this.reply(body);
  }

  get credit(): number {
    return 0;
  }

  isAbandoned(): boolean {
    return this.#link.isClosed;
  }

  onCredit(): void {
    // It never has any.
  }
}

export interface GatewayMeasures {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly requests: RequestMetrics;
}

export class Gateway {
  readonly #handler: RequestHandler;
  readonly #schedule: () => void;
  readonly #limits: Limits;
  readonly #measures: GatewayMeasures;
  /** When this turn's requests came in and its replies leave, as one look at the clock each. */
  #cameInMs = 0;
  #repliesMs: number | undefined;
  readonly #links = new Set<ClientLink>();
  /** Links with replies of this turn. */
  #dirty = new Set<ClientLink>();
  #badFrames = 0;
  /** Of the frames that leave. */
  readonly #arena = new Arena();
  /** Of all links, closed ones too: their commands are still under way. */
  #pendingBytes = 0;
  /** How long the last request took that was served: in about that time those before a new one have made room. */
  #servedInMs = 0;

  /** `schedule` has `flush` called at the end of the turn. */
  constructor(handler: RequestHandler, schedule: () => void, limits: Limits, measures: GatewayMeasures) {
    this.#handler = handler;
    this.#schedule = schedule;
    this.#limits = limits;
    this.#measures = measures;
  }

  get connections(): number {
    return this.#links.size;
  }

  get badFrames(): number {
    return this.#badFrames;
  }

  /** Requests of open connections that were not answered yet. */
  get unanswered(): number {
    let unanswered = 0;
    for (const link of this.#links) unanswered += link.unanswered;
    return unanswered;
  }

  open(connection: Connection): ClientLink {
    const link = new ClientLink(connection, this.#limits.clientBacklogBytesMax, this.#arena);
    this.#links.add(link);
    return link;
  }

  onFrame(link: ClientLink, frame: Uint8Array): void {
    if (link.isClosed) return;
    let requests;
    try {
      requests = decodeRequests(frame);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#badFrames += 1;
      link.close(`bad frame: ${error.message}`);
      return;
    }
    this.#cameInMs = this.#measures.clock.monotonicMs();
    // Nothing is answered before it came.
    this.#repliesMs = undefined;
    for (const request of requests) {
      if (request.id <= link.lastRequestId) {
        link.close(`request id ${request.id} after ${link.lastRequestId}: ids must increase within a connection`);
        return;
      }
      link.lastRequestId = request.id;
      this.#accept(link, request);
    }
  }

  /** Closes each connection for which `reasonFor` returns a reason, after sending the replies that are ready. */
  closeWhere(reasonFor: (link: ClientLink) => string | undefined): void {
    for (const link of this.#links) {
      const reason = link.isClosed ? undefined : reasonFor(link);
      if (reason === undefined) continue;
      link.flush();
      link.close(reason);
    }
  }

  onClose(link: ClientLink): void {
    link.closed();
    this.#links.delete(link);
    this.#dirty.delete(link);
  }

  flush(): void {
    this.#repliesMs = undefined;
    if (this.#dirty.size === 0) return;
    const dirty = this.#dirty;
    this.#dirty = new Set();
    for (const link of dirty) link.flush();
  }

  #accept(link: ClientLink, { id, body, credit }: Request): void {
    if (body.type === 'credit' || body.type === 'cancel') {
      this.#onStreamControl(link, body);
      return;
    }
    const bytes = bytesOf(body);
    const full = this.#whatIsFull(link, bytes);
    if (full !== undefined) {
      this.#reply(link, { id, body: this.#withHint(refusal('busy', full)) });
      return;
    }
    link.unanswered += countOf(body);
    link.pendingBytes += bytes;
    this.#pendingBytes += bytes;
    // A block has one reply, whatever is granted.
    const responder =
      credit === undefined || bytes > 0 || countOf(body) > 1
        ? new OneReply(this, link, id, body, this.#cameInMs)
        : this.#stream(link, id, credit);
    this.#handler(link.dialect.upgradeRequest(body), responder, link);
  }

  /** The last request that is let in may go beyond a limit of bytes, so that a large one has the same chance as a small one. */
  #whatIsFull(link: ClientLink, bytes: number): string | undefined {
    const { requestsPerConnectionMax, pendingBytesPerConnectionMax, pendingBytesPerNodeMax } = this.#limits;
    if (link.unanswered >= requestsPerConnectionMax)
      return `the connection has reached its limit of ${requestsPerConnectionMax} requests in flight`;
    if (bytes === 0) return undefined;
    if (link.pendingBytes >= pendingBytesPerConnectionMax)
      return `the connection has reached its limit of ${pendingBytesPerConnectionMax} bytes of commands in flight`;
    if (this.#pendingBytes >= pendingBytesPerNodeMax)
      return `the node has reached its limit of ${pendingBytesPerNodeMax} bytes of commands in flight`;
    return undefined;
  }

  #withHint(body: ReplyBody): ReplyBody {
    if (body.type !== 'refused' || body.code !== 'busy') return body;
    return { ...body, retryAfterMs: Math.min(Math.floor(this.#servedInMs) + 1, RETRY_AFTER_MS_MAX) };
  }

  /** The one reply to what was asked. */
  answer(link: ClientLink, id: number, asked: RequestBody, body: ReplyBody, cameInMs: number): void {
    link.unanswered -= countOf(asked);
    link.pendingBytes -= bytesOf(asked);
    this.#pendingBytes -= bytesOf(asked);
    if (asked.type === 'group') {
      this.#repliesMs ??= this.#measures.clock.monotonicMs();
      this.#measures.requests.note(asked.request, body as GroupReply, this.#repliesMs - cameInMs);
      if (body.type !== 'refused') this.#servedInMs = this.#repliesMs - cameInMs;
    }
    this.#reply(link, { id, body: this.#withHint(body) });
  }

  #stream(link: ClientLink, id: number, credit: number): Responder {
    const stream: Stream = { credit, onCredit: () => undefined, ended: false };
    link.streams.set(id, stream);
    const isAbandoned = (): boolean => link.isClosed || stream.ended;
    return {
      reply: (body) => {
        if (isAbandoned()) return;
        stream.ended = true;
        link.unanswered -= 1;
        link.streams.delete(id);
        this.#reply(link, { id, body });
      },
      push: (body) => {
        if (!isAbandoned()) stream.credit -= this.#reply(link, { id, body, more: true });
      },
      get credit() {
        return Math.max(0, stream.credit);
      },
      isAbandoned,
      onCredit: (callback) => (stream.onCredit = callback),
    };
  }

  /** For a stream that is there no more it comes too late, which is no fault. */
  #onStreamControl(link: ClientLink, body: Extract<RequestBody, { type: 'credit' | 'cancel' }>): void {
    const stream = link.streams.get(body.of);
    if (stream === undefined) return;
    if (body.type === 'credit') {
      const wasStuck = stream.credit <= 0;
      stream.credit = Math.min(stream.credit + body.bytes, CREDIT_BYTES_MAX);
      if (wasStuck && stream.credit > 0) stream.onCredit();
      return;
    }
    stream.ended = true;
    link.streams.delete(body.of);
    link.unanswered -= 1;
    stream.onCredit();
  }

  #reply(link: ClientLink, reply: Reply): number {
    const bytes = link.add(reply);
    this.#dirty.add(link);
    this.#schedule();
    return bytes;
  }
}

function bytesOf(body: RequestBody): number {
  return body.type === 'group' && body.request.type === 'execute' ? body.request.commands.weight : 0;
}

/** How many requests it counts as. */
function countOf(body: RequestBody): number {
  return body.type === 'group' ? operationsIn(body.request) : 1;
}
