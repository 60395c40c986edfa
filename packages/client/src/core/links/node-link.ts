/**
 * The client's connection to one node: opens on demand, sends the requests of a turn in one frame, matches replies.
 *
 * A dial that exceeds the connect timeout fails its requests, so that they try other nodes, but continues alongside
 * later dials: the node may be distant rather than dead. The first dial that opens becomes the connection, and the
 * timeout adapts to it.
 *
 * Invariants: each request ends once, with its reply or as lost; a lost one may or may not have reached the node; at
 * most one dial is overdue.
 */
import type {
  Address,
  CancelTimer,
  Clock,
  Connection,
  Dialer,
  ErrorCode,
  GroupId,
  NodeId,
  ReplyBody,
  Request,
  RequestBody,
} from '@kvorum/common';
import type { Attempt } from './back-off.ts';
import { BackOff } from './back-off.ts';
import { LinkProgress } from './link-progress.ts';
import { needsNewerLayout, versionRefusal } from './version-check.ts';
import type { ClientTimings } from '../timings.ts';
import {
  Arena,
  DecodeError,
  decodeReplies,
  encodeRequests,
  formatAddress,
  nodeName,
  NumberMap,
  REQUESTS_PER_FRAME_MAX,
  SmoothedTime,
} from '@kvorum/common';

/**
 * How a request ended. `sent` is false if it certainly was never sent. `successor` is the group's new leader, if known.
 */
export type Answer =
  | { readonly type: 'reply'; readonly body: ReplyBody }
  | { readonly type: 'lost'; readonly sent: boolean; readonly reason: string; readonly successor?: NodeId };

/** An attempt to connect that failed. */
export interface FailedDial {
  readonly startMs: number;
  readonly hasTimedOut?: boolean;
  /** The node's reason, if it refused the credentials. */
  readonly denial: string | undefined;
}

export interface LinkHost {
  /** Calls back at the end of the turn, when no more requests can join the frame. */
  readonly atEndOfTurn: (flush: () => void) => void;
  onConnected(address: Address): void;
  onDisconnected(address: Address, reason: string): void;
  /** An attempt to connect has failed. */
  onUnreachable(): void;
  /** Whether the cached layout has a cluster version that is too old for this client. */
  readonly isClusterTooOld?: () => boolean;
  /** A reply has named the epoch of the node's layout. */
  onEpoch?(epoch: number): void;
  /** The dialer's estimate, or else the shortest time that connecting to any node has taken; 0 if unknown. */
  nearestConnectMs?(): number;
}

/** A request in flight. */
export interface PendingRequest {
  /** The request's id, which increases with each request on a link. */
  readonly id: number;
  /** Whether it may have reached the node. */
  readonly sent: boolean;
  /** Stops waiting for the reply. A request that is still queued is never sent. */
  cancel(): void;
}

/** Receives one reply of a stream, and the credit that it consumed. */
export type OnPushed = (body: ReplyBody, bytes: number) => void;

interface Outstanding extends PendingRequest {
  readonly body: RequestBody;
  readonly done: (answer: Answer) => void;
  readonly stream: Stream | undefined;
  sent: boolean;
}

/** The initial credit of a reply stream, and the receiver of its replies. */
interface Stream {
  readonly credit: number;
  readonly onPushed: OnPushed;
}

/** An open stream of replies. */
export interface ReplyStream {
  /** Allows the node to push `bytes` more bytes. */
  grant(bytes: number): void;
  /** When its connection last made progress on a slow link. @internal */
  advancedMs?(): number;
  /** Ends the stream. No callback runs afterwards. */
  cancel(): void;
}

/** The size at which a frame is sent. Further requests go into the next one. */
const FRAME_BYTES_TARGET = 1024 * 1024;

const NEEDS_TOKEN: ReadonlySet<RequestBody['type'] | undefined> = new Set([
  'group',
  'export',
  'snapshot',
  'watch',
] as const);

/** A request that every release answers at once. */
const PING: RequestBody = { type: 'layout' };

/** Holds the outgoing frames. */
const arena = new Arena();

