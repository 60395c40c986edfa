/** Transactions across partitions on whole nodes, with the real router, validation, disk guard and wire formats. */
import type { Command, CommandOutcome, GroupId, GroupReply, GroupRequest, NodeId } from '@kvorum/common';
import { encodeCommands, encodeGets, groupOfKey, settingsWith, withIdempotency } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { putWith, step, ttl } from '@kvorum/test-support/core/rig';
import { ANONYMOUS, Caller, get, toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, put, text } from '@kvorum/test-support/core/values';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';
import { nodeRequest, soleOutcome } from '../../../../src/core/messages/sole-command.ts';
import { absent, commit, decide, distributed, forget, gist, once, prepare, resolve, tagsOf } from './commands.ts';

const TAGS = tagsOf(3);
const keyIn = (group: GroupId, name = ''): string => `${TAGS[group - 1] ?? ''}${name}`;
const increment = (...keys: string[]) => distributed(keys.map((key) => step.add(key, 1n)));

/** Sends each request once, to the leader of its group. */
class Client {
  readonly #cluster: MemoryCluster;
  readonly #sessions = new Map<GroupId, number>();
  #sequence = 0;
  /** Undefined for the current one. */

  constructor(cluster: MemoryCluster) {
    this.#cluster = cluster;
    cluster.run(2000);
  }

