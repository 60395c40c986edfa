/**
 * One client's socket. Its commands pass from the inbox through the session, which makes steps of them, to the executor, which takes as
 * many steps at once as are waiting.
 *
 * State: the inbox, the steps and the task that are due, and the outbox. Invariants: one job or task runs at a time, so commands take
 * effect in order; every command that is executed gets exactly one reply, in order, unless the socket breaks.
 */
import type { Socket } from 'node:net';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Step } from './execution/request.ts';
import { isRequest } from './execution/request.ts';
import {
  ANONYMOUS_REQUEST_BYTES_MAX,
  BATCH_BYTES_MAX,
  BATCH_KEYS_MAX,
  INPUT_BYTES_MAX,
  STALL_MS_MAX,
} from './limits.ts';
import { Outbox } from './outbox.ts';
import { ReplyError } from './resp/reply.ts';
import type { Received } from './resp/request-parser.ts';
import { bytesOf, RequestParser } from './resp/request-parser.ts';
import type { Session, Task } from './session/session.ts';
import type { Holder } from './shared.ts';

const STEPS_MAX = 512;

export class Connection implements Holder {
  readonly #socket: Socket;
  readonly #session: Session;
  readonly #outbox: Outbox;
  readonly #closed: Promise<unknown>;
  readonly #parser = new RequestParser((received) => this.#receive(received));
  #inbox: Received[] = [];
  #inboxBytes = 0;
  #steps: Step[] = [];
  #stepBytes = 0;
  #task: Task | undefined;
  /** The most steps in a job. It shrinks when the executor has split one. */
  #window = STEPS_MAX;
  #isWorking = false;
  /** Further input is ignored, and the connection ends after the last reply. */
  #isEnding = false;
  #stallTimer: NodeJS.Timeout | undefined;

