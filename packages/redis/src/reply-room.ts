/**
 * The part of the gateway's buffers that unread replies may fill. A request with a large reply runs only if there is
 * room for that reply, so a burst of such requests is delayed instead of exceeding the memory budget.
 *
 * 1. While little is unread, there is room for a reply of any size.
 * 2. While a request waits for room, no other large one passes it.
 * 3. While a request waits for room, a connection that has not read for `congestedStallMsMax` is closed, as in
 *    every buffer pool.
 * 4. While others have more than a little unread, a connection reads its own replies before it gets more.
 *
 * State: each connection's unread replies, the replies on their way to a connection, and the waiting requests.
 */
import type { Clock, Settings } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { PooledBuffer } from '@kvorum/common/internal';
import { BufferPool } from '@kvorum/common/internal';

export interface Recipient extends PooledBuffer {
  /** When the client last read, or when its unread replies began to pile up, by `performance.now()`. */
  readonly progressMs: number;
  evict(reason: 'stalled'): void;
}

/** The fraction of `redisBufferedBytesMax` for replies. The rest is for commands. */
const REPLY_SHARE = 3 / 4;
/** The fraction of the room that counts as little (rules 1 and 4). */
const LITTLE_SHARE = 1 / 8;

export class ReplyRoom {
  readonly #settings: Settings;
  readonly #clock: Clock;
  readonly #unread: BufferPool<Recipient>;
  #expectedBytes = 0;
  #waitingRequests = 0;

  constructor(clock: Clock, settings: Settings) {
    this.#settings = settings;
    this.#clock = clock;
    this.#unread = new BufferPool(clock, settings, {
      bytesMax: () => this.#bytesMax,
      evict: (recipient) => recipient.evict('stalled'),
    });
  }

  /** Whether a request that has not waited may build replies of this size. */
  admits(bytes: number): boolean {
    return this.#waitingRequests === 0 && this.fits(bytes);
  }

  fits(bytes: number): boolean {
    const usedBytes = this.#unread.bytes + this.#expectedBytes;
    return usedBytes <= LITTLE_SHARE * this.#bytesMax || usedBytes + bytes <= this.#bytesMax;
  }

  /** Whether rule 4 holds back the connection's commands. */
  mustReadFirst(recipient: Recipient): boolean {
    return this.#unread.bytes - this.#unread.bytesOf(recipient) > LITTLE_SHARE * this.#bytesMax;
  }

  /** Counts a reply that is being built. Its connection counts it from the next turn on. */
  expect(bytes: number): void {
    this.#expectedBytes += bytes;
    setImmediate(() => {
      this.#expectedBytes -= bytes;
      this.#unread.wake();
    });
  }

  /** Records the memory of a connection's unread replies, which is 0 once it has closed. */
  record(recipient: Recipient, bytes: number): void {
    this.#unread.hold(recipient, bytes);
  }

  /** Resolves once the bytes fit. Rejects with `busy` at the deadline. */
  async wait(bytes: number, deadlineMs: number): Promise<void> {
    this.#waitingRequests += 1;
    while (!this.fits(bytes) && this.#clock.monotonicMs() < deadlineMs)
      await new Promise<void>((wake) => this.#unread.wait(wake, deadlineMs));
    this.#waitingRequests -= 1;
    if (!this.fits(bytes))
      throw new KvorumError('busy', 'other connections to this node have not read their replies yet');
  }

  /** The limit falls while memory is short. */
  get #bytesMax(): number {
    return REPLY_SHARE * this.#settings.limits.redisBufferedBytesMax;
  }
}
