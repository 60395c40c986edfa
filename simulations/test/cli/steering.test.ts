/** The coverage-guided search. */
import { describe, expect, it } from 'vitest';
import { formatBranches, parseBranches } from '../../src/cli/branches.ts';
import { Reach } from '../../src/cli/reach.ts';
import { Steering } from '../../src/cli/steering.ts';
import type { Task } from '../../src/cli/task.ts';
import { outcomeOf } from './outcomes.ts';

const batches = [{ scenario: 'chaos-3', firstSeed: 1, seeds: 200, options: { seconds: 60 } }];

/**
 * Steers made-up runs in which only one seed reaches a rare item, and only if its run does not branch before that time.
 */
function steered(): { readonly tasks: Task[]; readonly rare: number } {
  const steering = new Steering(batches);
  const tasks: Task[] = [];
  let rare = 0;
  for (const task of steering.tasks(0)) {
    tasks.push(task);
    const { seed, branches = [] } = task.options;
    if (rare === 0 && seed > 7) rare = seed;
    const reachesIt = seed === rare && branches.every(({ atMs }) => atMs > 30_000);
    steering.learn(task, outcomeOf({ reached: { common: 100, ...(reachesIt ? { 'mark log-cut': 30_000 } : {}) } }));
  }
  return { tasks, rare };
}

describe('steering', () => {
  it('produces the planned number of runs, some of them from fresh seeds', () => {
    const { tasks } = steered();
    expect(tasks).toHaveLength(200);
    expect(tasks.every(({ reached }) => reached)).toBe(true);
    const fresh = tasks.filter(({ options }) => options.branches === undefined);
    expect(fresh.length).toBeGreaterThan(30);
    expect(new Set(fresh.map(({ options }) => options.seed)).size).toBe(fresh.length);
  });

  it('branches mostly from the run that hit a rare mark, near the time of the hit', () => {
    const { tasks, rare } = steered();
    const branched = tasks.slice(100).filter(({ options }) => options.branches !== undefined);
    const near = branched.filter(({ options }) => options.seed === rare);
    expect(near.length).toBeGreaterThan(branched.length * 0.6);
    for (const { options } of near) {
      const last = options.branches?.at(-1);
      if ((last?.atMs ?? 0) > 1000) expect(Math.abs((last?.atMs ?? 0) - 30_000)).toBeLessThanOrEqual(1000);
    }
  });

  it('is deterministic', () => {
    expect(steered()).toEqual(steered());
  });

  it('keeps branches in the order of time', () => {
    for (const { options } of steered().tasks) {
      const times = (options.branches ?? []).map(({ atMs }) => atMs);
      expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
    }
  });
});

describe('branches as flags', () => {
  it('round-trip through formatting and parsing', () => {
    const branches = [
      { atMs: 31_250, seed: 77, part: 'timing' },
      { atMs: 40_000, seed: 4_294_967_295, part: 'all' },
    ] as const;
    expect(formatBranches(branches)).toBe('31250:77:timing,40000:4294967295:all');
    expect(parseBranches(formatBranches(branches))).toEqual(branches);
  });

  it.each(['', '1:2', '1:2:what', '1:4294967296:all', '-1:2:all', '1:2:all,', '1.5:2:all'])(
    'are refused for "%s"',
    (text) => {
      expect(parseBranches(text)).toBeUndefined();
    },
  );
});

it('the coverage summary lists rare states with the number of runs that reached them', () => {
  const reach = new Reach();
  const rare = { 'mark log-cut': 9, 'follows, open log: accept of another': 9 };
  for (let run = 0; run < 100; run += 1) {
    reach.add(outcomeOf({ reached: { common: 1, ...(run === 50 ? rare : {}) } }));
  }
  expect(reach.text()).toEqual([
    '',
    'coverage: 1 coverage mark hit, 2 combinations of replica state and received message',
    'reached by fewer than 2 % of the runs:',
    '  coverage mark log-cut                                                  1 run',
    '  follower with uncommitted entries receives "accept" from another node  1 run',
  ]);
});
