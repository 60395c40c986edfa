/** The programs that spread values to all nodes: how soon the values arrive, and how many messages that takes. */
import { expect, it } from 'vitest';
import { loadProgram } from '../../src/programs/index.ts';
import type { Operation } from '../../src/workbench/history.ts';
import type { Cut, NetworkWatcher, Passage } from '../../src/workbench/network.ts';
import type { Workload } from '../../src/workbench/workload.ts';
import { workloads } from '../../src/workbench/workloads/index.ts';
import { simulate } from './simulate.ts';

const namesOf = (count: number): readonly string[] => Array.from({ length: count }, (_, node) => `n${node}`);

/** `healedMs` gives the time of the last healing before `atMs`, or undefined if links are cut at `atMs`. */
function watchHealing(): { readonly watcher: NetworkWatcher; readonly healedMs: (atMs: number) => number | undefined } {
  const changes: { readonly atMs: number; readonly isHealed: boolean }[] = [];
  const onCut = (atMs: number, cuts: readonly Cut[]): void => void changes.push({ atMs, isHealed: cuts.length === 0 });
  return {
    watcher: { onPassage: () => undefined, onCut },
    healedMs: (atMs) => {
      const last = changes.findLast((change) => change.atMs <= atMs);
      return last?.isHealed === true ? last.atMs : undefined;
    },
  };
}

it.each([
  ['350', 8, 400, 600],
  ['1500', 3, 1000, 2000],
])(
  'broadcast among 25 nodes within %s ms takes fewer than %i messages for an operation',
  async (within, messagesMax, medianMsMax, msMax) => {
    const setUp = await loadProgram('broadcast', ['--within', within]);
    const { operations, messages, verdict } = await simulate(workloads['broadcast'] as Workload, setUp, {
      nodes: namesOf(25),
      workers: 25,
      rate: 100,
      timeLimitMs: 20_000,
      latency: { ms: 100, distribution: 'constant' },
      partitions: [],
    });
    expect(verdict.problems).toEqual([]);
    expect(messages.servers / operations.length).toBeLessThan(messagesMax);
    const latencies = verdict.figures['stableLatenciesMs'] as Readonly<Record<string, number>>;
    expect(latencies['0.5']).toBeLessThan(medianMsMax);
    expect(latencies['1']).toBeLessThan(msMax);
  },
);

it.each([
  ['broadcast', 'broadcast', 0],
  ['broadcast', 'broadcast', 600],
  ['g-set', 'add', 0],
])(
  '%s: reads see all earlier additions five seconds after a partition heals (%s, %i ms)',
  async (name, add, latencyMs) => {
    const { watcher, healedMs } = watchHealing();
    const workload = workloads[name] as Workload;
    const { operations, verdict } = await simulate(
      workload,
      await loadProgram(workload.program, []),
      {
        nodes: namesOf(5),
        workers: 5,
        timeLimitMs: 60_000,
        latency: { ms: latencyMs, distribution: 'constant' },
        nemesisIntervalMs: 8000,
      },
      watcher,
    );
    expect(verdict.problems).toEqual([]);
    let checked = 0;
    for (const { f, outcome, result, invokedMs } of operations) {
      const sinceMs = healedMs(invokedMs);
      if (f !== 'read' || outcome !== 'ok' || sinceMs === undefined || invokedMs < sinceMs + 5000) continue;
      const added = operations.filter((each) => each.f === add && each.outcome === 'ok' && each.endedMs < sinceMs);
      const seen = new Set(result as readonly unknown[]);
      expect(added.filter(({ value }) => !seen.has(value))).toEqual([]);
      checked += 1;
    }
    expect(checked).toBeGreaterThan(20);
  },
);

it.each([
  ['g-counter', 0],
  ['pn-counter', 0],
  ['pn-counter', 600],
])('%s: sums include all earlier additions five seconds after a partition heals (%i ms)', async (name, latencyMs) => {
  const { watcher, healedMs } = watchHealing();
  const { operations, verdict } = await simulate(
    workloads[name] as Workload,
    await loadProgram(name, []),
    {
      nodes: namesOf(5),
      workers: 5,
      timeLimitMs: 60_000,
      latency: { ms: latencyMs, distribution: 'constant' },
      nemesisIntervalMs: 8000,
    },
    watcher,
  );
  expect(verdict.problems).toEqual([]);
  const additions = operations.filter(({ f }) => f === 'add');
  let checked = 0;
  for (const { f, outcome, result, invokedMs, endedMs } of operations) {
    const sinceMs = healedMs(invokedMs);
    if (f !== 'read' || outcome !== 'ok' || sinceMs === undefined || invokedMs < sinceMs + 5000) continue;
    const sum = (deltas: readonly number[]): number => deltas.reduce((all, delta) => all + delta, 0);
    const deltasOf = (counted: readonly Operation[]): number[] => counted.map(({ value }) => value as number);
    const before = sum(deltasOf(additions.filter((each) => each.endedMs < sinceMs)));
    // Later additions may or may not be included.
    const since = deltasOf(additions.filter((each) => each.endedMs >= sinceMs && each.invokedMs <= endedMs));
    expect(result).toBeGreaterThanOrEqual(before + sum(since.filter((delta) => delta < 0)));
    expect(result).toBeLessThanOrEqual(before + sum(since.filter((delta) => delta > 0)));
    checked += 1;
  }
  expect(checked).toBeGreaterThan(20);
});

it('a set sends each addition to each peer once, even at a latency of 600 ms', async () => {
  let told = 0;
  const onPassage = ({ message: { body } }: Passage): void => {
    if (body.type === 'delta') told += (body['entries'] as readonly unknown[]).length;
  };
  const { operations } = await simulate(
    workloads['g-set'] as Workload,
    await loadProgram('g-set', []),
    { latency: { ms: 600, distribution: 'constant' }, partitions: [] },
    { onPassage, onCut: () => undefined },
  );
  expect(told).toBe(2 * operations.filter(({ f }) => f === 'add').length);
});

it("a counter's traffic grows less than fourfold when its request rate grows a hundredfold", async () => {
  const bytesAt = async (rate: number): Promise<number> => {
    let bytes = 0;
    const onPassage = ({ message: { src, dest, body } }: Passage): void => {
      if (src.startsWith('n') && dest.startsWith('n')) bytes += JSON.stringify(body).length;
    };
    const setUp = await loadProgram('g-counter', []);
    const watcher = { onPassage, onCut: () => undefined };
    await simulate(workloads['g-counter'] as Workload, setUp, { rate }, watcher);
    return bytes;
  };
  const atTen = await bytesAt(10);
  expect(atTen).toBeGreaterThan(0);
  // Traffic still grows a little: the totals have more digits, and almost every interval has an addition.
  expect(await bytesAt(1000)).toBeLessThan(4 * atTen);
});
