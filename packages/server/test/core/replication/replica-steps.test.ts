/** Three replicas of Sequence Paxos that are stepped only when they ask for it. */
import type { GroupReply, GroupRequest, NodeId } from '@kvorum/common';
import { defaultTimings, equalBytes, Writer } from '@kvorum/common';
import { beforeEach, expect, it, vi } from 'vitest';
import { b, seatOf } from '@kvorum/test-support/core/values';
import { GroupReplica } from '../../../src/core/replication/group-replica.ts';
import { sequencePaxos } from '../../../src/core/replication/protocols.ts';

const MEMBERS = [1, 2, 3];

class Member {
  readonly replica: GroupReplica;
  isAwake = false;
  isObserved = false;
  steps = 0;
  /** Replaced only by a different one, as on a link. */
  heartbeat: Uint8Array = new Uint8Array();

  constructor(self: NodeId) {
    const seat = seatOf(1, { self, members: MEMBERS, isObserved: () => this.isObserved });
    this.replica = new GroupReplica(sequencePaxos, seat, {
      wake: () => (this.isAwake = true),
      onEvent: () => undefined,
    });
  }

  get applied(): unknown {
    return this.replica.describe()['appliedIndex'];
  }
}

let members: Map<NodeId, Member>;
let nowMs: number;
/** The type of each message sent, and whether it may wait for the next frame. */
let sent: Map<string, boolean>;
const at = (node: NodeId): Member => members.get(node) as Member;
const takeSteps = (): number[] => MEMBERS.map((node) => [at(node).steps, (at(node).steps = 0)][0] as number);

function settle(): void {
  for (let awake; (awake = [...members.keys()].findLast((node) => at(node).isAwake)) !== undefined;) {
    const member = at(awake);
    member.isAwake = false;
    member.steps += 1;
    const { persist, send, sendAfterPersist } = member.replica.turn(nowMs);
    if (persist !== undefined) member.replica.input({ type: 'persisted', receipt: persist.receipt });
    for (const { to, message } of [...send, ...sendAfterPersist]) {
      const writer = new Writer();
      member.replica.core.writeMessage(writer, message);
      sent.set(
        JSON.stringify(message, ['type', 'message']),
        member.replica.core.purposeAt(writer.memory, 0) === 'decision',
      );
      members.get(to)?.replica.input({ type: 'message', from: awake, body: writer.finish() });
    }
    // As the node loop does, once the acknowledgement has left.
    if (persist !== undefined && member.replica.core.batchedApply.isBatchFull) member.replica.core.applyNow();
  }
}

function rounds(count: number): void {
  const alive = [...members.keys()];
  for (let round = 0; round < count; round += 1) {
    nowMs += defaultTimings.heartbeatRoundMs;
    for (const member of members.values()) {
      const heartbeat = member.replica.heartbeat() as Uint8Array;
      if (!equalBytes(heartbeat, member.heartbeat)) member.heartbeat = heartbeat;
    }
    for (const node of alive) {
      const answers = new Map(alive.filter((other) => other !== node).map((other) => [other, at(other).heartbeat]));
      at(node).replica.onHeartbeatRound(answers, false, nowMs);
    }
    settle();
  }
}

function ask(node: NodeId, request: GroupRequest): GroupReply | undefined {
  let answer: GroupReply | undefined;
  at(node).replica.submit(request, { reply: (reply) => (answer = reply) });
  settle();
  return answer;
}

const write = (node = 1): GroupReply | undefined => ask(node, { type: 'open-session', group: 1 });
const readLocally = (node: NodeId): GroupReply | undefined =>
  ask(node, {
    type: 'local-read',
    group: 1,
    floor: undefined,
    ageMsMax: undefined,
    after: undefined,
    query: { type: 'get', key: b('k') },
  });

beforeEach(() => {
  nowMs = 0;
  sent = new Map();
  members = new Map(MEMBERS.map((node) => [node, new Member(node)]));
  rounds(6);
  takeSteps();
});

it('decides a write in two steps of the leader and three of each follower', () => {
  expect(write()).toMatchObject({ type: 'session' });
  expect(takeSteps()).toEqual([2, 3, 3]);
});

it('marks only the decide message of a write as able to wait for the next frame', () => {
  sent.clear();
  write();
  expect([...sent]).toEqual([
    [expect.stringContaining('"accept'), false],
    [expect.stringContaining('"accepted"'), false],
    [expect.stringContaining('"decide"'), true],
  ]);
});

it('lets followers apply at the next heartbeat round at the latest', () => {
  write();
  expect(MEMBERS.map((node) => at(node).applied)).toEqual([1, 0, 0]);
  rounds(1);
  expect(MEMBERS.map((node) => at(node).applied)).toEqual([1, 1, 1]);
});

