/**
 * One client's socket. Its commands pass from the inbox through the session, which makes steps of them, to the
 * executor, which takes as many steps at once as are waiting.
 *
 * State: the inbox, the steps and the task that are due, and the outbox. Invariants: one job or task runs at a time, so
 * commands take effect in order; every command that is executed gets exactly one reply, in order, unless the socket
 * breaks or the node is starting or shutting down.
 */
import type { Socket } from 'node:net';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Step } from './commands/request.ts';
import { isRequest } from './commands/request.ts';
import type { Replies } from './execution/failures.ts';
import { isRetryable } from './execution/failures.ts';
import { Inbox } from './inbox.ts';
import { InputSlot } from './input-slot.ts';
import {
  ANONYMOUS_REQUEST_BYTES_MAX,
  BATCH_BYTES_MAX,
  BATCH_KEYS_MAX,
  INPUT_BYTES_MAX,
  PLAIN_BYTES_MIN,
  REQUEST_BYTES_MAX,
  STALL_MS_MAX,
} from './limits.ts';
import { Outbox } from './outbox.ts';
import { DEPTH_MAX } from './pipeline-depths.ts';
import type { Recipient } from './reply-room.ts';
import { ReplyError } from './resp/reply.ts';
import { SMALL_BACKLOG_BYTES } from './services/pubsub/message-hub.ts';
import type { RunningJob } from './services/orphaned-jobs.ts';
import type { Session, Task } from './session/session.ts';
import type { Outlet } from './session/subscriptions.ts';
import type { Holder } from './shared.ts';

/** The input below which a connection is never paused for the sake of others. */
const SMALL_INPUT_BYTES = 16 * 1024;

export class Connection implements Holder, Outlet, Recipient {
  readonly #socket: Socket;
  readonly #session: Session;
  readonly #outbox: Outbox;
  readonly #slot: InputSlot;
  readonly #closed: Promise<unknown>;
  readonly #inbox: Inbox;
  #receivedBytes = 0;
  #steps: Step[] = [];
  #stepBytes = 0;
  /** The memory of the commands and the session, without a large request. */
  #commandBytes = 0;
  #task: Task | undefined;
  /** The most steps in a job. It shrinks when the executor has split one. */
  #window = DEPTH_MAX;
  #isWorking = false;
  /** Further input is ignored, and the connection ends after the last reply. */
  #isEnding = false;
  #stallTimer: NodeJS.Timeout | undefined;

