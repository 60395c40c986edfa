/**
 * The pause in which the leaders on this node propose nothing. Overlapping barriers share it.
 *
 * A barrier takes a commit and a round trip. The pause times out after a multiple of the round trip, or of the last pause if that
 * was longer. So a failed coordinator holds up writers briefly on a fast network, and a retry succeeds where commits are slow.
 *
 * Invariants: a pause ends after `snapshotPauseMsMax` at the latest, whatever becomes of the coordinators; the next one begins only after a rest.
 */
import type { CancelTimer, Histogram } from '@kvorum/common';
import { mark } from '../marks.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import type { SnapshotHost } from './snapshot-host.ts';
import { REST_FACTOR } from './snapshot-host.ts';

/** Even the shortest pause is followed by a turn in which the waiting writes are proposed. */
const REST_MS_MIN = 1;
const TIMEOUT_FACTOR = 4;

type Host = Pick<SnapshotHost, 'clock' | 'settings' | 'roundTripMs'>;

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

  constructor(host: Host, duration: Histogram, onTimeout: () => void) {
    this.#host = host;
    this.#duration = duration;
    this.#onTimeout = onTimeout;
  }

  /** Begins a pause, or joins the present one. Returns false during a rest. */
  enter(pin: number, replicas: readonly GroupReplica[]): boolean {
    if (this.#isResting) return false;
    const { clock } = this.#host;
    if (this.#pins.size === 0) {
      this.#startMs = clock.monotonicMs();
      this.#cancelTimer = clock.setTimer(this.#timeoutMs, () => {
        mark('pause-timed-out');
        this.#end();
        this.#onTimeout();
      });
    }
    this.#pins.add(pin);
    for (const replica of replicas) {
      this.#replicas.add(replica);
      replica.pauseProposals(true);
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

  get #timeoutMs(): number {
    const { snapshotPauseMsMin, snapshotPauseMsMax } = this.#host.settings.timings;
    const expectedMs = Math.max(this.#host.roundTripMs(), this.#lastPauseMs);
    return Math.min(Math.max(snapshotPauseMsMin, Math.ceil(TIMEOUT_FACTOR * expectedMs)), snapshotPauseMsMax);
  }

  #end(): void {
    const { clock, settings } = this.#host;
    this.stop();
    for (const replica of this.#replicas) replica.pauseProposals(false);
    this.#replicas.clear();
    const pauseMs = clock.monotonicMs() - this.#startMs;
    this.#lastPauseMs = pauseMs;
    this.#duration.observe(pauseMs / 1000);
    this.#isResting = true;
    const restMs = REST_FACTOR * Math.min(pauseMs, settings.timings.snapshotPauseMsMax);
    this.#cancelTimer = clock.setTimer(Math.max(REST_MS_MIN, Math.floor(restMs)), () => (this.#isResting = false));
  }
}