it('lets the follower of a busy leader apply 32 entries at a time', () => {
  const applied = new Set();
  for (let entries = 1; entries <= 100; entries += 1) {
    write();
    applied.add(at(2).applied);
  }
  expect([...applied]).toEqual([0, 32, 64, 96]);
});

it('applies a write at once on a follower that has a watch', () => {
  at(2).isObserved = true;
  write();
  expect([at(2).applied, at(3).applied]).toEqual([1, 0]);
});

it('applies before a local read, and at once while such reads go on', () => {
  write();
  expect(readLocally(2)).toMatchObject({ served: { revision: 1 } });
  write();
  expect(at(2).applied).toBe(2);
  rounds(defaultTimings.localReadRoundsMax + 1);
  write();
  expect(at(2).applied).toBe(2);
});

/** Submits a linearizable read to the leader, and collects its reply. */
function startRead(replies: GroupReply[]): void {
  const request = { type: 'read', group: 1, query: { type: 'get', key: b('k') } } as const;
  at(1).replica.submit(request, { reply: (reply) => void replies.push(reply) });
}

/** Starts a read whose questions to the followers are lost. */
function startUnconfirmedRead(replies: GroupReply[]): void {
  startRead(replies);
  at(1).isAwake = false;
  at(1).replica.turn(nowMs);
}

it('gathers the reads that arrive during a confirmation, and serves them with one more round', () => {
  const replies: GroupReply[] = [];
  startUnconfirmedRead(replies);
  for (let reads = 0; reads < 5; reads += 1) startRead(replies);
  settle();
  expect(replies).toEqual([]);
  rounds(1);
  expect(replies.map(({ type }) => type)).toEqual(Array(6).fill('value'));
});

it('asks the other follower within a bounded number of reads if the preferred one is silent', () => {
  const replies: GroupReply[] = [];
  startRead(replies);
  settle();
  startUnconfirmedRead(replies);
  const answered = Array.from({ length: 9 }, () => {
    startRead(replies);
    settle();
    return replies.length;
  });
  expect(answered).toEqual([...Array(8).fill(1), 11]);
});

it('refuses gathered reads when the leader loses its quorum', () => {
  const replies: GroupReply[] = [];
  members.delete(2);
  members.delete(3);
  startUnconfirmedRead(replies);
  startRead(replies);
  rounds(defaultTimings.quorumLostRoundsMax + 2);
  expect(replies.map(({ type }) => type)).toEqual(['refused', 'refused']);
});

it('steps an idle replica about once a second', () => {
  rounds(90);
  expect(takeSteps()).toEqual([10, 10, 10]);
});

it.each([0, 3, 7])('replaces a leader that falls silent after %i skipped rounds in two rounds', (skipped) => {
  rounds(skipped);
  members.delete(1);
  rounds(2);
  expect(write([2, 3].find((node) => at(node).replica.serves))).toMatchObject({ type: 'session' });
});

it('elects another leader within three rounds if the new one fails right after a transfer', () => {
  at(1).replica.input({ type: 'transfer-leader', to: 2 });
  settle();
  expect(at(2).replica.serves).toBe(true);
  members.delete(2);
  rounds(3);
  expect(write([1, 3].find((node) => at(node).replica.serves))).toMatchObject({ type: 'session' });
});

/** Returns the steps that the rounds took. */
function busyRounds(count: number): number[] {
  const steps = MEMBERS.map(() => 0);
  for (let round = 0; round < count; round += 1) {
    write();
    write();
    for (const member of members.values()) member.steps = 0;
    rounds(1);
    for (const [node, member] of members) steps[node - 1] = (steps[node - 1] as number) + member.steps;
  }
  return steps;
}

it('steps a busy replica in every fifth round, and in the first one without progress', () => {
  expect(busyRounds(23)).toEqual([4, 4, 4]);
  rounds(2);
  expect(MEMBERS.map((node) => at(node).applied)).toEqual([46, 46, 46]);
});

it.each([1, 2, 3, 4, 5])('replaces a leader that falls silent after %i busy rounds in two rounds', (busy) => {
  busyRounds(busy);
  write();
  members.delete(1);
  rounds(2);
  expect(write([2, 3].find((node) => at(node).replica.serves))).toMatchObject({ type: 'session' });
});

it('repairs a follower that hears only heartbeats for a while, although the group is busy', () => {
  const { replica } = at(3);
  const input = replica.input.bind(replica);
  const deaf = vi.spyOn(replica, 'input').mockImplementation((each) => {
    if (each.type !== 'message') input(each);
  });
  // More entries than the leader sends without an answer.
  busyRounds(40);
  deaf.mockRestore();
  busyRounds(2);
  expect(replica.log?.logLength).toBe(84);
});
