/**
 * Revokes leases, and keeps trying in the background so that no abandoned claim blocks a lock longer than it must.
 *
 * State: the revocations in progress. Invariant: each ends by success, a permanent error, its own deadline or `close`.
 */
import type { GroupId, LeaseId } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { revokeLease } from './lease-protocol.ts';
import type { Requests } from './requests.ts';
import type { Callback, Steps, Stop } from './steps.ts';

const RETRY_PAUSE_MS = 100;
/** How long a caller that has no use for the result waits for it: enough for a healthy cluster. */
const DISCARD_WAIT_MS = 250;

export interface Revocable {
  readonly id: LeaseId;
  /** Retries end after this time, when the lease has expired anyway. */
  readonly ttlMs: number;
  /** The groups, besides the home, that are known to have a part. */
  readonly groups: Set<GroupId>;
}

export class Revoker {
  readonly #requests: Requests;
  readonly #running = new Set<{ stop?: Stop }>();
  readonly #onIdle: (() => void)[] = [];

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** `done` learns whether the lease existed, or why the first attempt failed. */
  revoke(lease: Revocable, timeoutMs: number, done: Callback<boolean>): void {
    const giveUpMs = this.#requests.nowMs() + lease.ttlMs;
    this.#run(revokeLease(this.#requests, lease.id, lease.groups), timeoutMs, (outcome) => {
      const leftMs = giveUpMs - this.#requests.nowMs();
      if (outcome instanceof KvorumError && outcome.retryable) this.#run(this.#retry(lease), leftMs, () => undefined);
      done(outcome);
    });
  }

  /** Revokes in the background. Calls `done` when the first attempt has ended, or after a brief wait. */
  discard(lease: Revocable, done?: () => void): void {
    if (done === undefined) return this.revoke(lease, lease.ttlMs, () => undefined);
    const finish = once(done);
    const cancelTimer = this.#requests.clock.setTimer(DISCARD_WAIT_MS, finish);
    this.revoke(lease, lease.ttlMs, () => {
      cancelTimer();
      finish();
    });
  }

  /** Calls `done` once no revocation is in progress. After `waitMs` the remaining ones fail with `reason`. */
  close(waitMs: number, reason: KvorumError, done: () => void): void {
    if (this.#running.size === 0) return done();
    const cancelTimer = this.#requests.clock.setTimer(waitMs, () => {
      for (const { stop } of this.#running) stop?.(reason);
    });
    this.#onIdle.push(() => {
      cancelTimer();
      done();
    });
  }

  *#retry({ id, groups }: Revocable): Steps<void> {
    for (;;) {
      yield* this.#requests.pause(RETRY_PAUSE_MS);
      try {
        yield* revokeLease(this.#requests, id, groups);
        return;
      } catch (error) {
        if (!(error instanceof KvorumError && error.retryable)) throw error;
      }
    }
  }

  #run<Result>(steps: Steps<Result>, timeoutMs: number, done: Callback<Result>): void {
    const running: { stop?: Stop } = {};
    this.#running.add(running);
    running.stop = this.#requests.run(steps, timeoutMs, (outcome) => {
      done(outcome);
      this.#running.delete(running);
      if (this.#running.size === 0) for (const onIdle of this.#onIdle.splice(0)) onIdle();
    });
  }
}

function once(callback: () => void): () => void {
  let isCalled = false;
  return () => {
    if (isCalled) return;
    isCalled = true;
    callback();
  };
}
