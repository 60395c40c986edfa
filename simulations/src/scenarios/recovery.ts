/**
 * Unsafe recovery from the permanent loss of a majority. Linearizability ends at a recovery, so the checked load starts
 * after it.
 */
import type { ClusterChange, GroupLayout, Layout } from '@kvorum/common';
import { decodeUtf8, encodeUtf8, groupOfKey, METADATA_GROUP } from '@kvorum/common';
import type { KeyOperation, OperationResult } from '@kvorum/client/core';
import type { Run, Scenario } from '../run/run.ts';
import type { SimulatedClient } from '../world/clients.ts';
import type { ProcessId } from '../world/network.ts';
import { add, awaitSettled, begin, complete, DEAD_AFTER_MS, elastic, expectBalanced } from './changes.ts';
import { hasReached, STEPS } from './splits.ts';

const KEYS = 24;
const TIMEOUT_MS = 5000;

function recoveryOf(name: string, what: string, choose: (run: Run) => GroupLayout): Scenario {
  return {
    ...elastic,
    name,
    summary: `${what} loses two of three members and is recovered from a lagging survivor; versions are not issued twice`,
    nodes: 6,
    partitions: 6,
    seconds: 3,
    run(run) {
      const { world, nemesis, random, roster } = run;
      run.form();
      const client = world.client();
      const [survivor = 0, ...lost] = random.shuffle(choose(run).members).map((id) => roster.processOf(id) ?? 0);
      putAll(run, client, 'kept');
      world.runFor(1000);
      const refusal = run.operator.insist(planRecovery(run, lost), 0);
      run.require(typeof refusal === 'string', 'a recovery was accepted although the majority is alive');

      for (const process of lost) nemesis.cut(survivor, process);
      const latest = Math.max(...putAll(run, client, 'doomed'));
      nemesis.lose(...lost);
      world.runFor(random.int(1000, DEAD_AFTER_MS + 1000));
      nemesis.heal();
      begin(run, planRecovery(run, lost));
      world.runFor(random.int(0, 500));
      if (random.chance(0.5)) nemesis.crashAll(random.int(0, 300));
      awaitSettled(run);
      // The lost nodes are a quorum of their old configuration, and must find out that the recovery has replaced it.
      for (const process of lost) world.bringBack(process);
      world.runFor(DEAD_AFTER_MS);

      expectRecovered(run, client, latest);
      run.startLoad({ pauseMs: [0, 100] });
      complete(run, { type: 'rebalance' });
      expectBalanced(run, 3);
      run.heal();
      run.finish({ okShareMin: 0.5, faultyShareMin: 0.5 });
    },
  };
}

const recoverSplit: Scenario = {
  ...elastic,
  name: 'recover-split',
  summary: 'two of three nodes are lost at some step of a split; the survivor keeps every key, and the split is made',
  nodes: 3,
  spares: 2,
  seconds: 2,
  shape: (random) => ({ nodes: 3, spares: 2, replication: 3, partitions: random.pick([1, 2]) }),
  run(run) {
    const { world, nemesis, random, roster } = run;
    run.form();
    const [survivor = 0, ...lost] = random.shuffle(roster.members);
    const spares = world.processes.filter((process) => roster.isOutside(process));
    const latest = Math.max(...putAll(run, world.client(), 'kept'));
    world.runFor(1000);
    const split = { type: 'partitions', count: world.partitions * random.pick([2, 3]) } as const;
    begin(run, split);
    const step = random.pick(STEPS);
    run.requireWithin(TIMEOUT_MS, () => hasReached(run, step, split.count), `no progress towards the split's ${step}`);
    // The survivor may miss the next steps.
    for (const process of lost) nemesis.cut(survivor, process);
    world.runFor(random.pick([0, random.int(0, 500)]));
    nemesis.lose(...lost);
    world.runFor(random.int(1000, 2000));
    nemesis.heal();
    begin(run, planRecovery(run, lost, world.node(survivor)?.layout));
    world.runFor(random.int(0, 500));
    if (random.chance(0.5)) nemesis.crashAll(random.int(0, 300));
    awaitSettled(run);
    complete(run, add(run, spares));
    complete(run, { type: 'replication', factor: 3 });
    complete(run, split);

    expectRecovered(run, world.client(), latest);
    run.startLoad({ pauseMs: [0, 50] });
    world.runFor(run.durationMs);
    run.heal();
    run.finish({ okShareMin: 0.5 });
  },
};

