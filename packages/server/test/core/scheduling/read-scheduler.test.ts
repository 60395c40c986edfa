import { defaultSettings } from '@kvorum/common';
import { expect, it, vi } from 'vitest';
import { readerOfClient } from '../../../src/core/messages/reader-id.ts';
import { ReadScheduler } from '../../../src/core/scheduling/read-scheduler.ts';
import { ColdStorage } from '../cold-storage.ts';

const GROUPS = 13;

class Rig {
  nowMs = 0;
  groups = 1;
  readonly storage = new ColdStorage();
  readonly served: string[] = [];
  readonly refused: string[] = [];
  readonly #slices: (() => void)[] = [];
  readonly scheduler = new ReadScheduler(
    { monotonicMs: () => this.nowMs, defer: (slice) => void this.#slices.push(slice) },
    this.storage,
    defaultSettings,
    () => this.groups,
  );
  readonly #source = {
    claimOf: ({ who, isRange }) => ({ reader: readerOfClient(who.split('/'), who), isRange, operations: 1 }),
    attempt: ({ who, ms, key }, prefetcher) => {
      this.nowMs += ms;
      if (prefetcher.read(() => [this.storage.get(1, Buffer.from(`k${key}`))]) !== undefined) this.served.push(who);
      return 0;
    },
    refuse: ({ who }) => void this.refused.push(who),
  };

  withoutRefusals(): this {
    delete this.#source.refuse;
    return this;
  }

