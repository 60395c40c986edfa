/**
 * A lease or claim that is being created and that no caller holds yet.
 *
 * State: the lease that may exist in the cluster. Invariant: from before its command is sent until `withdraw`, it is
 * recorded here, unless the command is known to have created nothing, or another request may hold the lease.
 */
import type { LeaseId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Keeper } from './keeper.ts';
import type { Revocable, Revoker } from './revoker.ts';
import type { Action, Steps } from '../steps/steps.ts';
import { perform } from '../steps/steps.ts';

export class Draft {
  readonly #keeper: Keeper;
  readonly #revoker: Revoker;
  #lease: Revocable | undefined;

  constructor(keeper: Keeper, revoker: Revoker) {
    this.#keeper = keeper;
    this.#revoker = revoker;
  }

  /** Performs the command that creates the lease. */
  *create<Reply>(id: LeaseId, command: Action<Reply>): Steps<Reply> {
    this.record(id);
    try {
      return yield* perform(command);
    } catch (error) {
      if (error instanceof KvorumError && error.outcome === 'not-applied') this.#lease = undefined;
      throw error;
    }
  }

  record(id: LeaseId): void {
    this.#lease = { id, groups: new Set() };
  }

  /** Forgets the lease, so that `withdraw` does not revoke it. */
  abandon(): void {
    this.#lease = undefined;
  }

  /** Revokes the lease, if it may exist. Waits only briefly for the cluster. */
  withdraw(done: () => void): void {
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease === undefined) return done();
    this.#keeper.forget(lease.id);
    this.#revoker.discard(lease, done);
  }
}
