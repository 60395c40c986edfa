import type { Address } from '@kvorum/common';
import { EPOCH_MAX } from '@kvorum/common';
import { MemoryNodeRecords } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import {
  Formation,
  groupsOf,
  isReplacement,
  moveNode,
  replaceNode,
} from '../../../../src/core/cluster/membership/formation.ts';
import { encodeRoster, readRoster } from '../../../../src/core/cluster/membership/identity.ts';

const at = (port: number): Address => ({ host: 'h', port });
const options = { clusterSize: 3, partitions: 4, replication: 3 };

it.each([
  [{ clusterSize: 1, replication: 1 }, 1, { isDefault: true }],
  [{ clusterSize: 2, replication: 2 }, 1, { isDefault: true }],
  [{ clusterSize: 3, replication: 3 }, 1, { isDefault: true }],
  [{ clusterSize: 3, replication: 3, partitions: 1 }, 1, undefined],
  [{ clusterSize: 3, replication: 3, partitions: 12 }, 12, undefined],
  [{ clusterSize: 3, replication: 1 }, 12, undefined],
  [{ clusterSize: 3, replication: 3, protocol: 'raft' }, 12, undefined],
  [{ clusterSize: 4, replication: 3 }, 12, undefined],
  [{ clusterSize: 5, replication: 5 }, 12, undefined],
])('a cluster formed with %j has %i partitions, and the single leader %j', (given, partitions, singleLeader) => {
  const formation = new Formation(given, []);
  for (let node = 1; node <= given.clusterSize; node += 1) formation.add(`instance-${node}`, at(node));
  const layout = formation.computeLayout('c');
  expect(layout.groups).toHaveLength(1 + partitions);
  expect(layout.singleLeader).toEqual(singleLeader);
});

describe('the roster', () => {
  it('gives each data directory one id, however often it checks in', () => {
    const formation = new Formation(options, []);
    expect(formation.add('a', at(1))).toBe(true);
    expect(formation.add('b', at(2))).toBe(true);
    for (let again = 0; again < 3; again += 1) expect(formation.add('a', at(1))).toBe(false);
    expect(formation.roster.map(({ id, instance }) => [id, instance])).toEqual([
      [1, 'a'],
      [2, 'b'],
    ]);
    expect(formation.complete).toBe(false);
  });

  it('updates the address of a known node, and takes no new node when it is complete', () => {
    const formation = new Formation(options, []);
    for (const [place, instance] of ['a', 'b', 'c'].entries()) formation.add(instance, at(place + 1));
    expect(formation.add('b', at(20))).toBe(true);
    expect(formation.find('b')).toEqual({ id: 2, instance: 'b', address: at(20) });
    expect(formation.roster).toHaveLength(3);
    expect(formation.add('d', at(4))).toBe(false);
    expect(formation.find('d')).toBeUndefined();
    formation.add('c', at(30));
    expect(formation.roster.map(({ id }) => id).sort()).toEqual([1, 2, 3]);
  });

  it('reuses the id of a removed node', () => {
    const formation = new Formation(options, []);
    for (const [place, instance] of ['a', 'b'].entries()) formation.add(instance, at(place + 1));
    const firstRemoval = formation.remove('a');
    const secondRemoval = formation.remove('a');
    expect([firstRemoval, secondRemoval]).toEqual([true, false]);
    for (const instance of ['c', 'd']) formation.add(instance, at(9));
    expect(formation.roster.map(({ id, instance }) => `${id}${instance}`)).toEqual(['2b', '1c', '3d']);
  });

  it('computes the same layout after it is stored and read back', () => {
    const before = new Formation(options, []);
    before.add('a', at(1));
    before.add('b', at(2));
    const storage = new MemoryNodeRecords();
    storage.records.set('roster', encodeRoster(before.roster));
    const after = new Formation(options, readRoster(storage) ?? []);
    expect(after.roster).toEqual(before.roster);
    for (const formation of [before, after]) formation.add('c', at(3));
    expect(after.computeLayout('x')).toEqual(before.computeLayout('x'));
    expect(after.computeLayout('x').nodes.map(({ id, instance }) => `${id}${instance}`)).toEqual(['1a', '2b', '3c']);
  });
});

