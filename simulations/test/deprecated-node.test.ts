import { expect, it } from 'vitest';
import { World } from '../src/world/world.ts';

it('a node offers the members and status fields of release ffc11a1', () => {
  const world = new World({ seed: 1, nodes: 1, partitions: 1, replication: 1 });
  world.startAll();
  world.runFor(300);
  const node = world.node(0);
  const view = node?.group(0);
  expect(view).toMatchObject({ leading: true, decidedIndex: 1, logLength: 1, compactedIndex: 0 });
  expect(view?.ballot).toEqual({ number: view?.term.number, priority: 1, node: 1 });
  expect(view?.entries(0, 1)).toHaveLength(1);
  expect(node?.status()).toMatchObject({ starts: 1 });
  let isFlushed = false;
  node?.flush(() => (isFlushed = true));
  expect(world.runUntil(() => isFlushed, 100)).toBe(true);
});