export const recoveries: readonly Scenario[] = [
  recoveryOf(
    'recover-metadata',
    'the metadata group',
    ({ roster }) => roster.layout.groups[METADATA_GROUP] as GroupLayout,
  ),
  recoveryOf('recover-data', 'a data group', ({ roster }) => {
    const [metadata, ...others] = roster.layout.groups as [GroupLayout, ...GroupLayout[]];
    const shared = ({ members }: GroupLayout): number => members.filter((id) => metadata.members.includes(id)).length;
    return others.reduce((a, b) => (shared(b) < shared(a) ? b : a));
  }),
  recoverSplit,
];

/** Expects that the keys which the survivor had are there, and that recovered groups issue versions above `latest`. */
function expectRecovered(run: Run, client: SimulatedClient, latest: number): void {
  const { roster } = run;
  const recovered = roster.layout.groups.filter(({ recovery }) => recovery !== undefined).map(({ id }) => id);
  for (const [place, version] of putAll(run, client, 'later').entries()) {
    const kept = ask(run, client, { type: 'get', key: keyOf('kept', place) });
    const value = kept.type === 'value' && kept.found && decodeUtf8(kept.found.value);
    run.expect(value === 'kept', `violation: a key that the survivor had is now ${value}`);
    const isReused = recovered.includes(groupOfKey(roster.layout, keyOf('later', place))) && version <= latest;
    run.expect(!isReused, `violation: version ${version} follows version ${latest}`);
  }
}

/** With two nodes lost, a group of three that has lost its quorum has exactly one survivor. */
function planRecovery(
  { world, roster }: Run,
  processes: readonly ProcessId[],
  layout: Layout = roster.layout,
): ClusterChange {
  const lost = processes.map((process) => roster.idOf(process));
  const replicas = world.up.flatMap((process) => world.node(process)?.status()['groups'] as { revision: number }[]);
  const groups = layout.groups
    .map(({ id, members }) => ({ group: id, members: members.filter((member) => !lost.includes(member)) }))
    .filter(({ members }) => members.length === 1);
  const revision = Math.max(...replicas.map((replica) => replica.revision));
  return { type: 'recover', epoch: layout.epoch, lost, revision, groups };
}

function keyOf(name: string, place: number): Uint8Array {
  return encodeUtf8(`${name}-${place}`);
}

/** Writes keys in all groups, and returns their versions. */
function putAll(run: Run, client: SimulatedClient, name: string): number[] {
  return Array.from({ length: KEYS }, (_, place) => {
    const put = ask(run, client, { type: 'put', key: keyOf(name, place), value: encodeUtf8(name) });
    return put.type === 'result' && put.result.type === 'written' ? put.result.version : 0;
  });
}

/** Runs the operation, and requires that it succeeds. */
function ask(run: Run, { core }: SimulatedClient, operation: KeyOperation): OperationResult {
  const outcomes: (OperationResult | Error)[] = [];
  core.submit(operation, TIMEOUT_MS, (outcome) => outcomes.push(outcome));
  run.world.runUntil(() => outcomes.length > 0, 2 * TIMEOUT_MS);
  const [outcome = new Error('no answer')] = outcomes;
  const problem = outcome instanceof Error ? outcome.message : undefined;
  run.require(
    problem === undefined,
    `no progress with a ${operation.type} of ${decodeUtf8(operation.key)}: ${problem}`,
  );
  return outcome as OperationResult;
}
