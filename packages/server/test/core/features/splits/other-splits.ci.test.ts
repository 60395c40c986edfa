/** Requests that were routed under other splits than their group has, and transactions during a split. */
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { grant, renew, step } from '@kvorum/test-support/core/rig';
import { ANONYMOUS, get } from '@kvorum/test-support/core/secured-cluster';
import { add, b, put } from '@kvorum/test-support/core/values';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { nodeRequest, soleOutcome } from '../../../../src/core/messages/sole-command.ts';
import { abort, distributed, gist, intentOf, prepare } from '../transactions/commands.ts';
import { KEYS, SplittingCluster, valueIn } from './splitting-cluster.ts';

const keyIn = (cluster: SplittingCluster, group: number): string => KEYS.find((key) => cluster.groupOf(key) === group);

/** The only refusal that proves to a client that a write has never run. */
const NEVER_RAN = { type: 'results', results: [{ type: 'refused', code: 'wrong-group' }] };

describe('after a split', () => {
  let cluster: SplittingCluster;
  let answered;

  beforeAll(() => {
    cluster = new SplittingCluster({ partitions: 2 });
    const transfer = distributed([1, 2].map((group) => step.put(keyIn(cluster, group), keyIn(cluster, group))));
    answered = [add('counter', 1n), transfer]
      .map((command) => cluster.request(command))
      .map((request) => ({ request, outcome: cluster.outcomeOf(request) }));
    cluster.split(4);
  });

  it('the old session repeats its results', () => {
    expectMark('split-reply-in-old-session');
    expect(answered.map(({ outcome }) => gist(outcome))).toEqual(['added', 'committed']);
    for (const { request, outcome } of answered) expect(cluster.outcomeOf(request)).toEqual(outcome);
    expect(cluster.get('counter')).toBe('1');
  });

  it.each([1, 3])('an outdated write or read of a key that is now in group %i is refused', (group) => {
    const key = keyIn(cluster, group);
    expect(cluster.send(cluster.request(put(key, 'late'), 0))()).toMatchObject(NEVER_RAN);
    expect(cluster.send(cluster.request(distributed([step.put(key, 'late')]), 0))()).toMatchObject(NEVER_RAN);
    expect(cluster.get(key, 0)).toBe('wrong-group');
    expect(cluster.get(key)).toBe(key);
  });

  it('no member answers an outdated local read', () => {
    const read = { type: 'local-read', group: 1, query: get(keyIn(cluster, 3)) } as const;
    for (const node of cluster.running) expect(valueIn(cluster.send(read, node)())).toBe('wrong-group');
  });

  it('a key is validated under the splits of its request', () => {
    const read = { type: 'read', query: get(keyIn(cluster, 3)) } as const;
    expect(valueIn(cluster.send({ ...read, group: 1, splits: 1 })())).toBe('wrong-group');
    expect(valueIn(cluster.send({ ...read, group: 3, splits: 0 })())).toBe('wrong-group');
    expect(valueIn(cluster.send({ ...read, group: 3, splits: 2 })())).toBe('unavailable');
  });

  it('versions keep rising in every heir', () => {
    const before = answered[1].outcome.outcome.version;
    for (const group of [1, 3]) {
      const key = keyIn(cluster, group);
      expect(cluster.write(put(key, key)).version).toBeGreaterThan(before);
    }
  });

  it('a transaction across the heirs commits, and leaves no intent or commit record', () => {
    const keys = [3, 1, 4].map((group) => keyIn(cluster, group));
    expect(gist(cluster.write(distributed(keys.map((key) => step.put(key, key)))))).toBe('committed');
    const tables = [1, 2, 3, 4].map((group) => cluster.replica(cluster.leaderOf(group), group).applied.coordination);
    cluster.nodes.until(() => tables.every(({ intents, decisions }) => intents.size + decisions.size === 0));
    cluster.expectDivided();
  });
});