export class NodeLink {
  readonly address: Address;
  readonly #clock: Clock;
  readonly #dialer: Dialer;
  readonly #timings: ClientTimings;
  readonly #host: LinkHost;
  #connection: Connection | undefined;
  #overdueDial: { readonly connection: Connection; readonly cancelTimer: CancelTimer } | undefined;
  #progress = new LinkProgress();
  #open = false;
  #cancelConnectTimer: CancelTimer = () => undefined;
  #trouble: string | undefined;
  #failedDial: FailedDial | undefined;
  /** The node has refused the token on an open connection. It still answers for the layout and its status. */
  #avoided: { readonly reason: string; readonly untilMs: number } | undefined;
  #probeMs = 0;
  /** The start of the node's current silence towards a dial or a sent request; undefined while no response is due. */
  #unansweredSinceMs: number | undefined;
  /** The node's usual latency as a leader. One request at a time is sampled, from the moment that it is sent. */
  readonly #usual = new SmoothedTime(0);
  /** Created when a write first times out. */
  #backOff: BackOff | undefined;
  /** How long the last connection took to open. It serves as an estimate of the round-trip time. */
  #connectMs = 0;
  #measured: { readonly id: number; readonly askedMs: number } | undefined;
  #outstanding = new NumberMap<Outstanding>();
  /** A lower bound on the ids of the requests that wait for a reply. */
  #oldest = 1;
  #queue: number[] = [];
  #flushScheduled = false;
  #lastId = 0;

  constructor(
    address: Address,
    ports: { readonly clock: Clock; readonly dialer: Dialer; readonly timings: ClientTimings },
    host: LinkHost,
  ) {
    this.address = address;
    this.#clock = ports.clock;
    this.#dialer = ports.dialer;
    this.#timings = ports.timings;
    this.#host = host;
  }

  get connected(): boolean {
    return this.#open;
  }

