import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { Work } from '../../../src/core/scheduling/job.ts';
import { abandon, Job, sleep, waitFor, waitForAll } from '../../../src/core/scheduling/job.ts';

/** A job that notes when its work has passed, when it has cleaned up, and when its owner is told of the end. */
function started(work: (job: () => Job) => Work) {
  const clock = new ManualClock();
  const events: string[] = [];
  const owner = { isWanted: true };
  const job: Job = new Job(clock, {
    *run() {
      try {
        yield* sleep(10);
        yield* work(() => job);
        events.push('passed');
      } finally {
        events.push('cleaned');
      }
    },
    mayGoOn: () => owner.isWanted,
    onEnd: () => events.push('ended'),
  });
  job.start();
  return { clock, events, job, owner };
}

it('has one run at a time, and can run again', () => {
  const { clock, events, job } = started(() => sleep(5));
  job.start();
  clock.advance(100);
  expect([events, job.isRunning]).toEqual([['passed', 'cleaned', 'ended'], false]);
  job.start();
  expect(job.isRunning).toBe(true);
});

it('is woken only from a sleep, whose timer then ends no later wait', () => {
  let resume = (): void => undefined;
  const { clock, events, job } = started(() => waitFor((done) => (resume = done)));
  job.wake();
  job.wake();
  clock.advance(100);
  expect(events).toEqual([]);
  resume();
  expect(events).toEqual(['passed', 'cleaned', 'ended']);
});

it('cleans up after a run that is abandoned, or no longer wanted', () => {
  const [abandoned, unwanted] = [started(abandon), started(() => sleep(0))];
  unwanted.owner.isWanted = false;
  for (const { clock, events } of [abandoned, unwanted]) {
    clock.advance(100);
    expect(events).toEqual(['cleaned', 'ended']);
  }
});

it('ignores a late callback and a start once it is stopped', () => {
  let resume = (): void => undefined;
  const { clock, events, job } = started(() => waitFor((done) => (resume = done)));
  clock.advance(10);
  job.stop();
  resume();
  job.start();
  expect([events, job.isRunning]).toEqual([['cleaned'], false]);
});

it('begins no further wait after its own code has stopped it', () => {
  const { clock, events } = started(function* (job) {
    job().stop();
    yield* waitFor(() => events.push('began'));
  });
  clock.advance(10);
  expect(events).toEqual(['cleaned']);
});

it('returns the results of concurrent waits in the order of their items', () => {
  const answers: (() => void)[] = [];
  const results: number[][] = [];
  const { clock } = started(function* () {
    for (const items of [[], [1, 2]])
      results.push(yield* waitForAll<number, number>(items, (item, done) => answers.unshift(() => done(10 * item))));
  });
  clock.advance(10);
  for (const answer of answers) answer();
  expect(results).toEqual([[], [10, 20]]);
});
