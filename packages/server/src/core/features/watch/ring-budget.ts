/**
 * Keeps the change rings of a node within the limits for each group and for all of them.
 *
 * State: the size of each ring when it was last charged. Invariant: the node's limit is taken from the largest rings,
 * so a busy group never evicts the short history of a quiet one.
 */
import type { Gauge, Limits } from '@kvorum/common';
import { GroupLimits } from '../../support/group-limits.ts';
import type { ChangeRing } from './change-ring.ts';

/** Trimming to this share of the node's limit makes the pass over all rings rare. */
const LOW_WATER_SHARE = 7 / 8;
const EVENTS_SHARE = 7 / 8;

export class RingBudget {
  readonly #limits: Limits;
  readonly #groupLimits: GroupLimits;
  readonly #gauge: Gauge;
  readonly #charged = new Map<ChangeRing, number>();
  #bytes = 0;

  constructor(limits: Limits, partitions: () => number, gauge: Gauge) {
    this.#limits = limits;
    this.#groupLimits = new GroupLimits(limits, { partitions });
    this.#gauge = gauge;
  }

  /** To be called after the ring has changed. The ring may use `share` of the limit for a group. */
  charge(ring: ChangeRing, share = 1): void {
    const { watchHistoryBytesPerNodeMax } = this.#limits;
    this.#trim(ring, share * this.#groupLimits.ringBytesMax);
    if (this.#bytes > watchHistoryBytesPerNodeMax) this.#share(watchHistoryBytesPerNodeMax * LOW_WATER_SHARE);
    this.#gauge.set(this.#bytes);
  }

  forget(ring: ChangeRing): void {
    this.#bytes -= this.#charged.get(ring) ?? 0;
    this.#charged.delete(ring);
    this.#gauge.set(this.#bytes);
  }

  /**
   * Divides the budget among the rings. Max-min fairness: what a small ring leaves of its share goes to the larger
   * ones. A ring with prepared events goes first.
   */
  #share(bytes: number): void {
    const rankOf = (ring: ChangeRing): number => (ring.hasPreparedEvents ? -1 : ring.bytes);
    const rings = [...this.#charged.keys()].sort((a, b) => rankOf(a) - rankOf(b));
    let left = bytes;
    for (const [place, ring] of rings.entries()) {
      this.#trim(ring, left * Math.max(ring.hasPreparedEvents ? EVENTS_SHARE : 0, 1 / (rings.length - place)));
      left -= ring.bytes;
    }
  }

  #trim(ring: ChangeRing, bytesMax: number): void {
    ring.trim(bytesMax);
    this.#bytes += ring.bytes - (this.#charged.get(ring) ?? 0);
    this.#charged.set(ring, ring.bytes);
  }
}