  #replicas(group: GroupId): [NodeId, GroupReplica][] {
    return this.#cluster.ids.flatMap((id) => {
      const replica = this.#cluster.server(id).running?.group(group);
      return replica === undefined ? [] : [[id, replica as GroupReplica] as [NodeId, GroupReplica]];
    });
  }

  leaderOf(group: GroupId): NodeId {
    const find = (): NodeId | undefined => this.#replicas(group).find(([, { serves }]) => serves)?.[0];
    this.#cluster.until(() => find() !== undefined);
    return find() ?? 0;
  }

  /** The intents and commit records of all running replicas. */
  get leftovers(): number {
    const all = this.#cluster.layout.groups.flatMap(({ id }) => this.#replicas(id));
    const tables = all.flatMap(([, { applied }]) => applied.coordination ?? []);
    return tables.reduce((sum, { intents, decisions }) => sum + intents.size + decisions.size, 0);
  }

  send(request: GroupRequest): () => GroupReply {
    return new Caller(this.#cluster, this.leaderOf(request.group), ANONYMOUS, {}).send(
      toGroup(request),
    ) as () => GroupReply;
  }

  start(...commands: [Command, ...Command[]]): () => CommandOutcome {
    const group = groupOfKey(this.#cluster.layout, commands[0].key);
    if (!this.#sessions.has(group)) {
      const opened = this.send({ type: 'open-session', group })();
      this.#sessions.set(group, opened.type === 'session' ? opened.session : 1);
    }
    const block = encodeCommands(commands.map((command) => ({ sequence: (this.#sequence += 1), command })));
    const session = this.#sessions.get(group) ?? 0;
    const wait = this.send({ type: 'execute', group, session, floor: 0, after: 0, commands: block });
    return () => soleOutcome(wait());
  }

  write(...commands: [Command, ...Command[]]): string | undefined {
    return gist(this.start(...commands)());
  }

  /** The value, or the code of the refusal. */
  get(key: string): string | undefined {
    const reply = this.send({ type: 'read', group: groupOfKey(this.#cluster.layout, b(key)), query: get(key) })();
    return reply.type === 'value' ? reply.found && text(reply.found.value) : gist(soleOutcome(reply));
  }
}

describe('the protocol', () => {
  it.each(['sequence-paxos', 'raft', 'multi-paxos'] as const)('%s commits contending transactions', (protocol) => {
    const cluster = MemoryCluster.form(3, { protocol });
    const client = new Client(cluster);
    const orders = [TAGS, TAGS.toReversed()].map((keys) => increment(...keys));
    for (const command of orders) client.write(command);
    const waits = [...orders, ...orders].map((command) => client.start(command));
    expect(waits.map((wait) => gist(wait()))).toEqual(['committed', 'committed', 'committed', 'committed']);
    expect(TAGS.map((key) => client.get(key))).toEqual(['6', '6', '6']);
    cluster.until(() => client.leftovers === 0);
  });

  it('abd refuses a transaction across partitions as unsupported', () => {
    const cluster = MemoryCluster.form(3, { protocol: 'abd' });
    expect(new Client(cluster).write(increment(...TAGS))).toBe('unsupported');
  });
});

it("a client's two-phase commit commands and batched cross-partition transactions get bad-request", () => {
  const client = new Client(MemoryCluster.form(1));
  const intent = { group: 2, revision: 1 };
  const digests = { key: new Uint8Array(16), fingerprint: new Uint8Array(16) };
  const parts = { type: 'decide-parts', key: b(''), base: 0, timeMs: 0, intents: [intent] } as const;
  const forged = [parts, prepare([]), decide([], []), withIdempotency(decide([], []), digests)];
  const outcomes = [...forged, commit(1), resolve(intent), forget(intent)].map((command) => client.write(command));
  expect(new Set(outcomes)).toEqual(new Set(['bad-request']));
  expect([client.write(put(keyIn(1), 'v'), increment(...TAGS)), client.leftovers]).toEqual(['bad-request', 0]);
});

describe('without a quorum', () => {
  /** Five nodes, and two of them without which only `lost` has no quorum. The first is its leader. */
  function formWithWeakGroup() {
    const cluster = MemoryCluster.form(5, { partitions: 3 });
    const client = new Client(cluster);
    const groups = cluster.layout.groups.slice(1);
    for (const { id: lost, members } of groups) {
      const leader = client.leaderOf(lost);
      const others = groups.filter(({ id }) => id !== lost);
      const isSpared = (node: NodeId): boolean =>
        others.every((group) => !group.members.includes(node) || !group.members.includes(leader));
      const second = members.find((node) => node !== leader && isSpared(node));
      const [one = 0, other = 0] = others.map(({ id }) => id);
      if (second !== undefined) return { cluster, client, lost, one, other, victims: [leader, second] };
    }
    throw new Error('no two nodes take the quorum of one group alone');
  }

  it('at a participant, the transaction is unavailable, applies nothing and keeps no lock', () => {
    const { cluster, client, lost, one, other, victims } = formWithWeakGroup();
    cluster.kill(...victims);
    cluster.run(1500);
    expect(client.write(increment(keyIn(one), keyIn(other), keyIn(lost)))).toBe('unavailable');
    expect([client.get(keyIn(one)), client.get(keyIn(other))]).toEqual([undefined, undefined]);
    expect(client.write(increment(keyIn(one), keyIn(other)))).toBe('committed');
    for (const port of victims) cluster.start(port);
    cluster.run(2000);
    expect([client.get(keyIn(lost)), client.leftovers]).toEqual([undefined, 0]);
  });

  it('in the home group, only locked keys wait, the participant logs nothing, and all resolves later', () => {
    const { cluster, client, lost, one, other, victims } = formWithWeakGroup();
    const [locked, free] = [keyIn(one, 'locked'), keyIn(one, 'free')];
    client.write(putWith(locked, ttl(1000), '5'));
    client.start(increment(keyIn(lost), locked));
    cluster.until(() => client.leftovers > 0);
    cluster.kill(...victims);
    cluster.run(3000);

    const logLength = (): number => cluster.server(client.leaderOf(one)).node.group(one)?.log?.logLength ?? NaN;
    const before = logLength();
    cluster.run(3000);
    expect(logLength()).toBe(before);
    expect([client.get(locked), client.write(put(locked, 'v'))]).toEqual(['busy', 'busy']);
    expect([client.write(put(free, '1'), put(locked, 'v')), client.write(increment(keyIn(other), free))]).toEqual([
      'written',
      'committed',
    ]);
    const batch = client.send({ type: 'read', group: one, query: encodeGets([b(free), b(locked)]) })();
    expect([gist(soleOutcome(batch)), client.get(free)]).toEqual(['wrong-group', '2']);

    for (const port of victims) cluster.start(port);
    cluster.until(() => client.leftovers === 0);
    expect([client.get(keyIn(lost)), client.get(locked)]).toEqual([undefined, undefined]);
  });
});

it.each([600, 1000])(
  "a retried transaction commits once an orphan intent is resolved, although the participant's rounds last %i ms",
  (heartbeatRoundMs) => {
    const cluster = MemoryCluster.form(3, { replication: 1 });
    const client = new Client(cluster);
    const participant = client.leaderOf(2);
    expect(participant).not.toBe(client.leaderOf(1));
    cluster.kill(participant);
    const settings = settingsWith({ timings: { heartbeatRoundMs, electionTimeoutMs: heartbeatRoundMs } });
    const { node } = cluster.start(participant, { settings });
    cluster.run(5 * heartbeatRoundMs);
    const orphan = prepare([step.put(keyIn(2), 'orphan')]);
    (node.group(2) as GroupReplica).submit(nodeRequest(2, orphan), { reply: () => undefined });

    // An attempt times out after a second, and its prepare stays in the participant's queue.
    const outcomes = Array.from({ length: 5 }, () => client.write(increment(keyIn(1), keyIn(2))));
    expect(outcomes.join(' ')).toMatch(/^(?:unavailable )+(?:committed ?)+$/);
    const commits = `${outcomes.filter((outcome) => outcome === 'committed').length}`;
    expect([client.get(keyIn(1)), client.get(keyIn(2))]).toEqual([commits, commits]);
  },
);

it.each([1, 2])('a full disk in group %i refuses a transaction that adds data there, and no other', (full) => {
  const cluster = new MemoryCluster({ clusterSize: 3, replication: 1 });
  const spaces = [1, 2, 3].map((port) => {
    const space = { totalBytes: 2 ** 40, freeBytes: 2 ** 39, reserveBytes: 2 ** 20, isLow: false, isBacklogged: false };
    Object.assign(cluster.server(port).logStorage, { space });
    cluster.start(port);
    return space;
  });
  cluster.until(() => [1, 2, 3].every((port) => cluster.server(port).node.healthy));
  const client = new Client(cluster);
  expect(client.write(once(increment(...TAGS)))).toBe('committed');
  Object.assign(spaces[client.leaderOf(full) - 1] ?? {}, { freeBytes: 2 ** 19, isLow: true });
  cluster.run(200);
  expect(client.leaderOf(1)).not.toBe(client.leaderOf(2));
  expect([client.write(increment(...TAGS)), client.write(once(increment(...TAGS)))]).toEqual([
    'too-large',
    'committed',
  ]);
  cluster.run(100);
  const isFull = (place: number): boolean => client.leaderOf(place + 1) === client.leaderOf(full);
  const operations = TAGS.map((key, place) => (isFull(place) ? step.delete(key) : step.add(key, 1n)));
  expect(client.write(distributed(operations))).toBe('committed');
  expect(TAGS.map((key) => client.get(key))).toEqual(TAGS.map((_, place) => (isFull(place) ? undefined : '2')));
  cluster.until(() => client.leftovers === 0);
});

describe('the largest transactions', () => {
  it('span all partitions with 1,000 checks and operations', { tags: 'release' }, () => {
    const cluster = MemoryCluster.form(1, { partitions: 70 });
    const client = new Client(cluster);
    const tags = tagsOf(70);
    const repeated = once(increment(...tags));
    const first = client.start(repeated)();
    expect(first.intents).toHaveLength(69);
    expect([client.start(repeated)().intents, client.get(tags[69])]).toEqual([first.intents, '1']);
    const keys = Array.from({ length: 1000 }, (_, number) => `${tags[number % 70] ?? ''}${number}`);
    const command = distributed(
      keys.map((key) => step.put(key, 'v'.repeat(1090))),
      keys.map(absent),
    );
    expect([client.write(command), client.write(command)]).toEqual(['committed', 'rejected']);
    expect(client.get(keys[999] ?? '')).toHaveLength(1090);
    cluster.until(() => client.leftovers === 0);
  });

  it.each([1, 2])('write over 1 MiB in group %i and read 1 MiB in another', { tags: 'release' }, (written) => {
    const cluster = MemoryCluster.form(3);
    const client = new Client(cluster);
    const value = 'v'.repeat(2 ** 20);
    client.write(put(keyIn(3), value));
    const small = Array.from({ length: 997 }, (_, number) => step.put(keyIn(written, String(number)), 'v'.repeat(55)));
    const operations = [step.get(keyIn(1, 'home')), step.put(keyIn(written), value), ...small, step.get(keyIn(3))];
    expect(client.write(once(distributed(operations)))).toBe('committed');
    expect(client.get(keyIn(written))).toHaveLength(value.length);
    cluster.until(() => client.leftovers === 0);
  });
});
