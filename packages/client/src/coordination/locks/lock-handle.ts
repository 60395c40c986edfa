/**
 * The `HeldLock` that a caller holds.
 *
 * State: the signal, created on first use, and what the release found. Invariant: the end of the lease is a loss unless
 * `release` caused it.
 */
import { KvorumError } from '@kvorum/common';
import type { HeldClaim, KeptLease } from '../../core/index.ts';
import { clientClosed } from '../../core/steps/errors.ts';
import type { Boundary } from '../../calls/boundary/calls.ts';
import { withinCall } from '../../calls/boundary/calls.ts';
import type { Bytes } from '../../calls/key-value.ts';
import type { LeaseContext } from '../leases/lease-context.ts';
import { LeaseHandle } from '../leases/lease-handle.ts';
import type { RequestOptions } from '../leases/leases.ts';
import { lossSignal } from '../leases/loss-signal.ts';
import { refuseUnknownOptions, wait } from '../../calls/options/unknown-options.ts';
import type { Leadership } from './locks.ts';
import { STORED_NAME } from '../../keys/writes/write-options.ts';

export class LockHandle implements Leadership {
  readonly name: Bytes;
  readonly token: number;
  readonly lease: LeaseHandle;
  readonly #context: LeaseContext;
  readonly #storedName: Uint8Array;
  readonly #kept: KeptLease;
  #signal: AbortSignal | undefined;
  /** `release` was called while the lease was held. */
  #isReleased = false;
  /** The release found that the claim had already ended, for instance because another process revoked its lease. */
  #wasGone = false;

  constructor(context: LeaseContext, name: Bytes, storedName: Uint8Array, { token, lease }: HeldClaim) {
    this.name = name;
    this.token = token;
    this.lease = new LeaseHandle(context, lease);
    this.#context = context;
    this.#storedName = storedName;
    this.#kept = lease;
  }

  /** Calls `body`, then releases the lock. Throws if the lock was lost before `body` returned. */
  static async run<Result>(
    held: LockHandle,
    body: (held: LockHandle) => Result | PromiseLike<Result>,
  ): Promise<Result> {
    const result = await held.#context.runHolding(held.#kept, async () => {
      try {
        if (held.#context.calls.isDraining) throw clientClosed();
        return await body(held);
      } finally {
        await held.#release(withinCall, {}).catch(() => undefined);
      }
    });
    const { endReason } = held.#kept;
    const cause = endReason === undefined || held.#isRelease(endReason) ? undefined : endReason;
    if (cause === undefined && !held.#wasGone) return result;
    const message = `the lock was lost while the function ran: ${cause?.message ?? 'its lease was revoked'}`;
    throw new KvorumError('lock-lost', message, { cause, outcome: 'unknown' });
  }

  get [STORED_NAME](): Uint8Array {
    return this.#storedName;
  }

  get signal(): AbortSignal {
    return (this.#signal ??= lossSignal(this.#context.calls, this.#kept, (end) => this.#lossBy(end)));
  }

  async release(options: RequestOptions = {}): Promise<void> {
    refuseUnknownOptions('release', options, wait);
    await this.#release(this.#context.calls, options);
  }

  async #release(boundary: Boundary, options: RequestOptions): Promise<void> {
    const isHeld = this.#kept.isHeld;
    const { heldUntilMs } = this.#kept;
    this.#isReleased ||= isHeld;
    const existed = await boundary.run('lock.release', this.name, () => this.lease.end(options), 'cleanup');
    // A slow release may find that the claim has expired since, which is no loss.
    this.#wasGone ||= isHeld && !existed && this.#context.nowMs() < heldUntilMs;
  }

  resign(options?: RequestOptions): Promise<void> {
    return this.release(options);
  }

  /**
   * Releases the lock. Never throws, because that would hide an error of the `using` block. The engine keeps retrying,
   * and the claim expires in any case.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => undefined);
  }

  #isRelease(end: KvorumError): boolean {
    return this.#isReleased && end.code === 'cancelled';
  }

  #lossBy(end: KvorumError): KvorumError | undefined {
    if (this.#isRelease(end)) return undefined;
    if (end.code === 'closed') return end;
    return new KvorumError('lock-lost', `the lock was lost: ${end.message}`, { cause: end });
  }
}
