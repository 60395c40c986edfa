import { ManualClock } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { unlistedAccount } from '../src/access/clients.ts';
import { settingsWith } from '../src/index.ts';
import type { PooledBuffer, PoolPolicy } from '../src/transport/buffer-pool.ts';
import { BufferPool } from '../src/transport/buffer-pool.ts';

interface Reader extends PooledBuffer {
  readonly name: string;
  progressMs: number;
}

const STALL_MS = 1000;

/** A pool of 100 bytes. The first letter of a reader's name is its token. */
function rig(policy: Partial<PoolPolicy<Reader>> = {}) {
  const clock = new ManualClock();
  const settings = settingsWith({ limits: { transferBytesMin: 10 }, timings: { congestedStallMsMax: STALL_MS } });
  const evicted: string[] = [];
  const refused: string[] = [];
  const pool = new BufferPool<Reader>(clock, settings, {
    bytesMax: () => 100,
    evict: ({ name }, cause) => evicted.push(`${name} ${cause}`),
    ...policy,
  });
  const hold = (name: string, bytes: number): Reader => {
    const account = unlistedAccount([name.charAt(0)], () => refused.push(name));
    const reader = { name, account, progressMs: clock.monotonicMs() };
    pool.hold(reader, bytes);
    return reader;
  };
  return { clock, pool, hold, evicted, refused };
}

it('evicts a buffer at its timeout, which only enough growth renews', () => {
  const { clock, pool, hold, evicted, refused } = rig({ timeoutMs: () => 50 });
  const [slow, fast, done] = [hold('slow', 1), hold('fast', 1), hold('done', 1)];
  clock.advance(49);
  pool.hold(slow, 10);
  pool.hold(fast, 11);
  pool.hold(done, 0);
  clock.advance(1);
  expect([evicted, refused, pool.bytes, clock.timers]).toEqual([['slow timeout'], [], 11, 1]);
});

it('admits any claim while it is empty', () => {
  expect(rig().pool.makeRoom(['a'], 1000)).toBe(true);
});

it('evicts only as many stalled readers as a claim needs, the largest first', () => {
  const { clock, pool, hold, evicted, refused } = rig();
  hold('a1', 20);
  hold('a2', 30);
  const reading = hold('a3', 50);
  clock.advance(STALL_MS - 1);
  expect(pool.makeRoom(['a'], 30)).toBe(false);
  reading.progressMs = clock.monotonicMs();
  clock.advance(1);
  expect([pool.makeRoom(['a'], 30), evicted, refused]).toEqual([true, ['a2 stalled'], ['a2']]);
});

it('keeps its limit by evicting from the largest holder for a claimant below its share', () => {
  const { pool, hold, evicted } = rig({ spares: ({ name }) => name === 'a1' });
  for (const name of ['a1', 'a2', 'a3', 'a4']) hold(name, 25);
  expect([pool.makeRoom(['a'], 1), evicted]).toEqual([false, []]);
  expect([pool.makeRoom(['b'], 25), evicted, pool.bytes]).toEqual([true, ['a2 memory'], 75]);
});

it('gives a claimant below its share an overdraft if no buffer can be evicted', () => {
  const { pool, hold } = rig({ spares: () => true });
  hold('a', 100);
  expect([pool.makeRoom(['a'], 1), pool.makeRoom(['b'], 25), pool.makeRoom(['b'], 26)]).toEqual([false, true, false]);
});

it('gives the overdraft first if its policy says so, and then the buffers of the largest holder', () => {
  const { pool, hold, evicted } = rig({ overdrawsFirst: true, spares: ({ name }) => name === 'a1' });
  for (const name of ['a1', 'a2', 'a3', 'a4']) hold(name, 25);
  expect([pool.makeRoom(['a'], 1), pool.makeRoom(['b'], 25), evicted]).toEqual([false, true, []]);
  expect([pool.makeRoom(['b'], 26), evicted]).toEqual([true, ['a2 memory']]);
});

it('wakes a waiting claimant when a buffer shrinks, and leaves no timer', () => {
  const { clock, pool, hold } = rig();
  const reader = hold('a', 100);
  const onWake = vi.fn();
  pool.wait(onWake);
  pool.hold(reader, 99);
  expect(onWake).toHaveBeenCalledOnce();
  expect(clock.timers).toBe(0);
});

it('evicts a reader that stalls while a claimant waits', () => {
  const { clock, pool, hold, evicted } = rig();
  hold('a', 100);
  clock.advance(400);
  const onWake = vi.fn();
  pool.wait(onWake);
  clock.advance(STALL_MS - 400);
  expect(onWake).toHaveBeenCalledOnce();
  expect(evicted).toEqual(['a stalled']);
});

it('does not take a pause of this node for a stall', () => {
  const { clock, pool, hold, evicted } = rig();
  const reader = hold('a', 100);
  const onWake = vi.fn();
  pool.wait(onWake);
  clock.standStill(5 * STALL_MS, () => (reader.progressMs = clock.monotonicMs()));
  expect(onWake).toHaveBeenCalledOnce();
  expect(evicted).toEqual([]);
});

it('looks at no other buffer when a release wakes the waiting claimants', () => {
  const { clock, pool, hold } = rig();
  const readers = Array.from({ length: 200 }, (_, at) => hold(`a${at}`, 1));
  const claim = (): void => void (pool.makeRoom(['a'], 1) || pool.wait(claim));
  for (let waiter = 0; waiter < 50; waiter += 1) claim();
  const progressMs = vi.fn(() => clock.monotonicMs());
  for (const reader of readers) Object.defineProperty(reader, 'progressMs', { get: progressMs });
  for (const reader of readers.slice(0, 50)) pool.hold(reader, 0);
  expect([progressMs.mock.calls.length, clock.timers]).toEqual([0, 50]);
});