  /** The socket must allow half-open connections: a client may end its side before it reads the replies. */
  constructor(socket: Socket, session: Session) {
    this.#socket = socket;
    this.#session = session;
    session.outlet = this;
    this.#outbox = new Outbox(socket);
    this.#inbox = new Inbox(session.shared.large.limits.requestBytesMax);
    const gates = {
      crowded: session.shared.inputGate,
      long: session.shared.longInputGate,
      large: session.shared.largeInputGate,
    };
    this.#slot = new InputSlot(gates, {
      receivedBytes: () => this.#receivedBytes,
      isExecuting: () => this.#isWorking && this.#stepBytes > 0,
      onStart: () => this.#advance(),
      onProgress: () => session.shared.services.cluster.announceLargeRequest(),
      onStalled: () => this.evict('stalled'),
    });
    this.#closed = new Promise((resolve) => socket.once('close', resolve));
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => {
      this.#stallTimer?.refresh();
      this.#outbox.flush();
      this.#advance();
    });
    socket.on('end', () => {
      session.outageWait.onClientLeft();
      this.#endInput();
    });
    socket.on('error', () => this.destroy()).on('close', () => this.destroy());
    this.#advance();
  }

  get account(): ClientAccount | undefined {
    return this.#session.account;
  }

  get job(): RunningJob | undefined {
    return this.#session.outageWait.job;
  }

  get backlogBytes(): number {
    return this.#outbox.bytes;
  }

  /** One long value can exceed the buffers of a small budget. That must not evict its reader. */
  get bufferedBytes(): number {
    const { redisBufferedBytesMax } = this.#session.shared.limits;
    return this.#commandBytes + Math.min(this.#outbox.heldBytes, redisBufferedBytesMax / 2);
  }

  get progressMs(): number {
    return this.#outbox.progressMs;
  }

  /** Sends text that answers no command. Returns false if the client must read before it gets more. */
  push(text: string): boolean {
    const socket = this.#socket;
    if (!socket.writable) return true;
    // The messages of one turn leave in one write.
    if (socket.writableCorked === 0) {
      socket.cork();
      setImmediate(() => socket.uncork());
    }
    this.#send(text);
    this.#account();
    const { isCrowded, crowdedBytes } = this.#session.shared;
    return this.#outbox.bytes <= Math.max(SMALL_BACKLOG_BYTES, isCrowded ? 0 : crowdedBytes / 2);
  }

  /**
   * Answers the commands that have arrived, and ends the connection. Resolves when the client has ended it too, and so
   * has the replies.
   */
  async drain(): Promise<void> {
    this.#session.closesOnFailure = this.#session.shared.waitMs > 0;
    this.#endInput();
    await this.#closed;
  }

  /** The commands that have not started get no reply, so a client that resends them repeats nothing. */
  dropWaiting(): void {
    this.#dropCommands();
    this.#session.interrupt();
    this.#advance();
  }

  /**
   * Ends the connection if its login is no longer valid. Clients send their password again only on a new connection.
   */
  checkLogin(): void {
    if (!this.#isEnding && this.#session.isRefused) this.dropWaiting();
  }

  evict(reason: 'stalled' | 'memory' | 'missed'): void {
    this.#session.shared.metrics.onEvicted(reason);
    this.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
    clearTimeout(this.#stallTimer);
    this.#session.onSocketClosed();
    if (this.#isWorking && !this.#slot.has('large')) this.#session.abandon(this.#stepBytes);
    // Only a running job keeps the slot. One that is still awaited would start, and hold up the other senders.
    if (!this.#isWorking || !this.#slot.has('large')) this.#slot.end();
    this.#dropCommands();
    this.#outbox.clear();
    this.#session.shared.replyRoom.record(this, 0);
    this.#session.shared.remove(this);
    // A job that is running needs the caller's client.
    if (!this.#isWorking) this.#session.close();
  }

  #endInput(): void {
    this.#isEnding = true;
    this.#session.interrupt();
    this.#advance();
  }

  #onData(chunk: Buffer): void {
    this.account?.onTraffic(chunk.length);
    this.#receivedBytes += chunk.length;
    this.#session.shared.metrics.totals.inputBytes += chunk.length;
    if (this.#isEnding) return;
    this.#inbox.add(chunk);
    this.#advance();
  }

  #send(text: string): void {
    this.#session.shared.metrics.totals.outputBytes += text.length;
    this.#outbox.add(text);
  }

  #parse(): void {
    const { depths } = this.#session.shared;
    const error = this.#inbox.parse(depths.allowedFor(this) - this.#steps.length);
    if (error !== undefined) this.#refuse(error);
    depths.record(this, this.#inbox.commands.length + this.#steps.length);
  }

  #refuse(error: ReplyError): void {
    this.#session.shared.metrics.onEvicted('protocol');
    this.#inbox.refuse(error);
    this.#isEnding = true;
  }

  #dropCommands(): void {
    this.#inbox.clear();
    [this.#steps, this.#task] = [[], undefined];
    [this.#stepBytes, this.#isEnding] = [0, true];
  }

  /** Called after every event. */
  #advance(): void {
    const [socket, session] = [this.#socket, this.#session];
    if (socket.destroyed) return this.destroy();
    this.#parse();
    const hasCommands = this.#inbox.commands.length + this.#steps.length > 0 || this.#task !== undefined;
    const isIdle = !this.#isWorking && !hasCommands;
    if (
      isIdle &&
      !this.#isEnding &&
      !session.isAuthenticated &&
      this.#inbox.parser.bufferedBytes > ANONYMOUS_REQUEST_BYTES_MAX
    ) {
      this.#refuse(new ReplyError('ERR Protocol error: unauthenticated request is too large'));
      return this.#advance();
    }
    const isBlocked = this.#isBlockedByReplies(hasCommands);
    if (!isIdle && !this.#isWorking && !isBlocked) this.#work();
    const hasEnded = isIdle && this.#isEnding;
    // Input is still read then, because closing a socket with unread bytes can discard the replies.
    if (hasEnded && this.#outbox.bytes === 0 && socket.writable) socket.end();
    const isFull = session.isAuthenticated ? this.#inbox.bytes >= INPUT_BYTES_MAX : !isIdle;
    if ((this.#isSlowed(this.#inputBytes() + session.multi.heldBytes, isIdle) || isFull) && !this.#isEnding)
      socket.pause();
    else if (socket.isPaused()) socket.resume();
    this.#watchForStall(isBlocked || hasEnded);
    this.#account();
  }

  /**
   * Whether the client must read before its commands go on. Some clients send a whole pipeline before they read, so one
   * whose input may be paused gets as many replies as a connection can hold.
   */
  #isBlockedByReplies(hasCommands: boolean): boolean {
    const { limits, replyRoom } = this.#session.shared;
    if (this.#outbox.bytes >= limits.redisResultBytesMax) return true;
    const canWait = hasCommands && this.#socket.writableNeedDrain && this.#inputBytes() <= SMALL_INPUT_BYTES;
    return canWait && replyRoom.mustReadFirst(this);
  }

  #inputBytes(): number {
    return this.#inbox.parser.bufferedBytes + this.#inbox.bytes + this.#stepBytes;
  }

  #account(): void {
    const session = this.#session;
    const largeBytes = this.#slot.has('large') ? this.#inputBytes() + session.multi.heldBytes : 0;
    const replyBytes = this.#outbox.heldBytes;
    this.#commandBytes = this.#inputBytes() + session.heldBytes - largeBytes;
    session.shared.replyRoom.record(this, replyBytes);
    if (session.account !== undefined) session.account.heldBytes = this.#commandBytes + replyBytes;
    session.shared.hold(this);
  }

  /**
   * Whether reading must pause. While the buffers are crowded, a connection with much input first executes what it has,
   * and then waits for a slot.
   */
  #isSlowed(inputBytes: number, isIdle: boolean): boolean {
    const kind = this.#slotBySize(inputBytes);
    if (kind !== undefined) {
      // The next request waits until this one has run, and then for a slot of its own.
      return !this.#slot.request(kind, this.account?.holder ?? ['']) || this.#stepBytes > 0;
    }
    this.#slot.end('large');
    this.#slot.end('long');
    if (inputBytes > SMALL_INPUT_BYTES && this.#session.shared.isCrowded && !this.#isEnding)
      return !isIdle || !this.#slot.request('crowded', this.account?.holder ?? ['']);
    this.#slot.end();
    return false;
  }

  /** The slot that the request needs at any load. A long value asks early, so its sender waits with little memory. */
  #slotBySize(inputBytes: number): 'long' | 'large' | undefined {
    if (inputBytes <= SMALL_INPUT_BYTES || !this.#session.isAuthenticated) return undefined;
    if (this.#slot.has('large')) return inputBytes > REQUEST_BYTES_MAX ? 'large' : undefined;
    const { bufferedBytes, awaitedBytes } = this.#inbox.parser;
    const unfinishedBytes = bufferedBytes + this.#session.multi.heldBytes;
    const isLong = (awaitedBytes > 0 || this.#slot.has('long')) && inputBytes + awaitedBytes > REQUEST_BYTES_MAX;
    if (isLong && this.#session.shared.hasLongSlots && unfinishedBytes + awaitedBytes <= PLAIN_BYTES_MIN) return 'long';
    return unfinishedBytes > REQUEST_BYTES_MAX ? 'large' : undefined;
  }

  #watchForStall(waitsForClient: boolean): void {
    if (waitsForClient) this.#stallTimer ??= setTimeout(() => this.evict('stalled'), STALL_MS_MAX);
    else if (this.#stallTimer !== undefined) {
      clearTimeout(this.#stallTimer);
      this.#stallTimer = undefined;
    }
  }

  #work(): void {
    this.#acceptCommands();
    this.#isWorking = true;
    const task = this.#task;
    if (this.#steps.length === 0 && task !== undefined) {
      this.#task = undefined;
      void task().then((reply) => {
        if (this.#session.closesOnFailure && isRetryable(reply)) this.#onReplies([], true);
        else this.#onReplies([reply], this.#session.hasEnded);
      });
      return;
    }
    const job = this.#nextJob();
    const extend = (): void => {
      if (this.job?.isWithdrawn === true) return;
      this.#acceptCommands();
      job.push(...this.#nextJob().slice(job.length));
    };
    void this.#session.execute(job, extend).then((replies) => {
      if (this.#session.closesOnFailure && replies.failure !== undefined)
        return this.#onReplies(lastReplies(job, replies), true);
      const isSplit = replies.length < job.length;
      this.#window = isSplit ? replies.length : Math.min(2 * this.#window, DEPTH_MAX);
      for (const step of this.#steps.splice(0, replies.length)) this.#stepBytes -= isRequest(step) ? step.bytes : 0;
      // A MULTI keeps the slot until its EXEC.
      if (job.some(isRequest)) this.#slot.end('crowded');
      // The next value of a pipeline queues behind those of other connections.
      if (this.#inputBytes() + this.#session.multi.heldBytes <= REQUEST_BYTES_MAX) this.#slot.end('long');
      this.#onReplies(replies, false);
    });
  }

  #acceptCommands(): void {
    let taken = 0;
    for (const received of this.#inbox.commands) {
      if (this.#task !== undefined || this.#stepBytes >= BATCH_BYTES_MAX) break;
      this.#task = this.#session.prepare(received);
      if (this.#task !== undefined) break;
      taken += 1;
      const next = this.#session.accept(received);
      if (typeof next === 'function') this.#task = next;
      else {
        this.#steps.push(next);
        this.#stepBytes += isRequest(next) ? next.bytes : 0;
      }
    }
    this.#inbox.remove(taken);
  }

  #nextJob(): Step[] {
    const keys = new Set<string>();
    let bytes = 0;
    const end = this.#steps.findIndex((step, index) => {
      for (const key of isRequest(step) ? step.keys : []) if (keys.add(key).size > BATCH_KEYS_MAX) break;
      bytes += isRequest(step) ? step.bytes : 0;
      return index > 0 && (index >= this.#window || keys.size > BATCH_KEYS_MAX || bytes > BATCH_BYTES_MAX);
    });
    return this.#steps.slice(0, end < 0 ? undefined : end);
  }

  #onReplies(replies: readonly string[], isLast: boolean): void {
    this.#isWorking = false;
    for (const reply of replies) if (reply.startsWith('-')) this.#session.shared.metrics.onError(reply);
    if (!this.#socket.destroyed) this.#send(replies.join(''));
    if (isLast) this.#dropCommands();
    this.#advance();
  }
}

/**
 * The replies to a job that fails during a start or a shutdown. Clients expect a closed connection then, not an error.
 * But ioredis resends what has no reply, so UNKNOWN is left out only for a final EXEC: with its MULTI answered, ioredis
 * rejects it.
 */
function lastReplies(job: readonly Step[], replies: Replies): readonly string[] {
  if (replies.failure === 'retryable') return [];
  const last = job[replies.length - 1] as Step;
  return isRequest(last) && last.watched !== undefined ? replies.slice(0, -1) : replies;
}
