/**
 * Kvorum as a Maelstrom node must serve within two seconds of a cut, as long as one node reaches a majority in both
 * directions.
 */
import { expect, it } from 'vitest';
import { loadProgram } from '../../src/programs/index.ts';
import type { Operation } from '../../src/workbench/history.ts';
import type { Cut, NetworkWatcher, Passage } from '../../src/workbench/network.ts';
import { linKv } from '../../src/workbench/workloads/lin-kv.ts';
import { simulate } from './simulate.ts';

const RESUMED_AFTER_MS = 2000;

/** Whether the reply reflects the key's state. That includes an absent key and a failed precondition. */
function isServed({ outcome, error = '' }: Operation): boolean {
  return outcome === 'ok' || (outcome === 'fail' && /there is no key|the value is/.test(error));
}

interface CutLinks {
  readonly atMs: number;
  readonly links: readonly Cut[];
}

function watchCuts(): { readonly cuts: readonly CutLinks[]; readonly watcher: NetworkWatcher } {
  const cuts: CutLinks[] = [{ atMs: 0, links: [] }];
  const onCut = (atMs: number, links: readonly Cut[]): void => void cuts.push({ atMs, links });
  return { cuts, watcher: { onPassage: () => undefined, onCut } };
}

function cutAt(cuts: readonly CutLinks[], atMs: number): CutLinks {
  return cuts.findLast((cut) => cut.atMs <= atMs) as CutLinks;
}

/** The operations that began after a partition had lasted `RESUMED_AFTER_MS`, and ended before the next partition. */
function underway(operations: readonly Operation[], cuts: readonly CutLinks[]): readonly Operation[] {
  return operations.filter(({ invokedMs, endedMs }) => {
    const { atMs, links } = cutAt(cuts, invokedMs);
    const isCutAnew = cuts.some((cut) => cut.links.length > 0 && cut.atMs > invokedMs && cut.atMs < endedMs);
    return links.length > 0 && invokedMs > atMs + RESUMED_AFTER_MS && !isCutAnew;
  });
}

const five = ['n0', 'n1', 'n2', 'n3', 'n4'];

function shareOf(operations: readonly Operation[], isCounted: (operation: Operation) => boolean): number {
  return operations.filter(isCounted).length / operations.length;
}

/** A read that timed out has the outcome `fail`, so the outcome alone does not show whether there was a reply. */
function isAnswered({ outcome, error = '' }: Operation): boolean {
  return outcome !== 'info' && !error.includes('did not answer within');
}

it('over 85 percent of operations are served at a latency of 250 ms', async () => {
  const { operations, verdict } = await simulate(linKv, await loadProgram('lin-kv', []), {
    nodes: five,
    workers: 10,
    timeLimitMs: 20_000,
    latency: { ms: 250, distribution: 'constant' },
    partitions: [],
  });
  expect(verdict.problems).toEqual([]);
  expect(shareOf(operations, isServed)).toBeGreaterThan(0.85);
});

it("without partitions, five nodes reach at least 95 percent of a single node's success rate", async () => {
  const runs = [five, ['n0']].map(async (nodes) => {
    const program = await loadProgram('lin-kv', []);
    return simulate(linKv, program, { nodes, workers: 10, rate: 50, timeLimitMs: 30_000, partitions: [] });
  });
  const [together, alone] = (await Promise.all(runs)).map(({ operations }) => operations) as [Operation[], Operation[]];
  expect(together.length).toBeGreaterThan(1000);
  expect(shareOf(together, isServed)).toBeGreaterThan(0.95);
  const isOk = ({ outcome }: Operation): boolean => outcome === 'ok';
  expect(shareOf(together, isOk)).toBeGreaterThanOrEqual(0.95 * shareOf(alone, isOk));
});

