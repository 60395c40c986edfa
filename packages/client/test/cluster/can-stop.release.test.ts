import type { GroupLayout } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import type { GroupStatus } from '../../src/index.ts';
import { layoutOf, ScriptedCluster } from './scripted-cluster.ts';

const inSync = { leader: 1, ballot: 2, acceptedBallot: [2, 3, 1], decidedIndex: 100, appliedIndex: 100 };

/** Five nodes and one group, which n1 leads. */
function setUp(members = [1, 2, 3], group: Partial<GroupLayout> = {}, ofSecond: Partial<GroupStatus> = {}) {
  const layout = layoutOf(1, [1, 2, 3, 4, 5], [members]);
  const cluster = new ScriptedCluster({ ...layout, groups: layout.groups.map((each) => ({ ...each, ...group })) });
  cluster.reportOf = (node) => ({ ...inSync, ...(node === 2 && ofSecond) });
  const reasons = async (node: string) => (await cluster.api.canStop(node)).blockers.map(({ reason }) => reason);
  return { cluster, reasons };
}

describe.concurrent('canStop', () => {
  it('allows stopping a leader, a follower or a node without replicas, by name or address', async () => {
    const { cluster } = setUp();
    for (const [name, id] of Object.entries({ n1: 1, 'a:3': 3, 5: 5 }))
      expect(await cluster.api.canStop(name)).toEqual({ canStop: true, nodes: [id], blockers: [] });
  });

  it.each(['n6', 'a:9', 'db'])('rejects %s, which is no node', async (name) => {
    const { cluster } = setUp();
    cluster.down.add(9);
    await expect(cluster.api.canStop(name)).rejects.toMatchObject({ code: 'bad-request' });
  });

  it('allows stopping a member that is down, but not a second member', async () => {
    const { cluster, reasons } = setUp();
    cluster.down.add(2);
    expect(await reasons('n2')).toEqual([]);
    expect(await cluster.api.canStop('n3')).toEqual({
      canStop: false,
      nodes: [3],
      blockers: [{ groups: [0], reason: 'n2 does not answer' }],
    });
  });

  it('refuses when no node answers', async () => {
    const { cluster } = setUp();
    for (const node of [1, 2, 3, 4, 5]) cluster.down.add(node);
    expect((await cluster.api.canStop('n3')).canStop).toBe(false);
  });

  it('refuses if the replication factor tolerates no loss', async () => {
    expect(await setUp([1, 2]).reasons('n2')).toEqual(['1 of 2 replicas would remain, which is no majority']);
  });

  it.each<[Partial<GroupStatus>, string]>([
    [{ decidedIndex: 99, appliedIndex: 99 }, 'has not caught up'],
    [{ appliedIndex: 10 }, 'has not caught up'],
    [{ copiedBytes: 0 }, 'has not caught up'],
    [{ acceptedBallot: [1, 3, 1] }, 'has not caught up'],
    [{ learner: true }, 'is recovering lost state'],
    [{ leader: 0 }, 'sees no leader'],
  ])('does not count a replica with %j', async (report, trouble) => {
    const { reasons } = setUp([1, 2, 3], {}, report);
    expect(await reasons('n3')).toEqual([`n2 ${trouble}`]);
    expect(await reasons('n2')).toEqual([]);
  });

  it.each([
    [{ stopping: true }, 'n2 is shutting down'],
    [{ scrub: { damage: [{ part: 'log' }] } }, 'n2 has a damaged file'],
    [{ diskStalled: true }, 'n2 has a full or unresponsive disk'],
    [{ nodes: [{ id: 3, suspected: true }] }, 'n2, n3 do not reach each other'],
  ])('does not count on a node with %j', async (fields, reason) => {
    const { cluster, reasons } = setUp();
    cluster.fieldsOf = (node) => (node === 2 ? fields : {});
    expect(await reasons('n1')).toEqual([reason]);
  });

  it('counts followers that trail a busy leader', async () => {
    const { cluster, reasons } = setUp();
    let decidedIndex = 100;
    cluster.reportOf = (node) => {
      if (node === 1) decidedIndex += 50;
      return { ...inSync, decidedIndex, appliedIndex: node === 1 ? decidedIndex : decidedIndex - 120 };
    };
    expect(await reasons('n1')).toEqual([]);
  });

  it('does not count a node that stops answering during the check', async () => {
    const { cluster, reasons } = setUp();
    let answers = 0;
    cluster.fieldsOf = (node) => {
      if (node === 2 && (answers += 1) === 2) cluster.down.add(2);
      return {};
    };
    expect(await reasons('n3')).toEqual(['n2 does not answer']);
  });

  it('needs a majority both before and after a move', async () => {
    const shrinking = setUp([1, 2, 3, 4, 5], { move: { members: [1, 2, 3], state: 'planned' } });
    shrinking.cluster.down.add(2);
    expect(await shrinking.reasons('n3')).toEqual(['after the move in progress, n2 does not answer']);
    expect(await shrinking.reasons('n4')).toEqual([]);
    const healing = setUp([1, 2, 3], { move: { members: [1, 3, 4], state: 'copying' } });
    healing.cluster.down.add(2);
    expect(await healing.reasons('n3')).toEqual(['n2 does not answer']);
  });

  it('follows a layout that changes during the check', async () => {
    const { cluster, reasons } = setUp();
    cluster.down.add(4);
    let answers = 0;
    cluster.fieldsOf = (node) => {
      if (node === 5 && (answers += 1) === 2) cluster.current = layoutOf(2, [1, 2, 3, 4, 5], [[1, 3, 4]]);
      return {};
    };
    expect(await reasons('n3')).toEqual(['n4 does not answer']);
  });

  it("prefers the leader's voters to the layout, unless its configuration is outdated", async () => {
    const ahead = setUp();
    ahead.cluster.down.add(4);
    ahead.cluster.reportOf = () => ({ ...inSync, configuration: 1, voters: [1, 3, 4] });
    expect(await ahead.reasons('n3')).toEqual(['n4 does not answer']);
    expect(await setUp([1, 2, 3], { configuration: 1 }).reasons('n3')).not.toEqual([]);
  });
});