  /** Why the last connection failed, or why the node is avoided now. Undefined while the node is presumed reachable. */
  get trouble(): string | undefined {
    if (this.#avoided !== undefined && this.#clock.monotonicMs() >= this.#avoided.untilMs) this.#avoided = undefined;
    return this.#trouble ?? this.#avoided?.reason;
  }

  /** The last attempt to connect that has ended, unless it succeeded. */
  get failedDial(): FailedDial | undefined {
    return this.#failedDial;
  }

  /**
   * How long the node has sent nothing although a response is due. Requests that have since been cancelled count too.
   */
  get silentForMs(): number {
    return this.#unansweredSinceMs === undefined ? 0 : this.#clock.monotonicMs() - this.#unansweredSinceMs;
  }

  /**
   * Whether the node has been silent for longer than its replies usually take, and long enough for a new leader to be
   * elected.
   */
  get isOverdue(): boolean {
    return this.silentForMs > this.#overdueMs;
  }

  /** How long requests have queued on the connection; see link-progress.ts. @internal */
  get lagMs(): number {
    return this.#progress.lagMs(this.#clock.monotonicMs());
  }

  /** Whether the node is overdue, or its connection lags. @internal */
  get isLate(): boolean {
    return this.isOverdue || this.lagMs > this.#timings.overdueMsMin;
  }

  get #overdueMs(): number {
    return Math.max(this.#timings.overdueMsMin, this.#usual.longestMs);
  }

  /** How long to wait for a reply before trying another node. Some requests take three consecutive round trips. */
  get patienceMs(): number {
    return Math.max(this.usualPatienceMs, this.#backOff?.timeoutMs(this.#clock.monotonicMs()) ?? 0);
  }

  /** Like `patienceMs`, for requests that wait for no commit. @internal */
  get usualPatienceMs(): number {
    return Math.max(this.#timings.attemptTimeoutMs, 2 * this.#usual.longestMs, 4 * this.#expectedConnectMs);
  }

  /** Records that an attempt at a write has ended without a reply. @internal */
  onWriteUnanswered(attempt: Attempt): void {
    const nowMs = this.#clock.monotonicMs();
    // The client itself may have been paused.
    const waitedMs = Math.min(nowMs - attempt.startMs, this.patienceMs);
    if (waitedMs < this.#timings.attemptTimeoutMs) return;
    this.#backOff ??= new BackOff();
    this.#backOff.onTimedOut(attempt, waitedMs, nowMs);
  }

  /** Records the results of a write. Those of a retry may have needed no commit. @internal */
  onWriteAnswered({ startMs, isRetry }: Attempt): void {
    this.#backOff?.onAnswered(!isRetry && this.#clock.monotonicMs() - startMs < this.#timings.attemptTimeoutMs);
  }

  /** Whether a dial has exceeded the connect timeout, and may still open. */
  get hasOverdueDial(): boolean {
    return this.#overdueDial !== undefined;
  }

  /** How long the last connection took to open; 0 before the first. */
  get connectMs(): number {
    return this.#connectMs;
  }

  get #expectedConnectMs(): number {
    return this.#connectMs || (this.#host.nearestConnectMs?.() ?? 0);
  }

  /**
   * When the connection last advanced through data that may be ahead of the request or its reply. See link-progress.ts.
   */
  advancedMs(request?: PendingRequest): number {
    return this.#progress.advancedMs(request?.id);
  }

  /** The groups for which a request to this node, as their leader, is unanswered. */
  get groupsWaiting(): ReadonlySet<GroupId> {
    return new Set(this.#outstanding.values().flatMap(({ body }) => groupLed(body) ?? []));
  }

  /**
   * Called when this node is silent and `successor` leads the group. Fails the requests that wait for it as that
   * group's leader, and marks it as unreachable until it sends a frame.
   */
  giveUpGroup(group: GroupId, successor: NodeId): void {
    const reason = `${formatAddress(this.address)}: timed out; ${nodeName(successor)} now leads group ${group}`;
    this.#trouble = reason;
    this.#giveUp(({ body }) => groupLed(body) === group, reason, successor);
  }

  /** Fails the requests that wait for this node as a leader, because another member reaches it sooner. @internal */
  giveUpStalled(): void {
    this.#giveUp(({ body }) => groupLed(body) !== undefined, `${formatAddress(this.address)}: the connection stalls`);
  }

  #giveUp(isLost: (request: Outstanding) => boolean, reason: string, successor?: NodeId): void {
    for (const { id, done, sent } of this.#outstanding.values(isLost)) {
      this.#outstanding.delete(id);
      done({ type: 'lost', sent, reason, ...(successor !== undefined && { successor }) });
    }
  }

  /** Sends a request in the same frame as the other requests of this turn. */
  request(body: RequestBody, done: (answer: Answer) => void): PendingRequest {
    return this.#ask(body, done);
  }

  /** Tests the connection alone: the reply does not end the node's silence towards earlier requests. @internal */
  ping(done: (answer: Answer) => void): void {
    this.#ask(PING, done);
  }

  #ask(body: RequestBody, done: (answer: Answer) => void, stream?: Stream): Outstanding {
    this.#lastId += 1;
    const id = this.#lastId;
    const outstanding = { id, body, done, stream, sent: false, cancel: () => void this.#outstanding.delete(id) };
    this.#outstanding.set(id, outstanding);
    if (this.#host.isClusterTooOld?.() === true && needsNewerLayout(body)) this.#checkVersion(outstanding);
    else this.#enqueue(id);
    return outstanding;
  }

  #enqueue(id: number): void {
    this.#queue.push(id);
    if (this.#connection === undefined) this.#connect();
    else this.#scheduleFlush();
  }

  /** Sends or refuses the request once the node has told its cluster version. A lost connection ends both requests. */
  #checkVersion({ id, done }: Outstanding): void {
    this.ping((answer) => {
      if (answer.type !== 'reply' || this.#outstanding.get(id) === undefined) return;
      if (answer.body.type === 'layout') this.#host.onEpoch?.(answer.body.layout?.epoch ?? 0);
      const body = versionRefusal(answer.body);
      if (body === undefined) return this.#enqueue(id);
      this.#outstanding.delete(id);
      done({ type: 'reply', body });
    });
  }

  /**
   * Opens a stream of replies. The node pushes at most `credit` bytes until more are granted. `done` gets the last
   * reply, or `lost` if the connection ends.
   */
  openStream(body: RequestBody, credit: number, onPushed: OnPushed, done: (answer: Answer) => void): ReplyStream {
    const outstanding = this.#ask(body, done, { credit, onPushed });
    const { id } = outstanding;
    const tell = (control: RequestBody): void => {
      if (this.#outstanding.get(id) !== undefined) this.#ask(control, () => undefined);
    };
    return {
      grant: (bytes) => tell({ type: 'credit', of: id, bytes }),
      advancedMs: () => this.advancedMs(),
      cancel: () => {
        tell({ type: 'cancel', of: id });
        outstanding.cancel();
      },
    };
  }

  /** Whether no request, other than a watch, waits for an answer. */
  get isIdle(): boolean {
    return this.#outstanding.values(({ body }) => body.type !== 'watch').length === 0;
  }

  /** Closes an open connection on which the node has stopped answering. */
  suspect(): void {
    // A dial has a timeout of its own.
    if (this.#open) this.#fail('timed out');
  }

  /**
   * Dials an unreachable node to see whether it is back, without risking a request. Probes are rate-limited unless
   * `urgent`.
   */
  probe(urgent = false): void {
    if (this.#trouble === undefined || this.#connection !== undefined) return;
    if (urgent || this.#clock.monotonicMs() >= this.#probeMs) this.#connect();
  }

  close(): void {
    this.#releaseSnapshots();
    this.#takeOverdueDial()?.close('the client is closed');
    this.#fail('the client is closed');
  }

  /** Sends the cancellations at once, because a node keeps a resumable snapshot whose connection merely ends. */
  #releaseSnapshots(): void {
    if (!this.#open) return;
    for (const { id } of this.#outstanding.values(({ body, sent }) => sent && body.type === 'snapshot'))
      this.#ask({ type: 'cancel', of: id }, () => undefined);
    this.#queue = this.#queue.filter((id) => this.#outstanding.get(id)?.body.type === 'cancel');
    this.#flush();
  }

  #connect(): void {
    const { connectTimeoutMs, dialMsMax } = this.#timings;
    const startMs = this.#clock.monotonicMs();
    this.#unansweredSinceMs = startMs;
    const onFailed = (reason: string, code?: ErrorCode): void => {
      const denial = code === 'unauthenticated' ? `${formatAddress(this.address)}: ${reason}` : undefined;
      this.#failedDial = { startMs, denial, hasTimedOut: code === 'timeout' };
      this.#fail(reason);
    };
    // A connection that was abandoned may still call back.
    const connection: Connection = this.#dialer.dial(this.address, {
      onOpen: () => {
        if (connection !== this.#connection && connection !== this.#overdueDial?.connection) return;
        this.#connectMs = this.#clock.monotonicMs() - startMs;
        this.#onOpen(connection);
      },
      onProgress: (isDelayed) => {
        if (connection !== this.#connection || !this.#open) return;
        const nowMs = this.#clock.monotonicMs();
        this.#progress.onProgress(isDelayed, nowMs);
        if (this.#unansweredSinceMs !== undefined) this.#unansweredSinceMs = nowMs;
      },
      onFrame: (frame) => {
        if (connection === this.#connection) this.#onFrame(frame);
      },
      onClose: (reason, code) => {
        if (connection === this.#overdueDial?.connection) {
          this.#takeOverdueDial();
          if (code === 'unauthenticated') onFailed(reason, code);
        } else if (connection !== this.#connection) return;
        else if (this.#open) this.#fail(reason, 0);
        else onFailed(reason, code);
      },
    });
    this.#connection = connection;
    const timeoutMs = Math.max(connectTimeoutMs, 2 * this.#expectedConnectMs);
    this.#cancelConnectTimer = this.#clock.setTimer(timeoutMs, () => {
      this.#overdueDial ??= {
        connection,
        cancelTimer: this.#clock.setTimer(dialMsMax, () => this.#takeOverdueDial()?.close('timed out')),
      };
      onFailed('timed out', 'timeout');
    });
  }

  #takeOverdueDial(): Connection | undefined {
    const overdue = this.#overdueDial;
    this.#overdueDial = undefined;
    overdue?.cancelTimer();
    return overdue?.connection;
  }

  #onOpen(connection: Connection): void {
    const dials = [this.#connection, this.#takeOverdueDial()];
    this.#cancelConnectTimer();
    this.#connection = connection;
    for (const other of dials) if (other !== connection) other?.close('another connection has opened');
    this.#open = true;
    this.#trouble = undefined;
    this.#failedDial = undefined;
    this.#avoided = undefined;
    this.#unansweredSinceMs = undefined;
    this.#host.onConnected(this.address);
    this.#scheduleFlush();
  }

  #onFrame(frame: Uint8Array): void {
    const nowMs = this.#clock.monotonicMs();
    let silentSinceMs = this.#unansweredSinceMs ?? nowMs;
    this.#progress.onFrame(nowMs);
    this.#trouble = undefined;
    this.#unansweredSinceMs = undefined;
    let replies;
    try {
      replies = decodeReplies(frame);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#fail(`the server sent a malformed frame: ${error.message}`);
      return;
    }
    for (const { id, body, more, bytes = 0 } of replies) {
      const outstanding = this.#outstanding.get(id);
      const isOvertakingPing = outstanding?.body === PING && outstanding !== this.#findOldest();
      if (!isOvertakingPing) silentSinceMs = nowMs;
      if (id === this.#measured?.id) this.#measure(this.#measured.askedMs, outstanding !== undefined);
      if (more === true) {
        outstanding?.stream?.onPushed(body, bytes);
        continue;
      }
      this.#outstanding.delete(id);
      if (!isOvertakingPing) this.#progress.onAnswered(id, this.#lastId, nowMs);
      if (body.type === 'refused') this.#onRefused(body, outstanding?.body);
      outstanding?.done({ type: 'reply', body });
    }
    // Requests are sent in order, so if the oldest is unsent, all are.
    if (this.#findOldest()?.sent === true) this.#unansweredSinceMs = silentSinceMs;
  }

  #onRefused({ code, message, epoch }: Extract<ReplyBody, { type: 'refused' }>, request?: RequestBody): void {
    this.#host.onEpoch?.(epoch);
    if (code !== 'unauthenticated' || !NEEDS_TOKEN.has(request?.type)) return;
    const untilMs = this.#clock.monotonicMs() + this.#timings.avoidMs;
    this.#avoided = { reason: `${formatAddress(this.address)}: ${message}`, untilMs };
  }

  /** Returns the oldest request that waits for a single reply. Streams do not count. */
  #findOldest(): Outstanding | undefined {
    for (; this.#oldest <= this.#lastId; this.#oldest += 1) {
      const outstanding = this.#outstanding.get(this.#oldest);
      if (outstanding !== undefined && outstanding.stream === undefined) return outstanding;
    }
    return undefined;
  }

  /**
   * Records a latency sample. An abandoned request is ignored, because it only measures how long the node was paused.
   * Outliers are capped.
   */
  #measure(askedMs: number, isAwaited: boolean): void {
    if (isAwaited) this.#usual.note(Math.min(this.#clock.monotonicMs() - askedMs, 2 * this.#overdueMs));
    this.#measured = undefined;
  }

  /** Ends the connection; every request that waits for an answer is lost. */
  #fail(reason: string, probeAfterMs = this.#timings.probeAfterMs): void {
    const connection = this.#connection;
    this.#cancelConnectTimer();
    this.#connection = undefined;
    this.#progress = new LinkProgress();
    this.#measured = undefined;
    this.#unansweredSinceMs = undefined;
    this.#trouble = `${formatAddress(this.address)}: ${reason}`;
    this.#probeMs = this.#clock.monotonicMs() + probeAfterMs;
    const wasOpen = this.#open;
    this.#open = false;
    if (connection !== this.#overdueDial?.connection) connection?.close(reason);
    if (connection !== undefined && wasOpen) this.#host.onDisconnected(this.address, reason);
    if (connection !== undefined && !wasOpen) this.#host.onUnreachable();
    const lost = this.#outstanding.values();
    this.#outstanding = new NumberMap();
    this.#queue = [];
    for (const { done, sent } of lost) done({ type: 'lost', sent, reason: this.#trouble });
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled || !this.#open) return;
    this.#flushScheduled = true;
    this.#host.atEndOfTurn(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (!this.#open) return;
    const nowMs = this.#clock.monotonicMs();
    let requests: Request[] = [];
    let bytes = 0;
    for (const id of this.#queue) {
      const outstanding = this.#outstanding.get(id);
      if (outstanding === undefined) continue;
      const { body, stream } = outstanding;
      outstanding.sent = true;
      requests.push(stream === undefined ? { id, body } : { id, body, credit: stream.credit });
      // `credit` and `cancel` have no reply, and a stream may be quiet for long, so none of them starts the silence
      // timer.
      if (body.type === 'credit' || body.type === 'cancel') this.#outstanding.delete(id);
      else if (stream === undefined) {
        this.#unansweredSinceMs ??= nowMs;
        this.#progress.onSent(id, nowMs);
      }
      if (this.#measured === undefined && groupLed(body) !== undefined) this.#measured = { id, askedMs: nowMs };
      bytes += requestBytes(outstanding.body);
      if (bytes < FRAME_BYTES_TARGET && requests.length < REQUESTS_PER_FRAME_MAX) continue;
      this.#connection?.send(encodeRequests(requests, arena));
      requests = [];
      bytes = 0;
    }
    this.#queue = [];
    if (requests.length > 0) this.#connection?.send(encodeRequests(requests, arena));
  }
}

/** Returns the group whose leader must serve the request; undefined if any node may answer or forward it. */
function groupLed(body: RequestBody): GroupId | undefined {
  if (body.type !== 'group' || body.forward || body.request.type === 'local-read') return undefined;
  return body.request.group;
}

/** The approximate size of an encoded request. */
function requestBytes(body: RequestBody): number {
  // Overstated, so that a frame also stays within its limit of operations, against which each group counts.
  if (body.type === 'watch') return 4096 + 64 * body.groups.length;
  if (body.type !== 'group') return 64;
  const { request } = body;
  if (request.type === 'execute') return 64 + request.commands.weight;
  return 64 + ('query' in request && request.query.type === 'gets' ? request.query.bytes.length : 0);
}
