/**
 * Bounds the bytes that a node buffers for slow senders or readers. Every port bounds its buffers with such pools. To
 * evict a buffer is to end its transfer, so that its memory is free at once.
 *
 * 1. A buffer is evicted at its timeout, unless it has grown by `transferBytesMin` since the timeout began.
 * 2. While a claim finds no room, a reader that has taken nothing for `congestedStallMsMax` has stalled. It is evicted,
 *    the largest first.
 * 3. For a claimant below its share, buffers of the largest holder are evicted. If none can be, the claimant may exceed
 *    the limit by its overdraft (holdings.ts). Any other claimant is refused, or waits.
 * 4. Bytes that have arrived cannot be refused. If they exceed the limit, buffers of the largest holder are evicted.
 *
 * State: the buffers, their timeouts, and the claimants that wait.
 */
import type { ClientAccount } from '../access/clients.ts';
import type { CancelTimer, Clock } from '../ports.ts';
import type { Settings } from '../settings/settings.ts';
import type { Holder } from '../structures/holdings.ts';
import { Holdings } from '../structures/holdings.ts';

/** @internal */
export interface PooledBuffer {
  /** Undefined before the client has logged in. */
  readonly account?: ClientAccount | undefined;
  /** When a reader last took bytes, or began to fall behind, by the pool's clock. A sender has none. */
  readonly progressMs?: number;
}

/** `timeout` is rule 1, `stalled` rule 2, and `memory` rules 3 and 4. @internal */
export type EvictionCause = 'timeout' | 'stalled' | 'memory';

/** @internal */
export interface PoolPolicy<Item> {
  /** The current limit, which falls while memory is short. */
  bytesMax(): number;
  /** The timeout of a buffer of this size. Default: none. */
  timeoutMs?(bytes: number): number;
  /** Whether rule 3 uses up the overdraft before it evicts a buffer. */
  readonly overdrawsFirst?: boolean;
  /** Whether rule 2 or 3 must pass over this buffer. */
  spares?(buffer: Item, cause: EvictionCause): boolean;
  /** Ends the transfer. The pool has released the buffer already. */
  evict(buffer: Item, cause: EvictionCause): void;
}

const ANONYMOUS: Holder = [''];

/** @internal */
export class BufferPool<Item extends PooledBuffer> {
  readonly #clock: Clock;
  readonly #settings: Settings;
  readonly #policy: PoolPolicy<Item>;
  readonly #buffers = new Holdings<Item>();
  /** The running timeouts, each with the size of its buffer when it began. */
  readonly #timeouts = new Map<Item, { readonly bytes: number; readonly cancel: CancelTimer }>();
  readonly #waiters = new Set<() => void>();
  /** No buffer stalls before this time. Until then, the many claimants that each release wakes scan no buffers. */
  #nextStallMs = Infinity;

  constructor(clock: Clock, settings: Settings, policy: PoolPolicy<Item>) {
    this.#clock = clock;
    this.#settings = settings;
    this.#policy = policy;
  }

  get bytes(): number {
    return this.#buffers.total;
  }

  bytesOf(buffer: Item): number {
    return this.#buffers.amountOf(buffer);
  }

  isBelowShare(holder: Holder): boolean {
    return this.#buffers.yielding(holder, 0).size > 0;
  }

  /** Records the buffer's size, whatever the limit. A size of 0 releases the buffer. */
  hold(buffer: Item, bytes: number): void {
    const hasShrunk = bytes < this.bytesOf(buffer);
    this.#buffers.set(buffer, buffer.account?.holder ?? ANONYMOUS, bytes);
    this.#updateTimeout(buffer, bytes);
    if (bytes > 0) this.#nextStallMs = Math.min(this.#nextStallMs, this.#stallsAtMs(buffer));
    if (hasShrunk) this.wake();
  }