describe('the drain', () => {
  /** Keeps the group from its cut with an intent whose home does not exist. Returns the function that drops it. */
  function block(cluster: SplittingCluster, group: number): () => void {
    const leader = cluster.replica(cluster.leaderOf(group), group);
    const submit = (command) => {
      let outcome;
      leader.submit(nodeRequest(group, command), { reply: (reply) => (outcome = soleOutcome(reply)) });
      cluster.nodes.until(() => outcome !== undefined);
      return outcome;
    };
    const intent = intentOf(submit(prepare([step.put('locked', 'never')], [], { home: 9 })));
    return () => void submit(abort(intent));
  }

  it('delays only the parent that has an intent, which serves under its old splits meanwhile', () => {
    const cluster = new SplittingCluster({ partitions: 2 });
    const release = block(cluster, 2);
    cluster.beginSplit(4);
    cluster.awaitCommit(4);
    cluster.leaderOf(3);
    const key = keyIn(cluster, 2);
    expect(gist(cluster.outcomeOf(cluster.request(put(key, key), 0)))).toBe('written');
    expect(gist(cluster.outcomeOf(cluster.request(put(key, 'early'), 1)))).toBe('busy');
    expect([cluster.get(key, 0), cluster.get(key, 1)]).toEqual([key, 'busy']);
    const transfer = distributed([step.put(keyIn(cluster, 1), 'early'), step.put(key, 'early')]);
    expect(gist(cluster.outcomeOf(cluster.request(transfer, 1)))).toBe('busy');
    release();
    cluster.expectDivided();
  });

  it('does not count against a lease whose holder has the new layout, and so gets no answer', () => {
    const cluster = new SplittingCluster();
    const release = block(cluster, 1);
    cluster.beginSplit(2);
    cluster.awaitCommit(2);
    cluster.outcomeOf(cluster.request(grant(1, 1000), 0, 1));
    const renewal = cluster.request(renew(1), 1, 1);
    cluster.nodes.run(2000);
    expect(gist(cluster.outcomeOf(renewal))).toBe('busy');
    release();
    cluster.expectDivided();
    expect(cluster.outcomeOf(renewal)).toMatchObject({ leases: [{ parts: [] }] });
    cluster.nodes.run(2000);
    expect(cluster.outcomeOf(cluster.request(renew(1), 1, 1))).toMatchObject({ leases: [undefined] });
  });

  it('allows no direct read, and a read from before it is not confirmed after the cut', () => {
    const cluster = new SplittingCluster();
    const reads = cluster.nodes.server(cluster.leaderOf(1)).node.directReadsOf(ANONYMOUS);
    const before = KEYS.map((key) => reads.read(b(key)));
    expect(before).not.toContain(undefined);
    const release = block(cluster, 1);
    cluster.beginSplit(2);
    cluster.awaitCommit(2);
    cluster.nodes.until(() => cluster.replica(cluster.leaderOf(1), 1).cuts.isDue);
    const [staying, moving] = [1, 2].map((group) => keyIn(cluster, group));
    expect([staying, moving].map((key) => reads.read(b(key)))).toEqual([undefined, undefined]);
    release();
    cluster.expectDivided();
    expect(reads.read(b(staying))?.found?.value).toEqual(b(staying));
    const confirmed = vi.fn();
    reads.confirm(before[KEYS.indexOf(moving)], confirmed);
    expect(confirmed.mock.calls).toEqual([[false]]);
  });

  it('refuses the prepares of the old splits, until the cut of home proves that they never commit', () => {
    const cluster = new SplittingCluster({ partitions: 2 });
    const releases = [1, 2].map((group) => block(cluster, group));
    const transfer = cluster.request(distributed([1, 2].map((group) => step.put(keyIn(cluster, group), 'late'))));
    cluster.beginSplit(4);
    cluster.awaitCommit(4);
    cluster.nodes.until(() => cluster.running.every((node) => cluster.replica(node, 2).cuts.isDue));
    expect(gist(cluster.outcomeOf(transfer))).toBe('busy');
    releases[1]();
    cluster.leaderOf(4);
    expect(gist(cluster.outcomeOf(transfer))).toBe('busy');
    releases[0]();
    cluster.expectDivided();
    expect(cluster.send(transfer)()).toMatchObject(NEVER_RAN);
  });

  it('ends a large transaction that has got a part just before the commit', () => {
    expectMark('parts-aborted');
    const cluster = new SplittingCluster();
    const part = (number: number, operations = []) => {
      const command = { type: 'part', key: b(KEYS[0]), number, checks: [], operations };
      return cluster.send({ ...cluster.request(command, 0), reservation: 7 })();
    };
    expect(soleOutcome(part(0))).toMatchObject({ state: 'granted' });
    const { log } = cluster.replica(cluster.leaderOf(0), 0);
    cluster.beginSplit(2);
    const { logLength } = log;
    cluster.nodes.until(() => log.logLength > logLength);
    expect(gist(soleOutcome(part(1, [step.put(KEYS[0], 'never')])))).toBe('committed');
    // The transaction would time out only after 3 seconds.
    cluster.nodes.run(1000);
    expect(part(2, [step.put(KEYS[1], 'never')])).toMatchObject(NEVER_RAN);
    cluster.expectDivided();
  });
});

