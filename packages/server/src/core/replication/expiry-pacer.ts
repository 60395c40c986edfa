/**
 * Decides how many tombstones the expiry and the revocations of a leader's next entry may cause while disk space is short. Every entry
 * removes what is due, so fewer ticks alone do not slow a mass expiry. The limit is in the entry, so applying never depends on local space.
 *
 * 1. One entry at a time gets the full limit, and only if it has a use for it. The others get 0.
 * 2. While the disks need a pause, one entry a second gets a small limit, so that a few keys and small leases still expire.
 *
 * State: the limit that the disk guard has set, and the last entry that got a limit above 0.
 */
import { FEW_TOMBSTONE_BYTES } from '../state/tombstone-limit.ts';

const TRICKLE_INTERVAL_MS = 1000;

export interface PacerHost {
  appliedIndex(): number;
  logLength(): number;
  needsPause(): boolean;
}

export class ExpiryPacer {
  readonly #host: PacerHost;
  /** The full limit. Undefined: entries carry none. 0: the disks need a pause. */
  bytesMax: number | undefined;
  #grantedIndex = -1;
  #grantedMs = -Infinity;

  constructor(host: PacerHost) {
    this.#host = host;
  }

  /** Whether an entry with the full limit is in the log and not applied yet. */
  get isInFlight(): boolean {
    return this.#host.appliedIndex() <= this.#grantedIndex && this.#grantedIndex < this.#host.logLength();
  }

  get isPaused(): boolean {
    return this.bytesMax === 0 || this.isInFlight || this.#host.needsPause();
  }

  /** The limit of the entry that is about to be appended. */
  take(hasUse: boolean, nowMs: number): number {
    if (!hasUse) return 0;
    const { isPaused } = this;
    if (isPaused && nowMs - this.#grantedMs < TRICKLE_INTERVAL_MS) return 0;
    this.#grantedMs = nowMs;
    if (isPaused) return FEW_TOMBSTONE_BYTES;
    this.#grantedIndex = this.#host.logLength();
    return Math.max(this.bytesMax ?? 0, 2 * FEW_TOMBSTONE_BYTES);
  }
}
