/** What operators see and do while a transaction across groups is open: the status, a recovery, a fence and moves. */
import type { Command, GroupId, NodeId, TransactionOperation } from '@kvorum/common';
import { drawLeaseId, encodeCommands, NO_KEY, settingsWith } from '@kvorum/common';
import { countingRandom } from '@kvorum/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { b, keyIn, text } from '@kvorum/test-support/core/values';
import { Finisher } from '../../../../src/core/features/transactions/finisher.ts';

const [HOME, PARTICIPANT] = [1, 2];
const NO_HEALING = settingsWith({ timings: { deadAfterMs: 0 } });

/** Five nodes, so that either group can lose its quorum alone. The transaction writes one key in each. */
class Rig {
  readonly cluster = MemoryCluster.form(5, { settings: NO_HEALING });
  /** The only member of both groups. */
  readonly shared = this.#membersOf(HOME).find((node) => this.#membersOf(PARTICIPANT).includes(node)) as NodeId;
  readonly #lost: NodeId[] = [];

  #membersOf(group: GroupId): readonly NodeId[] {
    return this.cluster.layout.groups[group]?.members ?? [];
  }

  /** The reports of the group's running replicas. */
  replicas(group: GroupId) {
    return this.cluster.layout.nodes.flatMap(({ address: { port } }) => {
      const status = this.cluster.server(port).running?.report();
      return (status?.groups ?? []).filter((each) => each.group === group).map((each) => ({ ...each, port }));
    });
  }

  leader(group: GroupId) {
    const find = () => this.replicas(group).find(({ leading }) => leading);
    this.cluster.until(() => find() !== undefined);
    return find() as NonNullable<ReturnType<typeof find>>;
  }

  put(group: GroupId, expiry: object = { type: 'none' }): TransactionOperation {
    return { type: 'put', key: keyIn(this.cluster.layout, group), value: b('new'), expiry } as TransactionOperation;
  }

  /** Sends the command in a new session, and returns the function that waits for its result. */
  send(group: GroupId, command: Command) {
    const { port } = this.leader(group);
    const opened = this.cluster.ask(port, { type: 'group', forward: true, request: { type: 'open-session', group } });
    if (opened?.type !== 'session') throw new Error(`no session: ${JSON.stringify(opened)}`);
    const commands = encodeCommands([{ sequence: 1, command }]);
    const request = { type: 'execute', group, session: opened.session, floor: 1, after: 0, commands } as const;
    const wait = this.cluster.send(port, { type: 'group', forward: true, request });
    return () => {
      const reply = wait();
      return reply?.type === 'results' ? reply.results[0] : reply;
    };
  }

  begin(share = this.put(PARTICIPANT)): void {
    const own = this.put(HOME);
    this.send(HOME, { type: 'distributed', key: own.key, checks: [], operations: [own, share] });
  }

  untilPrepared(): void {
    this.cluster.until(() => this.leader(PARTICIPANT).intents === 1);
  }

  untilDecided(): void {
    this.cluster.until(() => this.leader(HOME).commitRecords === 1);
  }

  /** Kills two members of the group, and leaves the other group its quorum. */
  loseQuorum(group: GroupId): void {
    this.#lost.push(...this.#membersOf(group).filter((node) => node !== this.shared));
    this.cluster.kill(...this.#lost);
  }

  restart(): void {
    for (const port of this.#lost) this.cluster.start(port);
  }

  /** Restarts every group without a quorum from its survivor. */
  recover(): void {
    const { cluster } = this;
    cluster.run(1000);
    const isLive = (node: NodeId): boolean => !this.#lost.includes(node);
    const groups = cluster.layout.groups
      .map(({ id, members }) => ({ group: id, members: members.filter(isLive) }))
      .filter(({ members }) => members.length < 2);
    const change = { type: 'recover', epoch: cluster.layout.epoch, lost: this.#lost, revision: 100, groups } as const;
    cluster.change(cluster.ids.find(isLive) as NodeId, change);
  }

  /** The values of home's key and of the participant's, once nothing of the transaction is left. */
  outcome(): (string | undefined)[] {
    const { cluster } = this;
    const startMs = cluster.clock.monotonicMs();
    const replicas = () => [HOME, PARTICIPANT].flatMap((group) => this.replicas(group));
    cluster.run(500);
    cluster.until(() => replicas().every(({ intents = 0, commitRecords = 0 }) => intents + commitRecords === 0));
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(5000);
    return [HOME, PARTICIPANT].map((group) => {
      const request = { type: 'read', group, query: { type: 'get', key: keyIn(cluster.layout, group) } } as const;
      const reply = cluster.ask(this.leader(group).port, { type: 'group', forward: true, request });
      if (reply?.type !== 'value') throw new Error(`the key is not readable: ${JSON.stringify(reply)}`);
      return reply.found && text(reply.found.value);
    });
  }
}

/** The participant has an intent, and home loses its quorum before it has decided. */
function withStuckIntent(): Rig {
  const rig = new Rig();
  rig.begin();
  rig.untilPrepared();
  rig.loseQuorum(HOME);
  return rig;
}

describe('the status and the metrics', () => {
  it('report the home group and the age of the oldest intent, which grows while the group is idle', () => {
    const rig = withStuckIntent();
    rig.cluster.run(2000);
    const before = rig.leader(PARTICIPANT);
    expect(before).toMatchObject({ intents: 1, oldestIntentHome: HOME });
    expect(before.oldestIntentAgeMs).toBeCloseTo(2000, -2);
    rig.cluster.run(3030);
    const { oldestIntentAgeMs = 0, logLength, port } = rig.leader(PARTICIPANT);
    expect([oldestIntentAgeMs - (before.oldestIntentAgeMs ?? 0), logLength]).toEqual([3030, before.logLength]);

    const { node, metrics } = rig.cluster.server(port);
    const gauges = () => {
      node.collectMetrics();
      const ages = metrics.families().find(({ name }) => name === 'oldest_intent_age_seconds')?.series ?? [];
      return [metrics.value('intents'), ...ages.flatMap(({ labels, value }) => [labels, value])];
    };
    expect(gauges()).toEqual([1, `group="${PARTICIPANT}",home="${HOME}"`, oldestIntentAgeMs / 1000]);
    rig.restart();
    expect(rig.outcome()).toEqual([undefined, undefined]);
    expect(gauges()).toEqual([0, 'group="none",home="none"', 0]);
  });

  it('count the commit record that waits for a participant', () => {
    const rig = new Rig();
    rig.begin();
    rig.untilDecided();
    rig.loseQuorum(PARTICIPANT);
    rig.cluster.run(2000);
    const { node, metrics } = rig.cluster.server(rig.leader(HOME).port);
    node.collectMetrics();
    expect(metrics.value('commit_records')).toBe(1);
    rig.restart();
    expect(rig.outcome()).toEqual(['new', 'new']);
  });
});

describe('a recovery', () => {
  it.each([
    ['home', HOME],
    ['a participant', PARTICIPANT],
  ])('of %s leaves no lock, at whichever step the quorum was lost', { tags: 'release' }, (_, group) => {
    const outcomes = new Set<string>();
    for (let lostAtMs = 0; lostAtMs <= 100; lostAtMs += 10) {
      const rig = new Rig();
      rig.begin();
      rig.cluster.run(lostAtMs);
      rig.loseQuorum(group);
      rig.recover();
      outcomes.add(rig.outcome().join());
    }
    expect([...outcomes]).toEqual([',', 'new,new']);
  });

  it.each([
    ['decision', HOME, [undefined, 'new']],
    ['intent', PARTICIPANT, ['new', undefined]],
  ])('applies only part of a transaction whose %s only the lost nodes had', (_, group, outcome) => {
    const rig = new Rig();
    rig.cluster.isolate(rig.shared);
    rig.cluster.run(1000);
    rig.begin();
    rig.untilDecided();
    rig.cluster.until(() => rig.leader(PARTICIPANT).intents === undefined);
    rig.loseQuorum(group);
    rig.cluster.isolate(rig.shared, false);
    rig.recover();
    expect(rig.outcome()).toEqual(outcome);
  });

  it('commits a decided transaction, except for a key whose lease the recovery ended', () => {
    const rig = new Rig();
    const lease = drawLeaseId(countingRandom(1), PARTICIPANT);
    rig.send(PARTICIPANT, { type: 'lease-grant', key: NO_KEY, lease, ttlMs: 60_000, remainingMs: 60_000 })();
    rig.begin(rig.put(PARTICIPANT, { type: 'lease', lease }));
    rig.untilDecided();
    // The participant's leader sends its next frame, which tells the followers that the intent is decided.
    rig.cluster.run(10);
    rig.loseQuorum(PARTICIPANT);
    rig.cluster.run(1000);
    expect(rig.replicas(PARTICIPANT)).toMatchObject([{ intents: 1 }]);
    rig.recover();
    expect(rig.outcome()).toEqual(['new', undefined]);
  });
});

describe('the fence of a restore or a recovery', () => {
  const fence = { type: 'fence', key: NO_KEY, after: 0, force: true } as const;

  it('waits until an open intent is resolved', () => {
    const rig = new Rig();
    rig.begin();
    rig.untilPrepared();
    expect(rig.send(PARTICIPANT, fence)()).toMatchObject({ type: 'fenced' });
    expect(rig.leader(PARTICIPANT).intents).toBeUndefined();
    expect(rig.outcome()).toEqual(['new', 'new']);
  });

  it('is refused until the home of a stuck intent is recovered', () => {
    const rig = withStuckIntent();
    rig.cluster.run(1000);
    expect(rig.send(PARTICIPANT, fence)()).toMatchObject({ type: 'refused', code: 'busy' });
    rig.recover();
    expect(rig.send(PARTICIPANT, fence)()).toMatchObject({ type: 'fenced' });
    expect(rig.outcome()).toEqual([undefined, undefined]);
  });
});

it('a drain moves an open intent and its commit record to the new members', () => {
  const rig = new Rig();
  const { cluster } = rig;
  // The second phase is held back until the moves are complete.
  for (const method of ['commit', 'onHeartbeatRound'] as const) vi.spyOn(Finisher.prototype, method).mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  rig.begin();
  rig.untilDecided();
  const drained = rig.shared;
  cluster.change(drained, { type: 'drain', nodes: [drained] });
  cluster.run(500);
  expect(rig.replicas(HOME).map(({ commitRecords }) => commitRecords)).toEqual([1, 1, 1]);
  expect(rig.replicas(PARTICIPANT).map(({ intents }) => intents)).toEqual([1, 1, 1]);
  vi.restoreAllMocks();
  expect(rig.outcome()).toEqual(['new', 'new']);
});
