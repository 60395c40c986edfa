/**
 * What the holder of a lease knows: until when the lease cannot expire, or why it has ended.
 *
 * Invariants: `heldUntilMs` derives from the time at which an acknowledged grant or renewal was sent; once that time
 * has passed the lease has ended, whether or not the timer has fired; a lease ends once and is never revived.
 */
import type { CancelTimer, Clock, GroupId, LeaseId, Version } from '@kvorum/common';
import { formatLeaseId, KvorumError } from '@kvorum/common';
import { checkInvariant, LEASE_HELD_SHARE } from '@kvorum/common/internal';
import { setDeadline } from '../steps/steps.ts';

/** @internal */
export class KeptLease {
  readonly id: LeaseId;
  readonly ttlMs: number;
  /** The groups, besides the home, whose subleases the home sublease is known to list. */
  readonly groups = new Set<GroupId>();
  /** The lock and the fencing token, if the lease is that of a held claim. */
  claim: { readonly name: Uint8Array; readonly token: Version } | undefined;
  /** Why the latest renewal failed; undefined if it succeeded. */
  lastError: KvorumError | undefined;
  readonly #clock: Clock;
  readonly #listeners = new Set<(reason: KvorumError) => void>();
  #heldUntilMs: number;
  #endReason: KvorumError | undefined;
  readonly #cancelTimer: CancelTimer;

  constructor(clock: Clock, id: LeaseId, ttlMs: number, sentMs: number) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.#clock = clock;
    this.#heldUntilMs = sentMs + LEASE_HELD_SHARE * ttlMs;
    const leftMs = (): number => this.#heldUntilMs - clock.monotonicMs();
    this.#cancelTimer = setDeadline(clock, leftMs, () => this.end(this.#lapsed()));
  }

  /**
   * The time until which the lease cannot expire, on the monotonic clock. Once the lease has ended, it is no later than
   * that end.
   */
  get heldUntilMs(): number {
    return this.#heldUntilMs;
  }

  /** Undefined while the lease is held. Reads the clock, and ends a lease whose time has passed. */
  get endReason(): KvorumError | undefined {
    if (this.#endReason === undefined && this.#clock.monotonicMs() >= this.#heldUntilMs) this.end(this.#lapsed());
    return this.#endReason;
  }

  get isHeld(): boolean {
    return this.endReason === undefined;
  }

  /**
   * Calls `listener` when the lease ends, unless it has ended already. Returns a function that removes the listener.
   */
  onEnd(listener: (reason: KvorumError) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Records that every sublease has acknowledged a renewal that was sent at `sentMs`. */
  extend(sentMs: number): void {
    const hasEnded = this.#endReason !== undefined || this.#clock.monotonicMs() >= this.#heldUntilMs;
    if (!this.isHeld) return;
    checkInvariant(!hasEnded, 'an ended lease stays ended');
    this.#heldUntilMs = Math.max(this.#heldUntilMs, sentMs + LEASE_HELD_SHARE * this.ttlMs);
    this.lastError = undefined;
  }

  end(reason: KvorumError): void {
    if (this.#endReason !== undefined) return;
    this.#endReason = reason;
    this.#heldUntilMs = Math.min(this.#heldUntilMs, this.#clock.monotonicMs());
    this.#cancelTimer();
    for (const listener of this.#listeners) listener(reason);
    this.#listeners.clear();
  }

  #lapsed(): KvorumError {
    const cause = this.lastError;
    const message = `lease ${formatLeaseId(this.id)} was not renewed within its TTL of ${this.ttlMs} ms`;
    return new KvorumError('lease-expired', cause ? `${message}: ${cause.message}` : message, { cause });
  }
}
