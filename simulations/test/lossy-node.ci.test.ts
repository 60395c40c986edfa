import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import { servingChecks } from '../../packages/server/src/adapters/http/probes.ts';
import { World } from '../src/world/world.ts';

const LOSS = 0.1;
const KEYS = Array.from({ length: 16 }, (_, place) => encodeUtf8(`key-${place}`));

function started(): World {
  const world = new World({ seed: 1, nodes: 3, partitions: 3, replication: 3, commitUs: [1000, 1000] });
  world.startAll();
  world.runFor(5000);
  return world;
}

function losePackets({ network }: World, process: number, others: readonly number[]): void {
  for (const other of others) {
    network.losePackets(process, other, LOSS);
    network.losePackets(other, process, LOSS);
  }
}

/** The processes that fail the load balancer's check because of their network. */
function shunned(world: World): number[] {
  return world.up.filter((process) =>
    servingChecks(world.node(process).report()).some(({ name, trouble }) => name === 'prompt' && trouble),
  );
}

it('a node that loses packets leaves the load balancer until the loss ends', { tags: 'release' }, () => {
  const world = started();
  losePackets(world, 0, [1, 2]);
  world.runFor(20_000);
  expect(shunned(world)).toEqual([0]);
  world.network.healAll();
  expect(world.runUntil(() => shunned(world).length === 0, 30_000, 100)).toBe(true);
});

it('a watch leaves a node that loses packets, and misses no change', () => {
  const world = started();
  let changes = 0;
  const onItems = (): void => {
    for (let item = watcher.take(); item !== undefined; item = watcher.take()) if (item.type === 'change') changes += 1;
  };
  const spec = { keys: { type: 'prefix', bytes: encodeUtf8('key') }, start: 'now' };
  const watcher = world.client().core.watches.watch(spec, { onReady: onItems, onItems, onError: expect.unreachable });
  const writer = world.client().core;
  const watchesAtVictim = (): number => world.metrics(0).gauge('watches').value;
  world.runFor(1000);
  expect(watchesAtVictim()).toBe(1);
  losePackets(world, 0, [1, 2]);
  for (const key of KEYS) {
    writer.submit({ type: 'put', key, value: key }, 30_000, () => undefined);
    world.runFor(1000);
  }
  expect(watchesAtVictim()).toBe(0);
  expect(changes).toBe(KEYS.length);
});

it('both ends of a single lossy link stay in the load balancer', { tags: 'release' }, () => {
  const world = started();
  losePackets(world, 0, [1]);
  expect(world.runUntil(() => shunned(world).length > 0, 30_000, 100)).toBe(false);
});

it('a node that is late only because it is far away stays in the load balancer', { tags: 'release' }, () => {
  const world = new World({ seed: 1, nodes: 3, partitions: 3, replication: 3 });
  for (const other of [1, 2]) {
    world.network.slowDown(0, other, 150_000);
    world.network.slowDown(other, 0, 150_000);
  }
  world.startAll();
  expect(world.runUntil(() => shunned(world).length > 0, 30_000, 100)).toBe(false);
  expect(world.node(1).report().nodes).toContainEqual(expect.objectContaining({ impairment: 'erratic' }));
});

it('a client returns to the nodes that it has avoided, if the last one loses its peers', () => {
  const world = started();
  const { core, process } = world.client();
  /** Returns whether all keys were read in time. */
  function readAll(limitMs: number): boolean {
    let values = 0;
    for (const key of KEYS)
      core.submit({ type: 'get', key }, 30_000, (result) => (values += Number(!(result instanceof Error))));
    return world.runUntil(() => values === KEYS.length, limitMs);
  }
  expect(readAll(1000)).toBe(true);
  for (const node of [0, 1]) {
    world.network.slowDown(node, process, 400_000);
    for (let round = 0; round < 10; round += 1) readAll(5000);
  }
  expect(readAll(100)).toBe(true);

  world.network.healAll();
  for (const node of [0, 1]) world.network.cut(2, node);
  world.runFor(1000);
  expect(readAll(500)).toBe(true);
});
