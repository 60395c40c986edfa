import { decodeAll, DecodeError, encodeUtf8, Writer } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { chainCodec, sequencePaxosCodec, ZERO_BALLOT } from '../../src/index.ts';
import { ChainCluster, typeOf } from './chain-cluster.ts';

/** n1 leads n1, n2 and n3, and has decided one command. */
function started(): ChainCluster {
  const cluster = new ChainCluster([1, 2, 3, 4, 5, 6], [1, 2, 3]);
  cluster.run(2);
  cluster.propose(1, 'a');
  cluster.deliverAll();
  return cluster;
}

/** The newcomers are in sync, and n1 has proposed the stop-sign. Its accepts are in flight. */
function sealing(members: readonly number[]): ChainCluster {
  const cluster = started();
  cluster.move(members);
  if (members.some((id) => id > 3)) cluster.run(1);
  cluster.round(1);
  expect(cluster.chain(1)?.isSealed).toBe(true);
  return cluster;
}

const numbers = (cluster: ChainCluster): (number | undefined)[] =>
  cluster.ids.map((id) => cluster.chain(id)?.configuration.number);

describe('a move', () => {
  it.each([
    [[1, 2, 4], 1],
    [[4, 2, 3], 2],
    [[4, 5, 6], 4],
    [[1, 2, 3, 4, 5], 1],
    [[3], 3],
  ])('to %j gives n%i the lead without a heartbeat round, and continues the log', (members, leader) => {
    const cluster = sealing(members);
    cluster.deliverAll();
    for (const id of cluster.ids) cluster.apply(id);
    cluster.deliverAll();
    expect(cluster.leader).toBe(leader);
    expect(cluster.outcomes.get(cluster.propose(leader, 'b'))).toBe(2);
    cluster.deliverAll();
    expect(members.map((id) => cluster.chain(id)?.decidedIndex)).toEqual(members.map(() => 3));
    expect(cluster.chain(leader)?.configuration).toEqual({ number: 1, members, startIndex: 2 });
  });

  it('counts no newcomer in a quorum', () => {
    const cluster = started();
    cluster.move([1, 4, 5]);
    cluster.run(1);
    cluster.propose(1, 'b');
    cluster.deliverAll(({ to }) => to !== 2 && to !== 3);
    expect([1, 4, 5].map((id) => cluster.chain(id)?.logLength)).toEqual([2, 2, 2]);
    expect(cluster.chain(1)?.decidedIndex).toBe(1);
  });

  it('is not sealed while a newcomer is silent, even one that was in sync', () => {
    const cluster = started();
    cluster.move([1, 2, 4]);
    cluster.run(1);
    cluster.run(5, [1, 2, 3]);
    expect(cluster.chain(1)?.isSealed).toBe(false);
    expect(numbers(cluster)).toEqual([0, 0, 0, 0, undefined, undefined]);
  });

  it('that is cancelled ends the configuration with the same members', () => {
    const cluster = started();
    cluster.move([1, 2, 4]);
    cluster.cancel();
    cluster.run(3, [1, 2, 3]);
    expect(cluster.chain(1)?.configuration).toMatchObject({ number: 1, members: [1, 2, 3] });
  });

  it('completes if it is cancelled after the seal', () => {
    const cluster = sealing([1, 2, 4]);
    cluster.cancel();
    cluster.run(3);
    expect(cluster.chain(1)?.configuration).toMatchObject({ number: 1, members: [1, 2, 4] });
  });

  it('completes from a removed member if the next members missed the stop-sign', () => {
    const cluster = sealing([4, 5, 6]);
    cluster.deliverAll(({ to }) => to <= 3);
    for (const id of [1, 2, 3]) cluster.apply(id);
    cluster.run(8, [3, 5, 6]);
    expect([5, 6]).toContain(cluster.leader);
  });
});

