/**
 * The spares and the running removed nodes that a member has heard of, directly or through another member.
 *
 * State: each spare with the time of its last join request. Invariants: a spare counts only while it keeps checking in;
 * there is at most one per address, and at most `NODES_MAX` in all.
 */
import type { Clock, Layout, Timings } from '@kvorum/common';
import { formatAddress, NODES_MAX } from '@kvorum/common';
import type { Spare } from '../../layout/roster.ts';
import { isMember, isRetired } from '../../layout/roster.ts';

/** A spare that asks one unresponsive member after another may stay silent for this many times as long as usual. */
const MEMORY_FACTOR = 20;

export class Spares {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #silenceMsMax: number;
  /** The spares, keyed by address. */
  readonly #heard = new Map<string, { readonly spare: Spare; readonly atMs: number }>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, { spareCheckInMs, checkInAnswerMsMax }: Timings) {
    this.#clock = clock;
    // A spare asks the members in turn, so allow for one that does not answer, and a margin.
    this.#silenceMsMax = spareCheckInMs + 1.75 * checkInAnswerMsMax;
  }

  note(heard: Spare): void {
    const address = formatAddress(heard.address);
    for (const [key, { spare }] of this.#heard) {
      if (spare.instance === heard.instance && key !== address) this.#heard.delete(key);
    }
    const atMs = this.#clock.monotonicMs();
    if (this.#heard.size === NODES_MAX && !this.#heard.has(address)) {
      const silent = [...this.#heard].find(([, each]) => atMs - each.atMs > this.#silenceMsMax);
      if (silent === undefined) return;
      this.#heard.delete(silent[0]);
    }
    this.#heard.set(address, { spare: heard, atMs });
  }

  waiting(layout: Layout): Spare[] {
    return this.#outside(layout).filter(({ instance }) => !isRetired(layout, instance));
  }

  /** The waiting spares, including those that have recently gone silent. The caller must check that they still run. */
  candidates(layout: Layout): Spare[] {
    return this.#outside(layout, Infinity).filter(({ instance }) => !isRetired(layout, instance));
  }

  /** The removed nodes that still run and are not spares. */
  retired(layout: Layout): Spare[] {
    return this.#outside(layout).filter(({ instance }) => isRetired(layout, instance));
  }

  /**
   * Forgets the nodes that have long been silent or have become members, and returns those heard of within
   * `silenceMsMax`.
   */
  #outside(layout: Layout, silenceMsMax = this.#silenceMsMax): Spare[] {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, { spare, atMs }] of this.#heard) {
      const isGone = nowMs - atMs > MEMORY_FACTOR * this.#silenceMsMax;
      if (isGone || isMember(layout, spare)) this.#heard.delete(key);
    }
    return [...this.#heard.values()].filter(({ atMs }) => nowMs - atMs <= silenceMsMax).map(({ spare }) => spare);
  }
}
