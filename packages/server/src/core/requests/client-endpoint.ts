/**
 * Decodes client frames and sends the reply frames. No client input makes it throw: a malformed frame is counted, and
 * closes the connection with a reason.
 *
 * A request gets either one reply or a stream with credit-based flow control. Pushed replies count against the client's
 * credit and, up to `CREDIT_BYTES_MAX`, not against the connection's backlog, so a slow reader delays only that stream.
 * The replies of reads are paced by the connection's backlog: see read-pacer.ts.
 */
import type {
  Clock,
  Connection,
  GroupReply,
  Limits,
  Metrics,
  Reply,
  ReplyBody,
  Request,
  RequestBody,
  Settings,
} from '@kvorum/common';
import { Arena, CREDIT_BYTES_MAX, DecodeError, decodeRequests, operationsIn, RETRY_AFTER_MS_MAX } from '@kvorum/common';
import { Holdings } from '@kvorum/common/internal';
import { refusal } from '../messages/replies.ts';
import { GroupLimits } from '../support/group-limits.ts';
import type { LinkHost, Stream } from './client-link.ts';
import { ClientLink } from './client-link.ts';
import { BusyGroups } from './busy-groups.ts';
import { OneReply } from './one-reply.ts';
import type { ReadHost } from './paced-read.ts';
import { PacedRead } from './paced-read.ts';
import { ReadPacer } from './read-pacer.ts';
import type { RequestMetrics } from './request-metrics.ts';
import type { RequestHandler, Responder } from './responder.ts';

export type { ClientLink, RequestHandler, Responder };

export interface ClientEndpointMeasures {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly metrics: Metrics;
  readonly requests: RequestMetrics;
}

export class ClientEndpoint {
  readonly #handler: RequestHandler;
  readonly #schedule: () => void;
  readonly #limits: Limits;
  readonly #measures: ClientEndpointMeasures;
  /** When this turn's requests arrived, and when its replies were made. Each takes only one read of the clock. */
  #cameInMs = 0;
  #repliesMs: number | undefined;
  readonly #links = new Set<ClientLink>();
  /** The links that have replies to send in this turn. */
  #dirty = new Set<ClientLink>();
  #badFrames = 0;
  readonly #pacer: ReadPacer;
  readonly #busyGroups: BusyGroups;
  readonly #linkHost: LinkHost;
  readonly #readHost: ReadHost;
  /** Closed links whose commands are still in flight, and count against their holders. */
  readonly #draining = new Set<ClientLink>();
  /** The commands in flight on all links, open or closed. */
  #pendingBytes = 0;
  /** Who holds those bytes. It is built only in a turn that finds the node full, so other turns pay nothing for it. */
  #byteShares: Holdings<ClientLink> | undefined;
  /** The duration of the last served request. It estimates when a client that gets `busy` should retry. */
  #servedInMs = 0;