  /** `who` is token/host/name/connection. */
  read(who: string, count = 1, { ms = 1, isRange = true } = {}): this {
    for (let place = 0; place < count; place += 1)
      this.scheduler.run(this.#source, { who, ms, isRange, key: who + String(place) });
    return this;
  }

  /** Returns whose reads these slices have served. */
  slices(count = 1): string[] {
    this.served.length = 0;
    for (let left = count; left > 0; left -= 1) this.#slices.shift()?.();
    return this.served;
  }
}

const countOf = (who: string, served: string[]): number => served.filter((each) => each === who).length;

it('runs reads at once until the turn is spent, and the rest in slices', () => {
  const rig = new Rig().read('a', 14);
  expect([rig.served.length, rig.slices().length, rig.slices().length]).toEqual([10, 2, 2]);
  rig.scheduler.endTurn();
  expect(countOf('b', rig.read('b', 10).served)).toBe(10);
});

it('gives reads as much time as the other work took, up to a turn', () => {
  const rig = new Rig().read('a', 100);
  expect([6, 50].map((ms) => ((rig.nowMs += ms), rig.slices().length))).toEqual([6, 10]);
});

it.each(['u/h/n/c', 't/i/n/c', 't/h/o/c', 't/h/n/d'])('serves client %s ahead of the backlog of t/h/n/c', (who) => {
  expect(new Rig().read('t/h/n/c', 100).read(who).slices()).toContain(who);
});

it("serves gets ahead of their own connection's queued scans", () => {
  const rig = new Rig().read('a', 100).read('a', 5, { ms: 0, isRange: false });
  expect(rig.slices()).toHaveLength(7);
});

it.each([true, false])('runs a get at once only if the parked reads are ranges: %s', (isRange) => {
  const rig = new Rig().read('a', 100, { isRange, ms: 20 });
  rig.slices();
  expect(rig.read('b', 1, { isRange: false }).served.includes('b')).toBe(isRange);
});

it('gives tokens equal time, whatever their reads cost and however many names they use', () => {
  const rig = new Rig().withoutRefusals();
  for (let name = 0; name < 50; name += 1) rig.read(`a/h/${name}`, 10, { ms: 4 });
  const served = rig.read('b', 2000, { ms: 0.5 }).slices(300);
  expect(countOf('b', served) / served.length).toBeCloseTo(8 / 9, 2);
});

it('does not charge a client for a pause of the process', () => {
  const rig = new Rig().read('a', 200).read('b', 1, { ms: 200 }).read('b');
  expect(countOf('b', rig.slices(10))).toBe(2);
});

it('forgets the time that a client used long ago', () => {
  const rig = new Rig().withoutRefusals().read('a', 2000, { ms: 2 });
  rig.slices(1500);
  expect(rig.read('b', 1000, { ms: 2 }).slices(150)).toContain('a');
});

it('refuses the reads that have waited too long, a part in each slice', () => {
  const rig = new Rig().read('a', 200);
  rig.nowMs += defaultSettings.timings.readWaitMsMax;
  expect([rig.slices().length, rig.refused.length]).toEqual([10, 128]);
  expect([rig.slices(100).length, rig.refused.length]).toEqual([2, 178]);
});

it.each(['warm', 'cold'])('serves three %s pages of every group and a bystander, however slow the node is', (data) => {
  const rig = new Rig();
  rig.groups = GROUPS;
  if (data === 'cold') rig.storage.evictAll();
  rig.read('a', 3 * GROUPS, { ms: defaultSettings.timings.readWaitMsMax }).read('b', 1, { isRange: false });
  const served = [...rig.served, ...rig.slices(100)];
  for (let loads = 0; loads < 2; loads += 1) {
    rig.storage.load();
    served.push(...rig.slices(100));
  }
  expect(rig.refused).toEqual([]);
  expect(served).toHaveLength(3 * GROUPS + 1);
});

it.each([
  ['none', GROUPS],
  ['some', 10 * GROUPS],
])("refuses %s of a client's %i late pages in the backlog of another", (refused, pages) => {
  const rig = new Rig();
  rig.groups = GROUPS;
  rig.read('a', pages, { ms: defaultSettings.timings.readWaitMsMax }).read('b', 1000).slices(1000);
  expect(rig.refused.includes('a')).toBe(refused === 'some');
  expect(rig.refused).toContain('b');
});

it('refuses the ranges that wait for a hung disk', () => {
  const rig = new Rig();
  rig.storage.evictAll();
  rig.read('a', 32, { ms: 0 }).read('b').slices(5);
  rig.nowMs += defaultSettings.timings.readWaitMsMax;
  rig.scheduler.onHeartbeatRound();
  expect(rig.refused).toEqual(['b']);
});

it("shares a slow disk between clients' range reads, and loads gets without queueing", () => {
  const rig = new Rig();
  rig.storage.evictAll();
  rig.read('a', 100, { ms: 0 }).read('b').read('c', 1, { isRange: false }).slices(5);
  expect(rig.storage.loading.slice(31)).toEqual(['a31', 'c0']);
  rig.storage.load('a0');
  expect([rig.slices(5), rig.storage.loading.slice(31)]).toEqual([['a'], ['c0', 'b0']]);
  expect([1, 2, 3, 4].flatMap(() => (rig.storage.load(), rig.slices(5)))).toHaveLength(101);
});

it('prioritises up to 64 cold gets of a lightly loaded token, and lets it exceed the limit', () => {
  const rig = new Rig();
  rig.storage.evictAll();
  const prefetch = vi.spyOn(rig.storage, 'prefetch');
  const urgentOf = (who: string, count: number): number => {
    prefetch.mockClear();
    rig.read(who, count, { ms: 0, isRange: false });
    return prefetch.mock.calls.filter(([, isUrgent]) => isUrgent).length;
  };
  expect([urgentOf('a', 500), urgentOf('b', 300), urgentOf('c', 1)]).toEqual([0, 64, 1]);
  const overdraftOf = (who: string) =>
    rig.scheduler.overdraft({ reader: readerOfClient([who], who), isRange: false, operations: 1 });
  expect(['a', 'c'].map(overdraftOf)).toEqual([1, 1.25]);
  rig.storage.load();
  expect(rig.slices()).toHaveLength(801);
});

it('runs no parked read after it has stopped', () => {
  const rig = new Rig().read('a', 20);
  rig.scheduler.stop();
  expect(rig.slices()).toEqual([]);
});
