/**
 * The part of the gateway's buffers that unread replies may fill. A request with a large reply runs only if there is
 * room for that reply, so a burst of such requests is delayed instead of exceeding the memory budget.
 *
 * 1. While little is unread, there is room for a reply of any size.
 * 2. While a request waits for room, no other large one passes it.
 * 3. While a request waits for room, a connection that has not read for `congestedStallMsMax` is closed.
 * 4. While others have more than a little unread, a connection reads its own replies before it gets more.
 *
 * State: each connection's unread replies, the replies on their way to a connection, and the waiting requests.
 * Invariant: there is a timer only while a request waits.
 */
import type { Settings } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';

export interface Recipient {
  /** When the client last read, or when its unread replies began to pile up, by `performance.now()`. */
  readonly progressMs: number;
  evict(reason: 'stalled'): void;
}

interface Waiter {
  readonly bytes: number;
  readonly deadlineMs: number;
  settle(hasRoom: boolean): void;
}

/** The fraction of `redisBufferedBytesMax` for replies. The rest is for commands. */
const REPLY_SHARE = 3 / 4;
/** The fraction of the room that counts as little (rules 1 and 4). */
const LITTLE_SHARE = 1 / 8;

export class ReplyRoom {
  readonly #settings: Settings;
  readonly #unread = new Map<Recipient, number>();
  readonly #waiters = new Set<Waiter>();
  #unreadBytes = 0;
  #expectedBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Whether a request that has not waited may build replies of this size. */
  admits(bytes: number): boolean {
    return this.#waiters.size === 0 && this.fits(bytes);
  }

  fits(bytes: number): boolean {
    const usedBytes = this.#unreadBytes + this.#expectedBytes;
    return usedBytes <= LITTLE_SHARE * this.#bytesMax || usedBytes + bytes <= this.#bytesMax;
  }

  /** Whether rule 4 holds back the connection's commands. */
  mustReadFirst(recipient: Recipient): boolean {
    return this.#unreadBytes - (this.#unread.get(recipient) ?? 0) > LITTLE_SHARE * this.#bytesMax;
  }

  /** Counts a reply that is being built. Its connection counts it from the next turn on. */
  expect(bytes: number): void {
    this.#expectedBytes += bytes;
    setImmediate(() => {
      this.#expectedBytes -= bytes;
      this.#wake();
    });
  }

  /** Records the memory of a connection's unread replies, which is 0 once it has closed. */
  record(recipient: Recipient, bytes: number): void {
    const growthBytes = bytes - (this.#unread.get(recipient) ?? 0);
    if (growthBytes === 0) return;
    this.#unreadBytes += growthBytes;
    if (bytes > 0) this.#unread.set(recipient, bytes);
    else this.#unread.delete(recipient);
    if (growthBytes < 0) this.#wake();
  }

  /** Resolves once the bytes fit. Rejects with `busy` at the deadline. */
  async wait(bytes: number, deadlineMs: number): Promise<void> {
    if (this.fits(bytes)) return;
    const hasRoom = await new Promise<boolean>((settle) => {
      this.#waiters.add({ bytes, deadlineMs, settle });
      this.#check();
    });
    if (!hasRoom) throw new KvorumError('busy', 'other connections to this node have not read their replies yet');
  }

  /** The limit falls while memory is short. */
  get #bytesMax(): number {
    return REPLY_SHARE * this.#settings.limits.redisBufferedBytesMax;
  }

  #wake(): void {
    for (const waiter of this.#waiters) if (this.fits(waiter.bytes)) this.#settle(waiter, true);
  }

  #settle(waiter: Waiter, hasRoom: boolean): void {
    this.#waiters.delete(waiter);
    if (this.#waiters.size === 0) clearTimeout(this.#timer);
    waiter.settle(hasRoom);
  }

  /** Applies rule 3 and the deadlines, and schedules the next check. */
  #check(): void {
    clearTimeout(this.#timer);
    const nowMs = performance.now();
    const { congestedStallMsMax } = this.#settings.timings;
    let nextMs = nowMs + congestedStallMsMax;
    for (const [recipient] of [...this.#unread].sort(([, a], [, b]) => b - a)) {
      const stalledAtMs = recipient.progressMs + congestedStallMsMax;
      if (stalledAtMs > nowMs) nextMs = Math.min(nextMs, stalledAtMs);
      else if (this.#waiters.size > 0) recipient.evict('stalled');
    }
    for (const waiter of this.#waiters) {
      if (waiter.deadlineMs <= nowMs) this.#settle(waiter, false);
      else nextMs = Math.min(nextMs, waiter.deadlineMs);
    }
    if (this.#waiters.size === 0) return;
    // Timers run before sockets are polled, so after a pause of this node every client would look stalled.
    this.#timer = setTimeout(() => setImmediate(() => this.#check()), nextMs - nowMs);
  }
}