  /** The socket must allow half-open connections: a client may end its side before it reads the replies. */
  constructor(socket: Socket, session: Session) {
    this.#socket = socket;
    this.#session = session;
    this.#outbox = new Outbox(socket);
    this.#closed = new Promise((resolve) => socket.once('close', resolve));
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => {
      this.#stallTimer?.refresh();
      this.#outbox.flush();
      this.#advance();
    });
    socket.on('end', () => void this.drain());
    socket.on('error', () => this.destroy()).on('close', () => this.destroy());
    this.#advance();
  }

  get account(): ClientAccount | undefined {
    return this.#session.account;
  }

  /** Answers the commands that have arrived, and ends the connection. Resolves when the client has ended it too, and so has the replies. */
  async drain(): Promise<void> {
    this.#isEnding = true;
    this.#advance();
    await this.#closed;
  }

  /** The commands that have not started get no reply, so a client that resends them repeats nothing. */
  dropWaiting(): void {
    this.#dropCommands();
    this.#advance();
  }

  /** Ends the connection if its login is no longer valid. Clients send their password again only on a new connection. */
  checkLogin(): void {
    if (!this.#isEnding && this.#session.isRefused) this.dropWaiting();
  }

  evict(reason: 'stalled' | 'memory'): void {
    this.#session.shared.metrics.onEvicted(reason);
    this.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
    clearTimeout(this.#stallTimer);
    this.#dropCommands();
    this.#outbox.clear();
    this.#session.shared.remove(this);
    // A job that is running needs the caller's client.
    if (!this.#isWorking) this.#session.close();
  }

  #onData(chunk: Buffer): void {
    if (this.#isEnding) return;
    try {
      this.#parser.push(chunk);
    } catch (cause) {
      if (!(cause instanceof ReplyError)) throw cause;
      this.#refuse(cause);
    }
    this.#advance();
  }

  #receive(received: Received): void {
    this.#inbox.push(received);
    this.#inboxBytes += bytesOf(received);
  }

  #refuse(error: ReplyError): void {
    this.#session.shared.metrics.onEvicted('protocol');
    this.#receive(error);
    this.#isEnding = true;
  }

  #dropCommands(): void {
    [this.#inbox, this.#steps, this.#task] = [[], [], undefined];
    [this.#inboxBytes, this.#stepBytes, this.#isEnding] = [0, 0, true];
  }

  /** Called after every event. */
  #advance(): void {
    const [socket, session] = [this.#socket, this.#session];
    if (socket.destroyed) return this.destroy();
    const isIdle = !this.#isWorking && this.#inbox.length + this.#steps.length === 0 && this.#task === undefined;
    if (
      isIdle &&
      !this.#isEnding &&
      !session.isAuthenticated &&
      this.#parser.bufferedBytes > ANONYMOUS_REQUEST_BYTES_MAX
    ) {
      this.#refuse(new ReplyError('ERR Protocol error: unauthenticated request is too large'));
      return this.#advance();
    }
    // Some clients send a whole pipeline before they read.
    const isBlocked = this.#outbox.bytes >= session.shared.limits.redisResultBytesMax;
    if (!isIdle && !this.#isWorking && !isBlocked) this.#work();
    const hasEnded = isIdle && this.#isEnding;
    // Input is still read then, because closing a socket with unread bytes can discard the replies.
    if (hasEnded && this.#outbox.bytes === 0 && socket.writable) socket.end();
    const isFull = session.isAuthenticated ? this.#inboxBytes >= INPUT_BYTES_MAX : !isIdle;
    if (isFull && !this.#isEnding) socket.pause();
    else if (socket.isPaused()) socket.resume();
    this.#watchForStall(isBlocked || hasEnded);
    const inputBytes = this.#parser.bufferedBytes + this.#inboxBytes + this.#stepBytes + session.multi.heldBytes;
    const heldBytes = inputBytes + this.#outbox.bytes;
    if (session.account !== undefined) session.account.heldBytes = heldBytes;
    session.shared.hold(this, heldBytes);
  }

  #watchForStall(waitsForClient: boolean): void {
    if (waitsForClient) this.#stallTimer ??= setTimeout(() => this.evict('stalled'), STALL_MS_MAX);
    else if (this.#stallTimer !== undefined) this.#stallTimer = void clearTimeout(this.#stallTimer);
  }

  #work(): void {
    this.#acceptCommands();
    this.#isWorking = true;
    const task = this.#task;
    if (this.#steps.length === 0 && task !== undefined) {
      this.#task = undefined;
      void task().then((reply) => this.#onReplies([reply], this.#session.hasEnded));
      return;
    }
    const job = this.#nextJob();
    void this.#session.execute(job).then((replies) => {
      const isSplit = replies.length < job.length;
      this.#window = isSplit ? replies.length : Math.min(2 * this.#window, STEPS_MAX);
      for (const step of this.#steps.splice(0, replies.length)) this.#stepBytes -= isRequest(step) ? step.bytes : 0;
      this.#onReplies(replies, false);
    });
  }

  #acceptCommands(): void {
    let taken = 0;
    for (const received of this.#inbox) {
      if (this.#task !== undefined || this.#steps.length >= STEPS_MAX || this.#stepBytes >= BATCH_BYTES_MAX) break;
      taken += 1;
      this.#inboxBytes -= bytesOf(received);
      const next = this.#session.accept(received);
      if (typeof next === 'function') this.#task = next;
      else {
        this.#steps.push(next);
        this.#stepBytes += isRequest(next) ? next.bytes : 0;
      }
    }
    this.#inbox.splice(0, taken);
  }

  #nextJob(): Step[] {
    let [keys, bytes] = [0, 0];
    const end = this.#steps.findIndex((step, index) => {
      if (isRequest(step)) [keys, bytes] = [keys + step.keys.length, bytes + step.bytes];
      return index > 0 && (index >= this.#window || keys > BATCH_KEYS_MAX || bytes > BATCH_BYTES_MAX);
    });
    return this.#steps.slice(0, end < 0 ? undefined : end);
  }

  #onReplies(replies: readonly string[], isLast: boolean): void {
    this.#isWorking = false;
    for (const reply of replies) if (reply.startsWith('-')) this.#session.shared.metrics.onError(reply);
    if (!this.#socket.destroyed) this.#outbox.add(replies.join(''));
    if (isLast) this.#dropCommands();
    this.#advance();
  }
}
