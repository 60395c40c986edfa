/**
 * Random schedules, as for Sequence Paxos: loss, repetition, reordering, crashes with unwritten loss, partial
 * partitions, compaction, snapshots, duelling candidates.
 */
import { describe, expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { runSchedule, runStallingSchedule } from './raft-schedule.ts';

const batches = [
  { ids: [7, 2, 40], schedules: runsOf(150), steps: 400 },
  { ids: [3, 9, 1, 12, 5], schedules: runsOf(80), steps: 600 },
  { ids: [4, 8], schedules: runsOf(30), steps: 250 },
  { ids: [6], schedules: runsOf(10), steps: 120 },
];

/** What a run of this size must have had, or it proves nothing about it. */
const rare = [
  'unmatched',
  'outdated',
  'offer-snapshot',
  'snapshot-needed after offer-snapshot',
  'leader-checked',
  'commit',
];

describe('random schedules of Raft keep all invariants and recover', () => {
  const counts = new Map<string, number>();

  it.each(batches)('$schedules schedules of $ids', ({ ids, schedules, steps }) => {
    for (let seed = 1; seed <= schedules; seed += 1) {
      const cluster = runSchedule(ids, seed, steps);
      for (const [what, count] of cluster.counts) counts.set(what, (counts.get(what) ?? 0) + count);
      counts.set('acknowledged', (counts.get('acknowledged') ?? 0) + cluster.acknowledged);
      counts.set('reads', (counts.get('reads') ?? 0) + cluster.readsServed);
    }
  });

  it('when stalled leaders transfer leadership', () => {
    let asked = 0;
    for (let seed = 1; seed <= 40; seed += 1) {
      asked += runStallingSchedule([7, 2, 40], seed, 400).counts.get('timeout-now') ?? 0;
    }
    expect(asked).toBeGreaterThan(5);
  });

  it('reached the rare branches', () => {
    for (const what of rare) expect(counts.get(what) ?? 0, what).toBeGreaterThan(runsOf(20));
    expect(counts.get('acknowledged')).toBeGreaterThan(runsOf(800));
    expect(counts.get('reads')).toBeGreaterThan(runsOf(200));
    expect(counts.get('sent to itself')).toBeUndefined();
  });
});
