/**
 * The `Lease` that a caller holds.
 *
 * State: the signal, created on first use, and the revocation. Invariant: concurrent and repeated calls share one
 * revocation.
 */
import { formatLeaseId } from '@kvorum/common';
import type { KeptLease } from '../../core/index.ts';
import { checkSignal } from '../../calls/options/arguments.ts';
import { refuseUnknownOptions, wait } from '../../calls/options/unknown-options.ts';
import type { LeaseContext } from './lease-context.ts';
import type { Lease, RequestOptions } from './leases.ts';
import { lossSignal } from './loss-signal.ts';

/**
 * Makes the client forget a lease, or the lease of a lock: it no longer renews or revokes it. The lease stays in the
 * cluster.
 *
 * @internal
 */
export function handOverLease(lease: Lease): void {
  (lease as LeaseHandle).handOver();
}

export class LeaseHandle implements Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly #context: LeaseContext;
  readonly #lease: KeptLease;
  #signal: AbortSignal | undefined;
  #revocation: Promise<boolean> | undefined;

  constructor(context: LeaseContext, lease: KeptLease) {
    this.id = formatLeaseId(lease.id);
    this.ttlMs = lease.ttlMs;
    this.#context = context;
    this.#lease = lease;
  }

  get signal(): AbortSignal {
    return (this.#signal ??= lossSignal(this.#context.calls, this.#lease, (end) => end));
  }

  get heldUntil(): number {
    return this.#lease.heldUntilMs;
  }

  async revoke(options: RequestOptions = {}): Promise<void> {
    refuseUnknownOptions('revoke', options, wait);
    await this.#context.calls.run('lease.revoke', undefined, () => this.end(options), 'cleanup');
  }

  /** Revokes the lease. Resolves with whether it was held until then. */
  end(options: RequestOptions): Promise<boolean> {
    // The cleanup of cancelled work often passes that work's signal. Refusing would leave the lease renewed forever.
    const usable = checkSignal(options)?.aborted === true ? { timeoutMs: options.timeoutMs } : options;
    this.#revocation ??= this.#revoke(usable).catch((error: unknown) => {
      this.#revocation = undefined;
      throw error;
    });
    return this.#revocation;
  }

  handOver(): void {
    this.#context.engine.handOver(this.#lease.id);
  }

  /**
   * Revokes the lease. Never throws, because that would hide an error of the `using` block. The engine keeps retrying,
   * and the lease expires in any case.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#context.calls.keepAliveUntil(this.end({})).catch(() => undefined);
  }

  async #revoke(options: RequestOptions): Promise<boolean> {
    if (this.#lease.isHeld) return this.#context.revoke(this.#lease.id, options);
    await new Promise<void>((resolve) => this.#context.engine.discard(this.#lease, resolve));
    return false;
  }
}