describe('the read rule', () => {
  it('keeps a sealed leader from serving a read that its old quorum would still confirm', () => {
    const cluster = sealing([4, 5, 6]);
    // n2 and n3 accept the stop-sign and never learn that it is decided. n1 has not applied it yet.
    cluster.deliverAll((packet) => packet.to > 3 || typeOf(packet) !== 'decide');
    cluster.run(1, [4, 5, 6]);
    cluster.propose(4, 'newer');
    cluster.deliverAll();
    expect(cluster.decided).toHaveLength(3);
    const read = cluster.read(1);
    cluster.deliverAll();
    expect(cluster.outcomes.get(read)).toBe('stopped');
  });
});

describe('a deleted replica', () => {
  it('does not vote again in its former configuration when it returns as a newcomer', () => {
    const cluster = started();
    // n2 sleeps through the move, and n3 is removed and deleted.
    const awake = [1, 3, 4];
    cluster.move([1, 2, 4], awake);
    cluster.run(4, awake);
    cluster.establish();
    cluster.learn(3);
    expect(cluster.chain(3)).toBeUndefined();
    cluster.move([1, 3, 4], [3]);
    cluster.run(10, [2, 3]);
    expect(cluster.chain(2)?.leading).toBe(false);
    expect(cluster.chain(3)?.term).toEqual(ZERO_BALLOT);
  });

  it('does not vote in an outdated configuration that a stale member hands it', () => {
    const cluster = started();
    cluster.move([1, 2, 3]);
    cluster.run(3);
    cluster.establish();
    // n2 stays in configuration 1, of which n3 was a member.
    const awake = [1, 3, 4];
    cluster.move([1, 2, 4], awake);
    cluster.run(4, awake);
    cluster.establish();
    cluster.learn(3);
    cluster.move([1, 3, 4], [3]);
    cluster.deliver({ from: 3, to: 2, message: { type: 'catch-up', from: 0 } });
    cluster.run(10, [2, 3]);
    expect(cluster.chain(3)?.configuration.number).toBe(1);
    expect([2, 3].map((id) => cluster.chain(id)?.leading)).toEqual([false, false]);
  });
});

describe('a replica that went on alone from a stale data directory', () => {
  it.each([1, 30])('reports the divergence of its %i entries instead of catching up', (count) => {
    const [real, stale] = [new ChainCluster([1, 2], [1]), new ChainCluster([1], [1])];
    for (const cluster of [real, stale]) cluster.run(2);
    for (let index = 0; index < 20; index += 1) real.propose(1, `real ${index}`);
    for (let index = 0; index < count; index += 1) stale.propose(1, `stale ${index}`);
    real.move([1, 2]);
    real.run(5);
    real.deliver({ from: 1, to: 2, message: { type: 'catch-up', from: count } });
    expect(() => real.packets.forEach((packet) => stale.deliver(packet))).toThrow('n1 reports a diverged log');
  });
});

describe('a forced configuration', () => {
  it('starts from the log of its source, undecided entries included', () => {
    const cluster = started();
    cluster.propose(1, 'b');
    cluster.deliverAll(({ to }) => to === 2);
    cluster.goals.push({ established: 1000, members: [2, 4] });
    for (const id of [2, 4]) cluster.learn(id);
    cluster.chain(2)?.force([2, 4], { kind: 'command', payload: encodeUtf8('mark') });
    cluster.run(6, [2, 4]);
    expect(cluster.chain(2)?.leading).toBe(true);
    expect(cluster.chain(4)?.configuration).toEqual({ number: 1000, members: [2, 4], startIndex: 4 });
  });
});

describe('the encoding', () => {
  it('of the first configuration is that of plain Sequence Paxos', () => {
    const chain = started().chain(1);
    const writer = new Writer();
    chainCodec.writeHeartbeat(writer, chain?.heartbeat() as never);
    expect(decodeAll(writer.finish(), sequencePaxosCodec.readHeartbeat)).toEqual(chain?.heartbeat());
  });

  it('refuses a stop-sign that cannot be read', () => {
    const entries = [{ kind: 'stop-sign', payload: encodeUtf8('?') }] as const;
    const writer = new Writer();
    chainCodec.writeMessage(writer, { type: 'accept', ballot: ZERO_BALLOT, from: 0, decidedIndex: 0, entries });
    expect(() => decodeAll(writer.finish(), chainCodec.readMessage)).toThrow(DecodeError);
  });
});
