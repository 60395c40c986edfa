/**
 * A node restarts from an older copy of its data, and no peer can detect that. Members have then acknowledged different
 * entries, and must stop instead of ignoring it.
 */
import { encodeUtf8 } from '@kvorum/common';
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import { World } from '../src/world/world.ts';

function put(world: World, value: string, times: number): void {
  const { core } = world.client();
  for (let n = 0; n < times; n += 1) {
    let outcome: unknown;
    core.submit(
      { type: 'put', key: encodeUtf8(value), value: encodeUtf8(value) },
      5000,
      (result) => (outcome = result),
    );
    world.runUntil(() => outcome !== undefined, 6000);
    expect(outcome).toMatchObject({ type: 'result' });
  }
}

it.each(sampleOf([1, 2, 3], 3))(
  "a member stops and reports divergence after its peer's disk is rolled back (seed %i)",
  (seed) => {
    const world = new World({ seed, nodes: 3, partitions: 1, replication: 3 });
    const [witness, copied, absent] = world.processes as [number, number, number];
    world.startAll();
    expect(world.runUntil(() => world.processes.every((each) => world.node(each)?.healthy === true), 3000)).toBe(true);
    put(world, 'all', 3);
    world.crash(absent);
    world.runFor(500);
    const putBack = world.disk(copied).copy(false);
    put(world, 'lost', 3);
    world.runFor(1500);
    world.crash(witness);
    world.crash(copied);
    putBack();
    world.start(copied);
    world.start(absent);
    put(world, 'other', 30);
    world.start(witness);
    world.runFor(2000);
    expect(world.up).toEqual([copied, absent]);
    expect(world.trace.lines.join('\n')).toMatch(
      /log of group 1 diverges from that of the leader, n\d.*repair --force/,
    );
    put(world, 'afterwards', 1);
  },
);
