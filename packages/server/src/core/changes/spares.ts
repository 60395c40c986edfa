/**
 * The spares and the running removed nodes that a member has heard of, directly or through another member.
 *
 * State: each spare with the time of its last join request. Invariants: a spare counts only while it keeps checking in; there is at most
 * one per address, and at most `NODES_MAX` in all.
 */
import type { Clock, Layout, Timings } from '@kvorum/common';
import { formatAddress, NODES_MAX } from '@kvorum/common';
import type { Spare } from './roster.ts';
import { isRetired } from './roster.ts';

export class Spares {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #silenceMsMax: number;
  /** By address. */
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
    if (this.#heard.size === NODES_MAX && !this.#heard.has(address)) return;
    this.#heard.set(address, { spare: heard, atMs: this.#clock.monotonicMs() });
  }

  waiting(layout: Layout): Spare[] {
    return this.#outside(layout).filter(({ instance }) => !isRetired(layout, instance));
  }

  /** The removed nodes that still run and are no spares. */
  retired(layout: Layout): Spare[] {
    return this.#outside(layout).filter(({ instance }) => isRetired(layout, instance));
  }

  /** Forgets the nodes that have fallen silent or have become members, and returns the others. */
  #outside(layout: Layout): Spare[] {
    for (const [key, { spare, atMs }] of this.#heard) {
      const isSilent = this.#clock.monotonicMs() - atMs > this.#silenceMsMax;
      if (isSilent || layout.nodes.some(({ instance }) => instance === spare.instance)) this.#heard.delete(key);
    }
    return Array.from(this.#heard.values(), ({ spare }) => spare);
  }
}