  /** `schedule` must cause `flush` to be called at the end of the turn. For `partitions`, see `GroupCounts`. */
  constructor(
    handler: RequestHandler,
    schedule: () => void,
    settings: Settings,
    measures: ClientEndpointMeasures,
    partitions = () => Infinity,
  ) {
    const { clock, metrics } = measures;
    const pacer = new ReadPacer({ clock, metrics, schedule }, settings);
    this.#handler = handler;
    this.#schedule = schedule;
    this.#limits = settings.limits;
    this.#measures = measures;
    this.#pacer = pacer;
    this.#busyGroups = new BusyGroups(new GroupLimits(settings.limits, { partitions }));
    this.#linkHost = {
      backlogBytesMax: settings.limits.clientBacklogBytesMax,
      pushBacklogBytesMax: settings.limits.watchBacklogBytesMax,
      arena: new Arena(),
      pacer,
      slowReaders: metrics.counter('connections_evicted_total', { reason: 'slow-reader' }),
    };
    this.#readHost = { pacer, handler, answer: this.answer.bind(this) };
  }

  get connections(): number {
    return this.#links.size;
  }

  get badFrames(): number {
    return this.#badFrames;
  }

  /** The number of unanswered requests on open connections. */
  get unanswered(): number {
    let unanswered = 0;
    for (const link of this.#links) unanswered += link.unanswered;
    return unanswered;
  }

  open(connection: Connection): ClientLink {
    const link = new ClientLink(connection, this.#linkHost);
    this.#links.add(link);
    return link;
  }

  /**
   * Tells the clients with unanswered requests that the node is waiting for a slow link, so that they do not send them
   * again.
   *
   * @internal
   */
  reportDelay(): void {
    for (const link of this.#links) if (link.unanswered > 0) link.reportDelay();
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
    // Read the clock again for the next reply, so that no duration is negative.
    this.#repliesMs = undefined;
    for (const request of requests) {
      // A reply may have closed the connection, and nothing would end a stream that is opened now.
      if (link.isClosed as boolean) return;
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
    this.#pacer.forget(link.account);
    this.#links.delete(link);
    if (link.pendingBytes > 0) this.#draining.add(link);
    this.#dirty.delete(link);
  }

  flush(): void {
    this.#sendReplies();
    this.#pacer.endTurn();
    this.#sendReplies();
    this.#repliesMs = undefined;
    this.#byteShares = undefined;
  }

  #sendReplies(): void {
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
    // A client that is idle still polls the layout.
    if (body.type !== 'layout') link.usage.requests += countOf(body) || 1;
    const full = this.#whatIsFull(link, bytes) ?? this.#checkBusyGroup(link, body);
    if (full !== undefined) {
      this.#reply(link, { id, body: this.#withHint(refusal('busy', full)) });
      return;
    }
    link.unanswered += countOf(body);
    this.#hold(link, bytes);
    if (body.type === 'group' && 'query' in body.request) {
      new PacedRead(this.#readHost, link, id, body, this.#cameInMs).start();
      return;
    }
    // A write or a batch gets one reply, even if the client grants credit.
    const responder =
      credit === undefined || bytes > 0 || countOf(body) > 1
        ? new OneReply(this, link, id, body, this.#cameInMs)
        : this.#stream(link, id, credit, countOf(body));
    this.#handler(link.dialect?.upgradeRequest(body) ?? body, responder, link);
  }

  /**
   * Returns the limit that refuses the request, if any. The last admitted request may exceed a byte limit, so that a
   * large one has the same chance as a small one.
   */
  #whatIsFull(link: ClientLink, bytes: number): string | undefined {
    const { requestsPerConnectionMax, pendingBytesPerConnectionMax, pendingBytesPerNodeMax } = this.#limits;
    if (link.unanswered >= requestsPerConnectionMax)
      return `the connection has reached its limit of ${requestsPerConnectionMax} requests in flight`;
    if (this.#pacer.isCongesting(link.account)) {
      link.usage.onRefused('bytes');
      return 'the connection has too many replies that it has not read';
    }
    if (bytes === 0) return undefined;
    if (link.pendingBytes >= pendingBytesPerConnectionMax)
      return `the connection has reached its limit of ${pendingBytesPerConnectionMax} bytes of commands in flight`;
    if (this.#pendingBytes < pendingBytesPerNodeMax) return undefined;
    this.#byteShares ??= Holdings.of([...this.#links, ...this.#draining], (one) => [
      one.usage.holder,
      one.pendingBytes,
    ]);
    if (this.#pendingBytes < pendingBytesPerNodeMax * this.#byteShares.overdraft(link.usage.holder, bytes))
      return undefined;
    link.usage.onRefused('bytes');
    return `the node has reached its limit of ${pendingBytesPerNodeMax} bytes of commands in flight`;
  }

  #checkBusyGroup({ usage }: ClientLink, body: RequestBody): string | undefined {
    if (body.type !== 'group' || body.request.type !== 'execute') return undefined;
    if (!this.#busyGroups.isActive || this.#busyGroups.admit(body.request, usage.holder, this.#cameInMs))
      return undefined;
    usage.onRefused('bytes');
    return `this client has its share of the undecided commands of group ${body.request.group}; retry later`;
  }

  #hold(link: ClientLink, bytes: number): void {
    link.pendingBytes += bytes;
    link.usage.heldBytes += bytes;
    this.#pendingBytes += bytes;
    if (link.isClosed && link.pendingBytes === 0) this.#draining.delete(link);
    this.#byteShares?.set(link, link.usage.holder, link.pendingBytes);
  }

  #withHint(body: ReplyBody): ReplyBody {
    if (body.type !== 'refused' || body.code !== 'busy' || body.retryAfterMs !== undefined) return body;
    return { ...body, retryAfterMs: Math.min(Math.floor(this.#servedInMs) + 1, RETRY_AFTER_MS_MAX) };
  }

  /** Sends the single reply to a request, and releases its share of the limits. */
  answer(link: ClientLink, id: number, asked: RequestBody, body: ReplyBody, cameInMs: number): void {
    link.unanswered -= countOf(asked);
    this.#hold(link, -bytesOf(asked));
    if (asked.type === 'group') {
      this.#repliesMs ??= this.#measures.clock.monotonicMs();
      this.#measures.requests.note(asked.request, body as GroupReply, this.#repliesMs - cameInMs);
      if (asked.request.type === 'execute') {
        const isBusy = body.type === 'refused' && body.code === 'busy';
        if (isBusy || this.#busyGroups.isActive)
          this.#busyGroups.onAnswered(asked.request, link.usage.holder, isBusy, this.#repliesMs);
      }
      if (body.type !== 'refused') this.#servedInMs = this.#repliesMs - cameInMs;
    }
    this.#reply(link, { id, body: this.#withHint(body) });
  }

  #stream(link: ClientLink, id: number, credit: number, count: number): Responder {
    const stream: Stream = { credit, count, onCredit: () => undefined, ended: false };
    link.streams.set(id, stream);
    const isAbandoned = (): boolean => link.isClosed || stream.ended;
    return {
      reply: (body) => {
        if (isAbandoned()) return;
        stream.ended = true;
        link.unanswered -= count;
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

  /** Handles credit or a cancellation. One that arrives after its stream has ended is ignored. */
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
    link.unanswered -= stream.count;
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

/**
 * The number of requests that this one counts as. Watches have limits of their own, so that they never keep other
 * requests out.
 */
function countOf(body: RequestBody): number {
  if (body.type === 'watch') return 0;
  return body.type === 'group' ? operationsIn(body.request) : 1;
}
