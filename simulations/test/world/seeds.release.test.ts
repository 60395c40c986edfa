/** Nodes that all start with the same `--seeds` form exactly one cluster, whatever the faults. */
import { describe, expect, it } from 'vitest';
import type { WorldOptions } from '../../src/world/world.ts';
import { World } from '../../src/world/world.ts';

const plain: WorldOptions = { seed: 1, nodes: 3, partitions: 2, replication: 3 };
const options: WorldOptions = { ...plain, seeds: 3 };
const FORMED_MS_MAX = 3000;
/** Any effect that a test rules out would have occurred within this time. */
const QUIET_MS = 5000;

const states = (world: World): string[] => world.processes.map((process) => world.node(process)?.state ?? 'down');
const isHealthy = (world: World, processes = world.processes): boolean =>
  processes.every((process) => world.node(process)?.healthy === true);

function formed(more: Partial<WorldOptions> = {}): World {
  const world = new World({ ...options, ...more });
  world.startAll();
  expect(world.runUntil(() => isHealthy(world, world.processes.slice(0, 3)), FORMED_MS_MAX)).toBe(true);
  return world;
}

/** The ids of the clusters that the running nodes belong to. */
const clusters = (world: World): Set<string | undefined> =>
  new Set(world.up.map((process) => world.node(process)?.layout?.clusterId).filter((id) => id !== undefined));

function permutations(items: readonly number[]): number[][] {
  if (items.length < 2) return [[...items]];
  return items.flatMap((item) => permutations(items.filter((other) => other !== item)).map((rest) => [item, ...rest]));
}

describe('with the same --seeds', () => {
  it.each(permutations([0, 1, 2]).flatMap((order) => [0, 20, 700].map((pauseMs) => ({ order, pauseMs }))))(
    'a cluster forms, started in the order $order with $pauseMs ms in between',
    ({ order, pauseMs }) => {
      const world = new World(options);
      for (const process of order) {
        expect(clusters(world).size).toBe(0);
        world.start(process);
        world.runFor(pauseMs);
      }
      expect(world.runUntil(() => isHealthy(world), FORMED_MS_MAX)).toBe(true);
      expect(clusters(world).size).toBe(1);
      expect(world.processes.map((process) => world.node(process)?.id)).toEqual([1, 2, 3]);
    },
  );

  it('five nodes form a cluster in any order', () => {
    const orders = permutations([0, 1, 2, 3, 4]);
    const failed = orders.filter((order, seed) => {
      const world = new World({ ...options, seed, nodes: 5, seeds: 5, partitions: 1 });
      for (const process of order) {
        world.start(process);
        world.runFor(seed % 60);
      }
      return !world.runUntil(() => isHealthy(world), FORMED_MS_MAX) || clusters(world).size !== 1;
    });
    expect(failed).toEqual([]);
  });

  it('a further node is a spare', () => {
    const world = formed({ nodes: 4 });
    world.runFor(QUIET_MS);
    expect(states(world)).toEqual(['member', 'member', 'member', 'spare']);
  });

  it('no cluster forms until every seed is up, even with other nodes present', () => {
    for (const missing of [0, 1, 2]) {
      const world = new World({ ...options, nodes: 5 });
      for (const process of world.processes) if (process !== missing) world.start(process);
      world.runFor(QUIET_MS);
      expect(clusters(world).size).toBe(0);
      world.start(missing);
      expect(world.runUntil(() => isHealthy(world, [0, 1, 2]), FORMED_MS_MAX)).toBe(true);
    }
  });

  it('a seed that crashes before formation no longer counts as present', () => {
    const world = new World(options);
    world.start(0);
    world.start(1);
    world.runFor(1000);
    world.crash(1);
    world.runFor(QUIET_MS);
    world.start(2);
    world.runFor(QUIET_MS);
    expect(clusters(world).size).toBe(0);
    world.wipe(1);
    world.start(1);
    expect(world.runUntil(() => isHealthy(world), FORMED_MS_MAX)).toBe(true);
  });
});