describe('the roster of seeds', () => {
  const seeds = [at(1), at(2), at(3)];
  const own = 'ours';
  const withFirstSeed = (): Formation => {
    const formation = new Formation({ ...options, seeds }, []);
    formation.add('a', at(1));
    return formation;
  };

  it("counts only listed seeds that check in with this cluster's id", () => {
    const formation = withFirstSeed();
    const counts = (clusterId: string | undefined, port: number): boolean =>
      formation.counts(
        { type: 'check-in', instance: 'i', clusterId, address: at(port), protocol: undefined, replaces: undefined },
        own,
      );
    expect([counts(own, 2), counts(own, 3)]).toEqual([true, true]);
    expect([counts(undefined, 2), counts('theirs', 2), counts(own, 4)]).toEqual([false, false, false]);
  });

  it('numbers the seeds by their position in the list, and reports the missing ones', () => {
    const formation = withFirstSeed();
    formation.add('c', at(3));
    expect(formation.missing).toEqual([at(2)]);
    formation.add('b', at(2));
    expect(formation.roster.map(({ id, instance }) => `${id}${instance}`)).toEqual(['1a', '3c', '2b']);
    expect([formation.complete, formation.missing]).toEqual([true, []]);
  });

  it("replaces a seed's entry when the seed checks in with another data directory", () => {
    const formation = withFirstSeed();
    formation.add('c', at(3));
    expect(formation.add('d', at(3))).toBe(true);
    expect(formation.roster.map(({ id, instance }) => `${id}${instance}`)).toEqual(['1a', '3d']);
  });

  it('drops a seed that is silent for too long, but never the local node', () => {
    const formation = withFirstSeed();
    for (const [instance, port] of [['b', 2] as const, ['c', 3] as const]) {
      formation.hear(instance, 100 * port, 1000);
      formation.add(instance, at(port));
    }
    formation.hear('c', 1200, 1000);
    expect(formation.missing).toEqual([]);
    formation.hear('c', 1201, 1000);
    expect(formation.missing).toEqual([at(2)]);
  });
});

describe('a layout', () => {
  it("changes only its epoch and the node's address when a node moves", () => {
    const layout = layoutOf(4);
    const moved = moveNode(layout, 2, at(99));
    expect(moved).toEqual({
      ...layout,
      epoch: 2,
      nodes: layout.nodes.map((node) => (node.id === 2 ? { ...node, address: at(99) } : node)),
    });
    expect(moved && moveNode(moved, 2, at(99))).toBeUndefined();
    expect(moveNode(layout, 77, at(99))).toBeUndefined();
  });

  it('cannot record a new address at the maximum epoch', () => {
    const last = { ...layoutOf(4), epoch: EPOCH_MAX };
    expect(moveNode(last, 2, at(99))).toBeUndefined();
    expect(moveNode({ ...last, epoch: EPOCH_MAX - 1 }, 2, at(99))?.epoch).toBe(EPOCH_MAX);
  });

  it("gives a replacement node an unused id and the lost node's groups, in the next epoch", () => {
    const layout = { ...layoutOf(2), groups: [{ id: 0, members: [2, 1, 3], protocol: 'p' }] };
    const next = { instance: 'new', address: at(99) };
    const replaced = replaceNode(layout, 1, next);
    expect(replaced).toEqual({
      ...layout,
      epoch: 2,
      nodes: layout.nodes.map((node) => (node.id === 1 ? { ...next, id: 4 } : node)),
      groups: [{ id: 0, members: [2, 4, 3], protocol: 'p' }],
    });
    expect(replaced && replaceNode(replaced, 4, next)?.groups[0]?.members).toEqual([2, 5, 3]);
    expect([1, 2, 3, 4].map((node) => isReplacement(layout, node))).toEqual([false, false, false, true]);
    expect(replaceNode({ ...layout, epoch: EPOCH_MAX }, 1, next)).toBeUndefined();
  });

  it('names the groups of a node', () => {
    const layout = {
      ...layoutOf(2),
      groups: [
        { id: 0, members: [1, 2], protocol: 'p' },
        { id: 1, members: [2, 3], protocol: 'p' },
      ],
    };
    expect(groupsOf(layout, 1).map(({ id }) => id)).toEqual([0]);
    expect(groupsOf(layout, 2).map(({ id }) => id)).toEqual([0, 1]);
  });
});