it('the commit of a cut does not count against a lease, however slow it is', () => {
  const cluster = new SplittingCluster({ nodes: 1 });
  const { nodes } = cluster;
  cluster.outcomeOf(cluster.request(grant(1, 3000), 0, 1));
  const { stateStorage } = nodes.server(1);
  const commit = stateStorage.commit.bind(stateStorage);
  const { applied } = cluster.replica(1, 1);
  vi.spyOn(stateStorage, 'commit').mockImplementation((...rest) => {
    if (applied.isBeingReplaced) nodes.clock.setTimer(4000, () => commit(...rest));
    else commit(...rest);
  });
  const startMs = nodes.clock.monotonicMs();
  cluster.split(2);
  expect(nodes.clock.monotonicMs() - startMs).toBeGreaterThan(4000);
  expect(cluster.outcomeOf(cluster.request(renew(1), 1, 1))).toMatchObject({ leases: [{ parts: [] }] });
});

it('a cut ends the reservations of the parent', () => {
  const cluster = new SplittingCluster();
  const keys = KEYS.map(b);
  const reserve = { type: 'reserve', key: keys[0], reads: [], writes: keys };
  const ask = (reservation: number) => cluster.send({ ...cluster.request(reserve, 0), reservation });
  const leader = cluster.replica(cluster.leaderOf(1), 1);
  cluster.beginSplit(2);
  cluster.awaitCommit(2);
  expect(soleOutcome(ask(7)())).toMatchObject({ state: 'granted' });
  expect([leader.applied.splits, leader.reservations.isEmpty]).toEqual([0, false]);
  cluster.nodes.until(() => leader.applied.splits === 1 && !leader.applied.isBeingReplaced);
  expect([leader.serves, leader.reservations.isEmpty]).toEqual([true, true]);
  expect(ask(7)()).toMatchObject(NEVER_RAN);
  expect(leader.reservations.isEmpty).toBe(true);
});

it('a follower that has missed the cut answers only the reads that allow its staleness', () => {
  const cluster = new SplittingCluster();
  const follower = cluster.bystanderOf(1);
  cluster.nodes.run(1000);
  cluster.nodes.isolate(follower);
  cluster.beginSplit(2);
  cluster.awaitCommit(2);
  const key = keyIn(cluster, 2);
  const { version } = cluster.write(put(key, 'new'));
  const read = (more: object) =>
    valueIn(cluster.send({ type: 'local-read', group: 1, query: get(key), ...more }, follower)());
  expect(read({})).toBe(key);
  expect(read({ splits: 1 })).toBe('unavailable');
  const fresh = cluster.send({ type: 'local-read', group: 1, query: get(key), floor: version - 2 }, follower);
  expect(valueIn(fresh())).toBe('behind');
});