/** How many steps of the world an undisturbed formation takes. */
function stepsOfFormation(): number {
  const world = new World(options);
  world.startAll();
  let steps = 0;
  for (; !states(world).every((state) => state === 'member'); steps += 1) world.schedule.step();
  return steps;
}

/** A world whose first seed crashes after `steps` events. */
function withoutFirst(steps: number): World {
  const world = new World(options);
  world.startAll();
  for (let step = 0; step < steps; step += 1) world.schedule.step();
  world.crash(0);
  return world;
}

describe('the first seed dies during the formation, at any step,', () => {
  const steps = Array.from({ length: stepsOfFormation() + 5 }, (_, step) => step);

  it('and stays down: the others either form a cluster or both keep waiting', () => {
    const outcomes = steps.map((step) => {
      const world = withoutFirst(step);
      world.runFor(QUIET_MS);
      return isHealthy(world, [1, 2]) ? 'cluster' : states(world).join();
    });
    expect([...new Set(outcomes)]).toEqual(['down,joining,joining', 'cluster']);
  });

  it('and comes back: the cluster is complete', () => {
    const failed = steps.filter((step) => {
      const world = withoutFirst(step);
      world.runFor(step % 300);
      world.start(0);
      return !world.runUntil(() => isHealthy(world), FORMED_MS_MAX) || clusters(world).size !== 1;
    });
    expect(failed).toEqual([]);
  });

  it('and returns without its data: it joins a new cluster, or becomes a spare of the existing one', () => {
    const outcomes = steps.map((step) => {
      const world = withoutFirst(step);
      world.wipe(0);
      world.start(0);
      const done = (): boolean =>
        isHealthy(world, [1, 2]) && (isHealthy(world, [0]) || world.node(0)?.state === 'spare');
      return world.runUntil(done, QUIET_MS) && clusters(world).size === 1 ? states(world).join() : `step ${step} fails`;
    });
    expect([...new Set(outcomes)]).toEqual(['member,member,member', 'spare,member,member']);
  });
});

describe('a first seed that lost its data', () => {
  it('becomes a spare of the running cluster', () => {
    const world = formed();
    const [clusterId] = clusters(world);
    world.wipe(0);
    world.start(0);
    world.runFor(QUIET_MS);
    expect(states(world)).toEqual(['spare', 'member', 'member']);
    expect([...clusters(world)]).toEqual([clusterId]);
  });

  it('forms no new cluster while a member with data is down, and finds the old one when it returns', () => {
    const world = formed({ nodes: 5 });
    const [clusterId] = clusters(world);
    world.crash(1);
    for (const process of [0, 2, 3, 4]) world.wipe(process);
    for (const process of [0, 2, 3, 4]) world.start(process);
    world.runFor(QUIET_MS);
    expect(clusters(world).size).toBe(0);
    world.start(1);
    world.runFor(2 * QUIET_MS);
    expect([...clusters(world)]).toEqual([clusterId]);
    expect(states(world)).toEqual(['spare', 'member', 'spare', 'spare', 'spare']);
  });

  it('forms a new cluster if all other nodes, including spares, have lost their data too', () => {
    const world = formed();
    const [clusterId] = clusters(world);
    world.wipe(2);
    world.start(2);
    world.runFor(QUIET_MS);
    expect(states(world)[2]).toBe('spare');
    world.wipe(0);
    world.wipe(1);
    world.startAll();
    expect(world.runUntil(() => isHealthy(world), QUIET_MS)).toBe(true);
    expect([...clusters(world)]).not.toEqual([clusterId]);
  });
});

describe('a bootstrap node, started without --seeds, that lost its data', () => {
  it('becomes a spare of the running cluster', () => {
    const world = new World(plain);
    world.startInOrder();
    expect(world.runUntil(() => isHealthy(world), FORMED_MS_MAX)).toBe(true);
    world.wipe(0);
    world.start(0);
    world.runFor(QUIET_MS);
    expect(states(world)).toEqual(['spare', 'member', 'member']);
  });
});