  /** Applies rules 2 and 3, and returns whether the claimant may hold so many more bytes. An empty pool takes any. */
  makeRoom(claimant: Holder, bytes: number): boolean {
    const bytesMax = this.#policy.bytesMax();
    while (this.bytes > 0 && this.bytes + bytes > bytesMax) {
      if (this.#evictStalled()) continue;
      const fitsOverdraft = this.bytes + bytes <= bytesMax * this.#buffers.overdraft(claimant, bytes);
      if (fitsOverdraft && this.#policy.overdrawsFirst === true) return true;
      const victim = [...this.#buffers.yielding(claimant, bytes)].find((each) => !this.#spares(each, 'memory'));
      if (victim === undefined) return fitsOverdraft;
      this.#evict(victim, 'memory');
    }
    return true;
  }

  /** Applies rule 4. `choose` picks among the largest holder's buffers, which come in the order of their `hold`. */
  shrink(choose: (buffers: Item[]) => Item): void {
    while (this.bytes > this.#policy.bytesMax()) this.#evict(choose([...this.#buffers.largest()]), 'memory');
  }

  /**
   * Waits for a claim that has found no room, and applies rule 2 meanwhile. Calls back once, when the claim is worth
   * another try, and at the latest at `deadlineMs`.
   */
  wait(onWake: () => void, deadlineMs = Infinity): void {
    const nowMs = this.#clock.monotonicMs();
    const checkMs = Math.min(deadlineMs, this.#nextStallMs, nowMs + this.#settings.timings.congestedStallMsMax);
    const wake = (): void => {
      cancel?.();
      this.#waiters.delete(wake);
      onWake();
    };
    // Timers run before sockets are polled, so after a pause of this node every reader would look stalled.
    const checkAfterPoll = (): void =>
      this.#clock.defer(() => {
        if (this.#waiters.has(wake) && !this.#evictStalled()) wake();
      });
    const cancel = checkMs > nowMs ? this.#clock.setTimer(checkMs - nowMs, checkAfterPoll) : undefined;
    this.#waiters.add(wake);
    if (cancel === undefined) checkAfterPoll();
  }

  /** Lets the waiting claimants try again. */
  wake(): void {
    for (const wake of [...this.#waiters]) wake();
  }

  /** Rule 1. */
  #updateTimeout(buffer: Item, bytes: number): void {
    if (this.#policy.timeoutMs === undefined) return;
    const running = this.#timeouts.get(buffer);
    if (running !== undefined && bytes > 0 && bytes - running.bytes < this.#settings.limits.transferBytesMin) return;
    running?.cancel();
    this.#timeouts.delete(buffer);
    if (bytes === 0) return;
    const cancel = this.#clock.setTimer(this.#policy.timeoutMs(bytes), () => this.#evict(buffer, 'timeout'));
    this.#timeouts.set(buffer, { bytes, cancel });
  }

  /** Evicts the largest stalled buffer, and returns whether there was one. */
  #evictStalled(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextStallMs) return false;
    // A buffer that the policy spares now gets another look after this time.
    this.#nextStallMs = nowMs + this.#settings.timings.congestedStallMsMax;
    let largest: Item | undefined;
    for (const buffer of this.#buffers.items()) {
      const stallsAtMs = this.#stallsAtMs(buffer);
      if (stallsAtMs <= nowMs && this.#spares(buffer, 'stalled')) continue;
      this.#nextStallMs = Math.min(this.#nextStallMs, stallsAtMs);
      if (stallsAtMs > nowMs) continue;
      if (largest === undefined || this.bytesOf(buffer) > this.bytesOf(largest)) largest = buffer;
    }
    if (largest !== undefined) this.#evict(largest, 'stalled');
    return largest !== undefined;
  }

  #stallsAtMs({ progressMs = Infinity }: Item): number {
    return progressMs + this.#settings.timings.congestedStallMsMax;
  }

  #spares(buffer: Item, cause: EvictionCause): boolean {
    return this.#policy.spares?.(buffer, cause) === true;
  }

  #evict(buffer: Item, cause: EvictionCause): void {
    if (cause !== 'timeout') buffer.account?.onRefused('bytes');
    this.hold(buffer, 0);
    this.#policy.evict(buffer, cause);
  }
}
