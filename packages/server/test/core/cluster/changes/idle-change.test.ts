import { expect, it } from 'vitest';
import { IdleChange } from '../../../../src/core/cluster/changes/idle-change.ts';

it('counts each further partition that a node leads after a split as progress, but not a regained one', () => {
  let nowMs = 0;
  const idle = new IdleChange({ monotonicMs: () => nowMs });
  const groups = [0, 1, 2].map((id) => ({ id }));
  const layout = { epoch: 3, goal: { rebalance: true, partitions: 2 }, formerCounts: [1], groups };
  const idleMsWhileLeading = (led: number[]): number | undefined => {
    nowMs += 1000;
    const replicas = new Map(led.map((group) => [group, { serves: true, applied: { splits: 1 } }]));
    idle.onHeartbeatRound({ layout, replicas, shadows: {}, copiedBytesOf: () => undefined });
    return idle.stalledForMs(layout.epoch);
  };

  expect([[], [], [1], [], [1], [1, 2]].map(idleMsWhileLeading)).toEqual([0, 1000, 0, 1000, 2000, 0]);
});
