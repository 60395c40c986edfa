/**
 * Measures for how long this node has seen no progress of a change, so that a single status request can tell a stalled
 * change from a slow one. Progress is a new layout, a part of a snapshot that this node receives, a part of its
 * shadows, or a partition that it starts to lead after a split.
 */
import type { Clock } from '@kvorum/common';
import { hasCommittedSplit } from '../../layout/split.ts';
import type { Member } from '../membership/member.ts';
import { splitReportOf } from './split-reports.ts';

interface Progress {
  readonly epoch: number;
  readonly copiedBytes: number;
  readonly ledPartitions: number;
  readonly atMs: number;
}

export class IdleChange {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Undefined while no change is in progress. */
  #latest: Progress | undefined;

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

  onHeartbeatRound(member: Member): void {
    const { epoch, goal, groups } = member.layout;
    if (goal === undefined && groups.every(({ move }) => move === undefined)) {
      this.#latest = undefined;
      return;
    }
    const shadowBytes = goal?.partitions === undefined ? 0 : (member.shadows.report?.copiedBytes ?? 0);
    const copiedBytes = groups.reduce((sum, { id }) => sum + (member.copiedBytesOf(id) ?? 0), shadowBytes);
    const ledPartitions = hasCommittedSplit(member.layout) ? splitReportOf(member).led.length : 0;
    const latest = this.#latest;
    if (latest?.epoch !== epoch || latest.copiedBytes !== copiedBytes || latest.ledPartitions < ledPartitions)
      this.#latest = { epoch, copiedBytes, ledPartitions, atMs: this.#clock.monotonicMs() };
  }
}
