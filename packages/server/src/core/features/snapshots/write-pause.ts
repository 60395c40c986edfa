/**
 * The pause in which the leaders on this node decide nothing. Overlapping barriers share it.
 *
 * A barrier takes a round trip. The pause times out after a multiple of that, or of the last pause if that was longer.
 * So a failed coordinator holds up writers briefly on a fast network, and a retry succeeds where nodes are busy.
 *
 * Invariants: whatever becomes of the coordinators, a pause ends after `pauseMsMax` at the latest, and before it makes
 * the renewal of a lease late; the next one begins only after a rest.
 */
import type { CancelTimer, Histogram } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { SnapshotHost } from './snapshot-host.ts';
import { pauseMsMax, REST_FACTOR } from './snapshot-host.ts';

/** Even the shortest pause is followed by a turn in which the waiting writes are proposed. */
const REST_MS_MIN = 1;
const TIMEOUT_FACTOR = 4;
/** The interval at which a pause looks for renewals that cannot wait. Most pauses are shorter. */
const RENEWAL_CHECK_MS = 25;
/** The heartbeat rounds for which leaders expect a pause. They outlast a slow sync, and the wait for a retry. */
const EXPECTED_ROUNDS = 50;

type Host = Pick<SnapshotHost, 'clock' | 'settings' | 'roundTripMs' | 'replicas'>;

export class WritePause {
  readonly #host: Host;
  readonly #duration: Histogram;
  readonly #onTimeout: () => void;
  readonly #pins = new Set<number>();
  readonly #replicas = new Set<GroupReplica>();
  #startMs = 0;
  #lastPauseMs = 0;
  #cancelTimer: CancelTimer | undefined;
  #isResting = false;
  #limitMs = 0;
  #expectedRoundsLeft = 0;
  #hasYieldedToLease = false;

  constructor(host: Host, duration: Histogram, onTimeout: () => void) {
    this.#host = host;
    this.#duration = duration;
    this.#onTimeout = onTimeout;
  }

  /** Whether the last pause was cut short by the renewal of a lease. */
  get hasYieldedToLease(): boolean {
    return this.#hasYieldedToLease;
  }

  /** Prepares the leaders for a pause. */
  expect(): void {
    this.#expectedRoundsLeft = EXPECTED_ROUNDS;
    for (const { decisions } of this.#host.replicas.values()) decisions.expectPause(true);
  }

  onHeartbeatRound(): void {
    if (this.#expectedRoundsLeft === 0) return;
    this.#expectedRoundsLeft -= 1;
    if (this.#expectedRoundsLeft > 0) return;
    for (const { decisions } of this.#host.replicas.values()) decisions.expectPause(false);
  }

  /** Begins a pause, or joins the present one. Returns false during a rest. */
  enter(pin: number, replicas: readonly GroupReplica[], isLong: boolean): boolean {
    // The announcement may have been lost, so this prepares for the retry.
    this.expect();
    if (this.#isResting) return false;
    const { clock } = this.#host;
    if (this.#pins.size === 0) {
      this.#startMs = clock.monotonicMs();
      this.#limitMs = pauseMsMax(this.#host, isLong);
      this.#hasYieldedToLease = false;
      this.#holdUntil(this.#startMs + this.#timeoutMs());
    }
    this.#pins.add(pin);
    for (const replica of replicas) {
      this.#replicas.add(replica);
      replica.decisions.pause(true);
    }
    return true;
  }

  leave(pin: number): void {
    if (this.#pins.delete(pin) && this.#pins.size === 0) this.#end();
  }

  /** Cancels the pause without resuming the replicas, which take no further step. */
  stop(): void {
    this.#cancelTimer?.();
    this.#pins.clear();
  }

  #timeoutMs(): number {
    const { snapshotPauseMsMin } = this.#host.settings.timings;
    const expectedMs = Math.max(this.#host.roundTripMs(), this.#lastPauseMs);
    return Math.min(Math.max(snapshotPauseMsMin, Math.ceil(TIMEOUT_FACTOR * expectedMs)), this.#limitMs);
  }

  #holdUntil(endMs: number): void {
    const { clock } = this.#host;
    this.#cancelTimer = clock.setTimer(Math.min(Math.ceil(endMs - clock.monotonicMs()), RENEWAL_CHECK_MS), () => {
      // The margin covers the time until the next check, and as much again for a late timer.
      this.#hasYieldedToLease = [...this.#replicas].some(({ decisions }) =>
        decisions.hasUrgentRenewal(2 * RENEWAL_CHECK_MS, this.#host.roundTripMs()),
      );
      if (!this.#hasYieldedToLease && clock.monotonicMs() < endMs) return this.#holdUntil(endMs);
      mark('pause-timed-out');
      this.#end();
      this.#onTimeout();
    });
  }

  #end(): void {
    const { clock } = this.#host;
    this.stop();
    for (const replica of this.#replicas) replica.decisions.pause(false);
    this.#replicas.clear();
    const pauseMs = clock.monotonicMs() - this.#startMs;
    this.#lastPauseMs = pauseMs;
    this.#duration.observe(pauseMs / 1000);
    this.#isResting = true;
    const restMs = REST_FACTOR * Math.min(pauseMs, this.#limitMs);
    this.#cancelTimer = clock.setTimer(Math.max(REST_MS_MIN, Math.floor(restMs)), () => (this.#isResting = false));
  }
}
