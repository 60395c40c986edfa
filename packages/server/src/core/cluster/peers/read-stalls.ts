/**
 * Remembers that a read of the state has stalled, until the disk proves that it reads fast again. A stalled read costs
 * a node its leaderships, and with them most of its reads, so the absence of further stalls proves nothing.
 *
 * After a stall, the node makes one _probe_ per second: a read that no cache serves. The reads count as slow until
 * `FAST_PROBES` probes in a row have taken at most `FAST_MS`.
 *
 * State: the duration of the last slow read, and the fast probes since. Invariants: at most one probe is in flight; a
 * node without a stall makes none.
 */
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';

const FAST_MS = 100;
const FAST_PROBES = 3;

export class ReadStalls {
  readonly #storage: Pick<AppliedStateStorage, 'probeDisk'>;
  #slowReadMs: number | undefined;
  #fastProbes = 0;
  #isProbing = false;

  constructor(storage: Pick<AppliedStateStorage, 'probeDisk'>) {
    this.#storage = storage;
  }

  /** How long the last slow read took; undefined while the reads are not slow. */
  get slowReadMs(): number | undefined {
    return this.#slowReadMs;
  }

  onSlowRead(durationMs: number): void {
    this.#slowReadMs = Math.round(durationMs);
    this.#fastProbes = 0;
  }

  onSecond(): void {
    if (this.#fastProbes >= FAST_PROBES) this.#slowReadMs = undefined;
    if (this.#slowReadMs === undefined || this.#isProbing) return;
    this.#isProbing = true;
    this.#storage.probeDisk?.((durationMs) => {
      this.#isProbing = false;
      if (durationMs > FAST_MS) this.onSlowRead(durationMs);
      else this.#fastProbes += 1;
    });
  }
}
