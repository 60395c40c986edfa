/**
 * Revokes leases, and keeps trying in the background so that no abandoned claim blocks a lock longer than it must.
 *
 * State: the revocations in progress. Invariant: each ends by success, a permanent error or `close`. The TTL is no
 * reason to stop trying, because an outage does not count against a lease.
 */
import type { GroupId, LeaseId, Version } from '@kvorum/common';
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import type { KeptLease } from './kept-lease.ts';
import type { Revocation } from './lease-protocol.ts';
import { revokeLease } from './lease-protocol.ts';
import type { Requests } from '../procedures/requests.ts';
import type { RetryPolicy } from '../steps/retry.ts';
import { retry } from '../steps/retry.ts';
import type { Callback, Steps, Stop } from '../steps/steps.ts';
import { waiting } from '../steps/steps.ts';
import { withOutcome } from '../steps/errors.ts';

/** The pauses stay short, because others may be waiting for the lock. */
const OUTAGES = { pauseMsMin: 125, pauseMsMax: 330, mayRetry: ({ retryable }) => retryable } satisfies RetryPolicy;
/**
 * A refused token may be accepted again, for instance once a node's token table is fresh after an outage. A revoked one
 * never is.
 */
const DENIALS = {
  pauseMsMin: 125,
  pauseMsMax: 2000,
  mayRetry: ({ code }) => code === 'unauthenticated',
} satisfies RetryPolicy;
/** The most revocations that are retried. It bounds the client's memory during an outage. */
const RETRIED_MAX = 500_000;
/** How long a caller that has no use for the result waits for it: enough for a healthy cluster. */
const DISCARD_WAIT_MS = 250;

export interface Revocable {
  readonly id: LeaseId;
  readonly claim?: KeptLease['claim'];
  /** The groups, besides the home, that are known to have a sublease. */
  readonly groups: Set<GroupId>;
}

export class Revoker {
  readonly #requests: Requests;
  readonly #running = new Set<{ stop?: Stop }>();
  readonly #retried = new Map<LeaseId, Revocable>();
  readonly #releasing = new Set<string>();
  readonly #onIdle: (() => void)[] = [];

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** `done` learns whether the lease existed, or why the first attempt failed. */
  revoke(lease: Revocable, timeoutMs: number, done: Callback<boolean>): void {
    this.#run(this.#noting(lease, revokeLease(this.#requests, lease.id, lease.groups)), timeoutMs, (outcome) => {
      const isUndecided = outcome instanceof KvorumError && (OUTAGES.mayRetry(outcome) || DENIALS.mayRetry(outcome));
      if (!isUndecided) return done(outcome instanceof KvorumError ? outcome : outcome.existed);
      this.#persist(lease, () => undefined);
      done(withOutcome(outcome, 'unknown'));
    });
  }

  /** Revokes in the background. Calls `done` when the revocation is decided, or after a brief wait. */
  discard(lease: Revocable, done?: () => void): void {
    if (done === undefined) return this.#persist(lease, () => undefined);
    const wait = waiting<void>((finish, waitMs) => {
      this.#persist(lease, finish);
      return [this.#requests.clock.setTimer(waitMs, finish)];
    });
    wait(DISCARD_WAIT_MS, () => done());
  }

  /** True while the release of the lock's claim with this token is undecided. */
  isReleasing(name: Uint8Array, token: Version): boolean {
    return this.#releasing.has(claimKey(name, token));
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

  /** Calls `done` at once if the lease is being retried already, or too many are. */
  #persist(lease: Revocable, done: () => void): void {
    const known = this.#retried.get(lease.id);
    for (const group of lease.groups) known?.groups.add(group);
    if (known !== undefined || this.#retried.size >= RETRIED_MAX) return done();
    this.#retried.set(lease.id, lease);
    this.#run(this.#noting(lease, this.#retry(lease)), Infinity, () => {
      this.#retried.delete(lease.id);
      done();
    });
  }

  #retry({ id, groups }: Revocable): Steps<Revocation> {
    const requests = this.#requests;
    return retry(requests, DENIALS, () => retry(requests, OUTAGES, () => revokeLease(requests, id, groups)));
  }

  /** Makes `isReleasing` true while the steps run. */
  *#noting<Result>({ claim }: Revocable, steps: Steps<Result>): Steps<Result> {
    if (claim === undefined) return yield* steps;
    const key = claimKey(claim.name, claim.token);
    this.#releasing.add(key);
    try {
      return yield* steps;
    } finally {
      this.#releasing.delete(key);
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

function claimKey(name: Uint8Array, token: Version): string {
  return `${token} ${bytesToMapKey(name)}`;
}
