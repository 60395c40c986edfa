/** The queues of a gateway, over a model of optimistic commits in virtual time. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { KeyQueues } from '../src/execution/scheduling/key-queues.ts';

interface Job {
  keys: string[];
  bytes: number;
  done: () => void;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const elapse = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** An attempt takes `attemptMs`, and commits if none of its keys has changed meanwhile. */
function gatewayOn(versions: Map<string, number>, attemptMs: number) {
  const figures = { conflicts: 0, longestMs: 0, jobs: 0 };
  const queues = new KeyQueues<Job>(async (jobs, takeMore) => {
    const keys = jobs.flatMap((job) => job.keys);
    const read = () => keys.map((key) => versions.get(key)).join();
    for (let before = read(); ; before = read()) {
      await elapse(attemptMs);
      if (before === read()) break;
      figures.conflicts += 1;
      takeMore();
    }
    for (const key of keys) versions.set(key, (versions.get(key) ?? 0) + 1);
    for (const job of jobs) job.done();
  });
  const repeat = async (keys: string[], untilMs: number) => {
    while (performance.now() < untilMs) {
      const startMs = performance.now();
      await new Promise<void>((done) => queues.add({ keys, bytes: 1, done }));
      figures.longestMs = Math.max(figures.longestMs, performance.now() - startMs);
      figures.jobs += 1;
      await elapse(1);
    }
  };
  return { figures, repeat };
}

it('starves no job with many keys, and causes no conflict within a gateway', async () => {
  const { figures, repeat } = gatewayOn(new Map(), 5);
  const untilMs = performance.now() + 2000;
  const keys = ['a', 'b', 'c', 'd', 'e'];
  [...keys.map((key) => [key]), keys].forEach((each, index) => setTimeout(() => void repeat(each, untilMs), index));
  await vi.advanceTimersByTimeAsync(3000);
  expect(figures.conflicts).toBe(0);
  expect(figures.longestMs).toBeLessThan(50);
  expect(figures.jobs).toBeGreaterThan(500);
});

it('releases the keys of a batch that makes no progress', async () => {
  const run = vi.fn(() => new Promise<void>(() => undefined));
  const queues = new KeyQueues(run);
  for (const keys of [['a'], ['a', 'b'], ['b']]) queues.add({ keys, bytes: 1 });
  expect(run).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(1000);
  expect(run).toHaveBeenCalledTimes(2);
});

it('adds waiting jobs to a batch that retries, unless they would overtake another job', () => {
  const takers: (() => { keys: string[] }[])[] = [];
  const queues = new KeyQueues<{ keys: string[]; bytes: number }>((_, takeMore) => {
    takers.push(takeMore);
    return new Promise(() => undefined);
  });
  for (const keys of ['a', 'x', 'ab', 'a', 'ax', 'a']) queues.add({ keys: [...keys], bytes: 1 });
  expect(takers[0]?.().map(({ keys }) => keys.join(''))).toEqual(['ab', 'a']);
  expect([takers.length, queues.isTaken('b')]).toEqual([2, true]);
});

it('runs an urgent job before the waiting jobs, but after the running one', async () => {
  const batches: string[] = [];
  const queues = new KeyQueues(async (jobs) => void batches.push(jobs.map(({ name }) => name).join('')));
  for (const name of 'abUc') queues.add({ name, keys: ['k'], bytes: 1, isUrgent: name === 'U' });
  await vi.advanceTimersByTimeAsync(0);
  expect(batches).toEqual(['a', 'Ubc']);
});