it('a node that reaches no majority refuses requests within 500 ms', async () => {
  /** Time each refusal from the request's arrival, because the request may have queued behind slow messages. */
  const heardMs = new Map<string, number>();
  const tookMs: number[] = [];
  const onPassage = ({ message: { src, dest, body }, sentMs, arrivedMs }: Passage): void => {
    if (body.msg_id !== undefined) heardMs.set(`${src} ${body.msg_id}`, arrivedMs);
    if (String(body['text']).includes('reaches no majority'))
      tookMs.push(sentMs - (heardMs.get(`${dest} ${body.in_reply_to ?? ''}`) ?? 0));
  };
  const { verdict } = await simulate(
    linKv,
    await loadProgram('lin-kv', []),
    {
      nodes: five,
      workers: 10,
      timeLimitMs: 30_000,
      latency: { ms: 100, distribution: 'exponential' },
      partitions: ['majority'],
      nemesisIntervalMs: 4000,
    },
    { onPassage, onCut: () => undefined },
  );
  expect(verdict.problems).toEqual([]);
  expect(tookMs.length).toBeGreaterThan(50);
  expect(Math.max(...tookMs)).toBeLessThan(500);
});

const latencies = [
  [0, 'constant', 1],
  [100, 'exponential', 0.95],
  [250, 'exponential', 0.95],
] as const;

it.each(latencies)(
  'under partitions with a latency of %i ms (%s), the majority serves a share of at least %f',
  async (ms, dist, least) => {
    const { cuts, watcher } = watchCuts();
    const { operations, verdict } = await simulate(
      linKv,
      await loadProgram('lin-kv', []),
      {
        nodes: five,
        workers: 10,
        timeLimitMs: 60_000,
        latency: { ms, distribution: dist },
        partitions: ['majority'],
        nemesisIntervalMs: 4000,
      },
      watcher,
    );
    expect(verdict.problems).toEqual([]);
    expect(shareOf(operations, isAnswered)).toBeGreaterThan(0.93);
    const withMajority = underway(operations, cuts).filter(
      // A node of the majority has two cut links, and a node of the minority has three.
      ({ node, invokedMs }) => cutAt(cuts, invokedMs).links.filter(([src]) => src === node).length === 2,
    );
    expect(withMajority.length).toBeGreaterThan(50);
    expect(shareOf(withMajority, isServed)).toBeGreaterThanOrEqual(least);
  },
);

const rings = [
  [3, 5, 20, 1],
  [5, 5, 20, 1],
  [5, 40, 20, 1],
  // A read that has just missed its leader's last round of confirmations takes nine messages, and times out.
  [3, 250, 150, 0.95],
];

it.each(rings)(
  'a ring of %i nodes with a latency of %i ms, run for %i s, serves a share of at least %f',
  async (size, ms, seconds, least) => {
    const nodes = Array.from({ length: size }, (_, node) => `n${node}`);
    const { cuts, watcher } = watchCuts();
    const { operations, verdict } = await simulate(
      linKv,
      await loadProgram('lin-kv', []),
      {
        nodes,
        workers: 2 * size,
        timeLimitMs: 1000 * seconds,
        latency: { ms, distribution: 'constant' },
        partitions: ['majorities-ring'],
        nemesisIntervalMs: 4000,
      },
      watcher,
    );
    expect(verdict.problems).toEqual([]);
    const asked = underway(operations, cuts);
    expect(asked.length).toBeGreaterThan(50);
    expect(shareOf(asked, isServed)).toBeGreaterThanOrEqual(least);
  },
);

const partitions = [
  [3, 'one'],
  [3, 'majority'],
  [5, 'minority-third'],
  [5, 'one'],
] as const;

it.each(partitions)(
  'with %i nodes and a "%s" partition, the majority side serves every request',
  async (size, shape) => {
    const nodes = five.slice(0, size);
    const { cuts, watcher } = watchCuts();
    const { operations, verdict } = await simulate(
      linKv,
      await loadProgram('lin-kv', []),
      { nodes, workers: 2 * size, timeLimitMs: 20_000, partitions: [shape], nemesisIntervalMs: 4000 },
      watcher,
    );
    expect(verdict.problems).toEqual([]);
    const withMajority = underway(operations, cuts).filter(({ node, invokedMs }) => {
      const { links } = cutAt(cuts, invokedMs);
      const lost = nodes.filter((other) =>
        links.some((link) => link.includes(node) && link.includes(other) && other !== node),
      );
      return size - lost.length > size / 2;
    });
    expect(withMajority.length).toBeGreaterThan(50);
    expect(shareOf(withMajority, isServed)).toBe(1);
  },
);
