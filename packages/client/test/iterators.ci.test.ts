/** What all iterators of a client have in common: they share the event loop, and keep the process alive. */
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { until } from '@kvorum/test-support/until';
import { SystemClock } from '../src/adapters/system-clock.ts';
import { encodeBlock, readBlocks } from '../src/backup/backup-file.ts';
import { EventStream } from '../src/calls/connections/event-stream.ts';
import { collect, sharedCluster } from './shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const COUNT = 60;
const times = <T>(make: (place: number) => T): T[] => Array.from({ length: COUNT }, (_, at) => make(at));
const jobs = client.bucket<number>('jobs');
await Promise.all(times((at) => jobs.put(`{a}${at}`, at)));

/** Work that blocks the event loop for a millisecond at a time. */
class Work {
  done = 0;
  /** The most steps that ran without a turn of the event loop between them. */
  longestRun = 0;
  #run = 0;

  readonly step = (): void => {
    if (this.#run === 0) void nextTurn().then(() => (this.#run = 0));
    this.#run += 1;
    this.done += 1;
    this.longestRun = Math.max(this.longestRun, this.#run);
    for (const endMs = performance.now() + 1; performance.now() < endMs;);
  };

  async consume(items: AsyncIterable<unknown>, count: number): Promise<void> {
    let left = count;
    for await (const item of items) {
      void item;
      this.step();
      if ((left -= 1) === 0) return;
    }
  }

  expectYielded(): void {
    expect(this.done).toBe(COUNT);
    expect(this.longestRun).toBeLessThan(COUNT / 2);
  }
}

describe('the client yields to the event loop', () => {
  it.each<[string, () => AsyncIterable<unknown>]>([
    ['a watch', () => client.watch({ prefix: 'jobs/', start: 'state' })],
    ['a scan', () => client.scan({ prefix: 'jobs/' })],
    ['keys', () => client.keys({ prefix: 'jobs/' })],
    ["a bucket's watch", () => jobs.watch({ start: 'state' })],
    ["a bucket's scan", () => jobs.scan()],
    ['connection events', () => new EventStream<number>().subscribe(times((at) => at))],
  ])('in a loop over %s', async (_, open) => {
    const work = new Work();
    await work.consume(open(), COUNT);
    work.expectYielded();
  });

  it('when one change wakes many watches', async () => {
    const work = new Work();
    const watches = times(() => client.watch({ key: 'wake' }));
    await Promise.all(watches.map(({ ready }) => ready));
    const loops = watches.map((watch, at) => work.consume(at % 2 === 0 ? watch : watch.batches(), 1));
    await Promise.all([...loops, client.put('wake', '1')]);
    work.expectYielded();
  });

  it('when many observers learn of a leader', async () => {
    const work = new Work();
    await Promise.all(times(() => work.consume(client.election('vacant').observe(), 1)));
    work.expectYielded();
  });

  it.each(['client', 'bucket'])('while the mirror of a %s reports a large transaction', async (name) => {
    const work = new Work();
    await using mirror = await (name === 'client' ? client.mirror(`${name}/`) : client.bucket(name).mirror());
    const sizes = new Set<number>();
    mirror.onChange(() => {
      sizes.add(mirror.size);
      work.step();
    });
    await times((at) => `${name}/{t}${at}`)
      .reduce((atomic, key) => atomic.put(key, '1'), client.atomic())
      .commit();
    await until(() => work.done === COUNT);
    work.expectYielded();
    expect([...sizes]).toEqual([COUNT]);
  });

  it('in a loop over the blocks of a backup in memory', async () => {
    const work = new Work();
    const bytes = Buffer.concat(times((group) => encodeBlock({ type: 'group', group })));
    await work.consume(readBlocks(Readable.from([bytes])), COUNT);
    work.expectYielded();
  });

  it('and fake timers do not stop a loop that yields', async () => {
    const work = new Work();
    vi.useFakeTimers({ toFake: ['setTimeout', 'setImmediate', 'setInterval', 'Date', 'queueMicrotask'] });
    onTestFinished(() => void vi.useRealTimers());
    await work.consume(client.watch({ prefix: 'jobs/', start: 'state' }), COUNT);
    expect(work.done).toBe(COUNT);
  });
});

it('a status iterator holds a timer until it is left or its client is closed', async () => {
  const other = await cluster.connect();
  const cancels = [vi.fn(), vi.fn()];
  const setTimer = vi.spyOn(SystemClock.prototype, 'setTimer');
  for (const cancel of cancels) setTimer.mockReturnValueOnce(cancel);
  const [left, open] = [other.status(), other.status()];
  setTimer.mockRestore();
  await left.return?.();
  expect(cancels.map(({ mock }) => mock.calls.length)).toEqual([1, 0]);
  await Promise.all([collect(open), other.close()]);
  expect(cancels.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});
