/**
 * Measures for how long this node has seen no progress of a change, so that a single status request can tell a stalled
 * change from a slow one. Progress is a new layout, a part of a snapshot that this node receives, or a part
 * of its shadows.
 */
import type { Clock } from '@kvorum/common';
import type { Member } from '../membership/member.ts';

export class IdleChange {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Undefined while no change is in progress. */
  #latest: { readonly epoch: number; readonly copiedBytes: number; readonly atMs: number } | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Returns the time without progress. `epoch` is that of the current layout, which may have arrived since the last
   * heartbeat round.
   */
  stalledForMs(epoch: number): number | undefined {
    const latest = this.#latest;
    if (latest === undefined) return undefined;
    return latest.epoch === epoch ? Math.round(this.#clock.monotonicMs() - latest.atMs) : 0;
  }

  onHeartbeatRound(member: Pick<Member, 'layout' | 'copiedBytesOf' | 'shadows'>): void {
    const { epoch, goal, groups } = member.layout;
    if (goal === undefined && groups.every(({ move }) => move === undefined)) {
      this.#latest = undefined;
      return;
    }
    const shadowBytes = goal?.partitions === undefined ? 0 : (member.shadows.report?.copiedBytes ?? 0);
    const copiedBytes = groups.reduce((sum, { id }) => sum + (member.copiedBytesOf(id) ?? 0), shadowBytes);
    if (this.#latest?.epoch !== epoch || this.#latest.copiedBytes !== copiedBytes)
      this.#latest = { epoch, copiedBytes, atMs: this.#clock.monotonicMs() };
  }
}
