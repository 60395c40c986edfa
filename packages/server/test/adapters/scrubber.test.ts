/** The schedule and the pace of scrubs, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { MetricsRegistry } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { ScrubRecord } from '../../src/adapters/storage/scrub/scrub-file.ts';
import { Scrubber } from '../../src/adapters/storage/scrub/scrubber.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const STEP_MS = 10;

/** A pass reads one key in each step. */
function setUp(intervalMs: number, error?: Error, keys = 1) {
  const clock = new ManualClock();
  let record: ScrubRecord = { endedAtMs: clock.wallMs(), damage: [] };
  const read: number[] = [];
  async function* state(from?: Uint8Array) {
    if (error !== undefined) throw error;
    for (let key = from?.[0] ?? 0; key < keys; key += 1) {
      await new Promise<void>((done) => clock.setTimer(STEP_MS, done));
      read.push(key);
      yield { bytes: 100, next: key + 1 < keys ? Uint8Array.of(key + 1) : undefined };
    }
  }
  const start = () => {
    const save = async (saved: ScrubRecord) => void (record = saved);
    const scrubber = new Scrubber(
      { clock, metrics: new MetricsRegistry(), intervalMs, parts: { state }, save },
      record,
    );
    scrubber.start();
    return scrubber;
  };
  const advance = async (...durations: number[]) => {
    for (const ms of durations) {
      clock.advance(ms);
      await setImmediate();
    }
  };
  return { clock, start, advance, read, saved: () => record };
}

it('keeps its schedule over a restart, on one timer, and works a tenth of the time', async () => {
  const { clock, start, advance } = setUp(30 * DAY_MS);
  const first = start();
  await advance(30 * DAY_MS, STEP_MS, 9 * STEP_MS - 1);
  expect(first.status).toMatchObject({ passes: 0, pendingPasses: 1 });
  await advance(1);
  expect(first.status).toMatchObject({ passes: 1, readBytes: 100, cleanAtMs: clock.wallMs() });
  await advance(20 * DAY_MS);
  first.stop();
  const second = start();
  await advance(10 * DAY_MS - 1);
  expect([second.status.pendingPasses, clock.timers]).toEqual([0, 1]);
  await advance(1);
  expect(second.status.pendingPasses).toBe(1);
});

it('answers all requests that arrive during a pass with one further pass', async () => {
  const { clock, start, advance } = setUp(0);
  const scrubber = start();
  const answeredBy: number[] = [];
  const request = () => scrubber.request(() => answeredBy.push(scrubber.status.passes));
  request();
  await advance(0);
  request();
  request();
  await advance(STEP_MS, STEP_MS, 0, STEP_MS, STEP_MS);
  expect([answeredBy, clock.timers]).toEqual([[1, 2, 2], 0]);
});

it('keeps damage that another reader meets during a clean pass', async () => {
  const { start, advance } = setUp(DAY_MS);
  const scrubber = start();
  await advance(DAY_MS);
  scrubber.onDamage(new Error('table-1 is corrupt at offset 0'));
  await advance(STEP_MS, 9 * STEP_MS);
  expect(scrubber.status).toMatchObject({ passes: 1, cleanAtMs: undefined, damage: [{ part: 'state' }] });
});

it('counts a pass without file descriptors as neither clean nor damaged, and repeats it after an hour', async () => {
  const { start, advance } = setUp(DAY_MS, Object.assign(new Error('EMFILE'), { code: 'EMFILE', syscall: 'open' }));
  const scrubber = start();
  await advance(DAY_MS, HOUR_MS);
  expect(scrubber.status).toMatchObject({ passes: 2, failure: 'EMFILE', cleanAtMs: undefined, damage: [] });
});

it('finishes a pass although the node restarts after every step', async () => {
  const { start, advance, read, saved } = setUp(DAY_MS, undefined, 3);
  let scrubber = start();
  await advance(DAY_MS, STEP_MS);
  for (let restarts = 0; restarts < 2; restarts += 1) {
    scrubber.stop();
    scrubber = start();
    await advance(60_000, STEP_MS);
  }
  await advance(9 * STEP_MS);
  expect(read).toEqual([0, 1, 2]);
  expect(scrubber.status).toMatchObject({ passes: 1, readBytes: 300 });
  expect(saved().position).toBeUndefined();
});

it('saves its position every five seconds, and at a stop', async () => {
  const { start, advance, saved } = setUp(DAY_MS, undefined, 100);
  const scrubber = start();
  await advance(DAY_MS);
  for (let steps = 0; steps < 60; steps += 1) await advance(STEP_MS, 9 * STEP_MS);
  expect(saved().position?.bytes).toBe(5100);
  scrubber.stop();
  expect(saved().position?.bytes).toBe(6000);
});

it.each<[string, (scrubber: Scrubber) => void]>([
  ['a request', (scrubber) => scrubber.request()],
  ['damage', (scrubber) => scrubber.onDamage(new Error('table-1 is missing'))],
  ['a rebuild', (scrubber) => scrubber.onRebuilt()],
  ['a purge', (scrubber) => scrubber.forgetPosition()],
])('begins an interrupted pass anew after %s', async (_event, cause) => {
  const { start, advance, read } = setUp(DAY_MS, undefined, 3);
  const first = start();
  await advance(DAY_MS, STEP_MS);
  first.stop();
  cause(start());
  await advance(60_000, STEP_MS);
  expect(read).toEqual([0, 0]);
});
