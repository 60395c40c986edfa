import { KvorumError } from '@kvorum/common';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { layoutOf, ScriptedCluster } from './scripted-cluster.ts';

const FIVE = [1, 2, 3, 4, 5];

function without(lost: readonly number[], groups: readonly (readonly number[])[]): ScriptedCluster {
  const cluster = new ScriptedCluster(layoutOf(1, FIVE, groups));
  for (const node of lost) cluster.down.add(node);
  return cluster;
}

it('refuses while every group has a live majority', async () => {
  await expect(without([1, 2], [FIVE]).api.planRecovery()).rejects.toThrow(/nothing to recover.*drain n1 n2/);
});

it('prefers the newer ballot to the longer log, and restarts a group without survivors empty', async () => {
  const cluster = without([1, 2, 3], [FIVE, [1, 4, 5], [1, 2, 3]]);
  cluster.reportOf = (node) =>
    node === 4
      ? { acceptedBallot: [1, 0, 1], logLength: 9, revision: 7 }
      : { acceptedBallot: [2, 0, 2], logLength: 5, revision: 4 };
  const plan = await cluster.api.planRecovery();
  expect(plan.groups).toEqual([
    { group: 0, from: FIVE, to: [5, 4], revision: 4 },
    { group: 2, from: [1, 2, 3], to: [4], revision: undefined },
  ]);
  await cluster.api.recover(plan);
  expect(cluster.changes).toMatchObject([{ type: 'recover', epoch: 1, lost: [1, 2, 3], revision: 7 }]);
});

it('counts the voters of a configuration that the layout does not show yet', async () => {
  const cluster = without([1, 2], [[3, 4, 5]]);
  cluster.reportOf = (node) => (node === 3 ? { configuration: 1, voters: [1, 2, 3] } : {});
  expect((await cluster.api.planRecovery()).groups).toMatchObject([{ from: [1, 2, 3], to: [3] }]);
});

it('does not count learners', async () => {
  const cluster = without([1], [[1, 2, 3]]);
  cluster.reportOf = (node) => (node === 2 ? { learner: true, logLength: 0 } : { logLength: 3 });
  const plan = await cluster.api.planRecovery();
  expect(plan.groups).toMatchObject([{ to: [3] }]);
  await cluster.api.recover(plan);
  expect(cluster.changes).toMatchObject([{ groups: [{ members: [3], learners: [2] }] }]);
});

it('fences the data groups that keep their majority, and tries a failed one again', async () => {
  const cluster = without(
    [1, 2],
    [
      [3, 4, 5],
      [1, 2, 3],
      [2, 3, 4],
      [3, 4, 5],
    ],
  );
  cluster.reportOf = () => ({ revision: 7 });
  const plan = await cluster.api.planRecovery();
  await cluster.api.recover(plan);
  const fence = { type: 'fence', key: new Uint8Array(), after: 7, force: true };
  expect(cluster.submitted.splice(0)).toEqual([
    [2, fence],
    [3, fence],
  ]);

  cluster.failureOf = (group) => (group === 3 ? new KvorumError('unavailable', 'no leader') : undefined);
  await expect(cluster.api.recover(plan)).rejects.toThrow(
    /recovery is complete.*groups 3 may have survived.*no leader/,
  );
  expect(cluster.submitted.map(([group]) => group)).toEqual([2, 3, 3]);
});

it('refuses a confirmed plan if another node has gone down since', async () => {
  const cluster = without([1, 2, 3], [FIVE]);
  const plan = await cluster.api.planRecovery();
  cluster.down.add(4);
  await expect(cluster.api.recover(plan)).rejects.toThrow(/differ from the confirmed plan/);
  expect(cluster.changes).toEqual([]);
});

it('never drops an entry that a survivor knows to be decided', async () => {
  const report = fc.tuple(fc.nat(3), fc.nat(9), fc.nat(3)).map(([ballot, decidedIndex, undecided]) => ({
    acceptedBallot: [ballot, 0, 1],
    decidedIndex,
    logLength: decidedIndex + undecided,
  }));
  const property = fc.asyncProperty(report, report, async (of4, of5) => {
    const cluster = without([1, 2, 3], [FIVE]);
    cluster.reportOf = (node) => (node === 4 ? of4 : of5);
    const source = (await cluster.api.planRecovery()).groups[0]?.to[0] === 4 ? of4 : of5;
    expect(source.logLength).toBeGreaterThanOrEqual(Math.max(of4.decidedIndex, of5.decidedIndex));
  });
  await fc.assert(property, { seed: 1 });
});
