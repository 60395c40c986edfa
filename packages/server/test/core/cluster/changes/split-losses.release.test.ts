/** Loses two nodes at every moment of a split, and recovers. The pairs of five nodes take turns. */
import { expect, it } from 'vitest';
import { inTurn } from '@kvorum/test-support/sample';
import { expectKeys, filled, recoverWithout } from './split-rig.ts';

const pairsOf = (nodes: number): number[][] =>
  Array.from({ length: nodes }, (_, last) => Array.from({ length: last }, (_, first) => [first + 1, last + 1])).flat();

const cases = [
  ...pairsOf(3).map((lost) => ({ nodes: 3, lost })),
  ...inTurn(pairsOf(5), 3).map((lost) => ({ nodes: 5, lost })),
];

it.each(cases)('keeps all keys when $lost of $nodes nodes are lost', ({ nodes, lost }) => {
  for (let moment = 0, isOver = false; !isOver; moment += 1) {
    const cluster = filled(nodes, { partitions: 2 });
    // A moment is each change of a node's epoch, replicas or cuts, and each entry that it appends.
    const stateOf = (port: number) => {
      const { epoch, groups } = cluster.server(port).node.report();
      return [epoch, groups.map(({ splits, logLength }) => [splits, logLength])];
    };
    const state = (): string => JSON.stringify(cluster.ids.map(stateOf));
    const hasEnded = (): boolean => cluster.layout.goal?.partitions === undefined;
    cluster.request(1, { type: 'partitions', count: 4 });
    for (let passed = 0; passed < moment; passed += 1) {
      const before = state();
      cluster.until(() => state() !== before || hasEnded());
    }
    isOver = hasEnded();
    const hasCommitted = cluster.layout.formerCounts !== undefined;
    recoverWithout(cluster, lost);
    expectKeys(cluster, cluster.ids.find((id) => !lost.includes(id)) ?? 0);
    if (hasCommitted) expect(cluster.layout.groups).toHaveLength(5);
  }
});
