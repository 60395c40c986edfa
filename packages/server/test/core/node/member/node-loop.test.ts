import type { GroupId } from '@kvorum/common';
import { defaultLimits, FRAME_BYTES_MAX, MetricsRegistry } from '@kvorum/common';
import {
  countingRandom,
  FakeTransport,
  ManualClock,
  MemoryLogStorage,
  MemoryNodeRecords,
  murmurDigest,
} from '@kvorum/testing';
import { describe, expect, it, vi } from 'vitest';
import type { ScriptedReplica } from '@kvorum/test-support/core/values';
import { b, entries, scriptedReplica, text } from '@kvorum/test-support/core/values';
import type { LogWrite, Outgoing, ReplicaEffects } from '../../../../src/core/index.ts';
import { decodePeerFrame } from '../../../../src/core/index.ts';
import { PeerCommits } from '../../../../src/core/cluster/peers/peer-commits.ts';
import { NodeLoop } from '../../../../src/core/node/member/node-loop.ts';
import { NodeMeasures } from '../../../../src/core/node/member/node-measures.ts';
import type { GroupReplica } from '../../../../src/core/replication/group-replica.ts';

const STALLED_COMMIT_ROUNDS_MAX = 3;

class Rig {
  readonly clock = new ManualClock();
  readonly transport = new FakeTransport();
  readonly storage = new MemoryLogStorage();
  readonly groups = new Map<GroupId, { replica: GroupReplica; script: ScriptedReplica }>();
  flushes = 0;
  readonly metrics = new MetricsRegistry();
  readonly loop = new NodeLoop({
    clock: this.clock,
    transport: this.transport,
    storage: this.storage,
    replica: (group) => this.groups.get(group)?.replica,
    peerCommits: new PeerCommits(new MemoryNodeRecords(), countingRandom(), murmurDigest),
    hasSingleLeader: () => false,
    endTurn: () => (this.flushes += 1),
    measures: new NodeMeasures(this.metrics, defaultLimits),
    turnSliceMs: 10,
    stalledCommitRoundsMax: STALLED_COMMIT_ROUNDS_MAX,
  });

  constructor(groups: readonly GroupId[] = [1, 2]) {
    for (const group of groups) this.open(group);
    // What they found on disk: nothing.
    this.clock.settle();
    this.flushes = 0;
  }

  finishCommit(): void {
    this.storage.commits.finish();
    this.clock.settle();
  }

  open(group: GroupId): void {
    this.groups.set(group, scriptedReplica(group, { wake: (id) => this.loop.wake(id) }));
  }

  /** The group's next turn has these effects. */
  turn(group: GroupId, effects: Partial<ReplicaEffects>): void {
    this.groups.get(group)?.script.answers.push(() => effects);
    this.loop.wake(group);
    this.clock.settle();
  }

  /** What the messages say that left, frame by frame. */
  get sent(): string[] {
    return this.transport.sent.map(({ to: peer, frame }) => {
      const messages = decodePeerFrame(frame).flatMap((message) => {
        if (message.type === 'commits') return [];
        return message.type === 'replica' ? `${message.group}.${text(message.body)}` : message.type;
      });
      return `${peer}: ${messages.join(' ')}`;
    });
  }

  receipts(group: GroupId): unknown[] {
    const steps = this.groups.get(group)?.script.steps.flat() ?? [];
    return steps.flatMap((input) => (input.type === 'persisted' ? [input.receipt] : []));
  }
}

const to = (node: number, name: string): Outgoing => ({ to: node, message: b(name) });
const persist = (group: GroupId, receipt: number, from?: number, names = 'x') => ({
  write: {
    group,
    hardState: b(`h${receipt}`),
    compactedIndex: undefined,
    append: from === undefined ? undefined : { from, entries: entries(names) },
  },
  receipt,
});

/** A batch as text: its writes, in their order. */
function describeBatch(batch: readonly LogWrite[] | undefined): string[] {
  return (batch ?? []).map(({ group, append, hardState }) => {
    const list = append?.entries.map(({ payload }) => text(payload)).join(' ');
    return `group ${group}: ${append ? `${append.from} ${list}` : '-'}, ${hardState ? text(hardState) : '-'}`;
  });
}

describe('one turn', () => {
  it('batches the output of all groups into one commit, and one frame per peer', () => {
    const rig = new Rig();
    for (const group of [1, 2]) {
      rig.groups.get(group)?.script.answers.push(() => ({
        persist: persist(group, group, 0),
        send: [to(2, 'a'), to(3, 'b')],
      }));
      rig.loop.wake(group);
      rig.loop.wake(group);
    }
    expect(rig.storage.batches).toHaveLength(0);
    rig.clock.settle();
    expect(rig.sent).toEqual(['2: 1.a 2.a', '3: 1.b 2.b']);
    expect(rig.storage.batches.map(describeBatch)).toEqual([['group 1: 0 x, h1', 'group 2: 0 x, h2']]);
    expect(rig.flushes).toBe(1);
  });

  it('sends node-level messages and group messages in the same frame', () => {
    const rig = new Rig();
    rig.loop.send(2, { type: 'layout-request' });
    rig.turn(1, { send: [to(2, 'a')] });
    expect(rig.sent).toEqual(['2: layout-request 1.a']);
  });

  it('without writes commits nothing, and sends sendAfterPersist messages at once', () => {
    const rig = new Rig();
    rig.turn(1, { sendAfterPersist: [to(2, 'a')] });
    expect(rig.storage.batches).toEqual([]);
    expect(rig.sent).toEqual(['2: 1.a']);
  });

  it('is followed by another one when a replica has more to do', () => {
    const rig = new Rig();
    rig.groups.get(1)?.script.answers.push(() => ({ again: true }));
    rig.turn(1, { send: [to(2, 'more')] });
    expect(rig.sent).toEqual(['2: 1.more']);
    expect(rig.flushes).toBe(2);
  });

  it('splits large output into frames below the size limit', () => {
    const rig = new Rig();
    const payload = new Uint8Array(FRAME_BYTES_MAX / 4);
    rig.turn(1, { send: Array.from({ length: 8 }, () => ({ to: 2, message: payload })) });
    expect(rig.transport.sent.length).toBeLessThanOrEqual(4);
    for (const { frame } of rig.transport.sent) expect(frame.length).toBeLessThan(FRAME_BYTES_MAX);
    expect(rig.sent.flatMap((frame) => frame.match(/\d\./g) ?? [])).toHaveLength(8);
  });
});

describe('commits', () => {
  it('run one at a time, while later writes collect in order in the next batch', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0, 'a') });
    rig.turn(1, { persist: persist(1, 2, 1, 'b') });
    rig.turn(2, { persist: persist(2, 1, 0, 'c') });
    rig.turn(1, { persist: persist(1, 3, 1, 'B d') });
    expect(rig.storage.batches).toHaveLength(1);
    rig.finishCommit();
    expect(rig.storage.batches.map(describeBatch)).toEqual([
      ['group 1: 0 a, h1'],
      ['group 1: 1 b, h2', 'group 2: 0 c, h1', 'group 1: 1 B d, h3'],
    ]);
    expect(rig.storage.commits.waiting).toHaveLength(1);
    rig.finishCommit();
    expect(rig.storage.readLog(1)?.entries.map(({ payload }) => text(payload))).toEqual(['a', 'B', 'd']);
  });

  it('record their queue time and sync time as metrics', () => {
    const rig = new Rig();
    const stage = (name: string): number | undefined => {
      return rig.metrics.quantile('stage_duration_seconds', 1, { stage: name });
    };
    rig.turn(1, { persist: persist(1, 1) });
    rig.turn(2, { persist: persist(2, 1) });
    rig.clock.advance(30);
    rig.finishCommit();
    rig.clock.advance(8);
    rig.finishCommit();
    expect(stage('queue')).toBeCloseTo(0.03, 2);
    expect(stage('sync')).toBeCloseTo(0.03, 2);
  });

  it("return only a group's last receipt of the batch, once the batch is on disk", () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0) });
    rig.turn(1, { persist: persist(1, 2, 1) });
    rig.turn(1, { persist: persist(1, 3, 2) });
    expect(rig.receipts(1)).toEqual([]);
    rig.finishCommit();
    expect(rig.receipts(1)).toEqual([1]);
    rig.finishCommit();
    expect(rig.receipts(1)).toEqual([1, 3]);
  });

  it('give no receipt to a replica that took the place of the one that wrote', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0) });
    rig.open(1);
    rig.clock.settle();
    const turns = rig.groups.get(1)?.script.steps.length;
    rig.finishCommit();
    rig.clock.settle();
    // Nor is it woken for one.
    expect([rig.receipts(1), rig.groups.get(1)?.script.steps.length]).toEqual([[], turns]);
  });

  it('call a whenCommitted callback once the writes submitted before it are on disk', () => {
    const rig = new Rig();
    const done: string[] = [];
    rig.loop.whenCommitted(() => done.push('nothing to wait for'));
    expect(done).toEqual(['nothing to wait for']);
    rig.turn(1, { persist: persist(1, 1, 0) });
    rig.loop.whenCommitted(() => done.push('first'));
    rig.turn(1, { persist: persist(1, 2, 1) });
    rig.loop.whenCommitted(() => done.push('second'));
    rig.turn(2, { persist: persist(2, 1, 0) });
    expect(done).toHaveLength(1);
    rig.finishCommit();
    expect(done.slice(1)).toEqual(['first']);
    rig.finishCommit();
    expect(done.slice(1)).toEqual(['first', 'second']);
  });

  it('are reported as stalled after too many heartbeat rounds, until they complete', () => {
    const rig = new Rig();
    const rounds = (count: number): boolean[] => Array.from({ length: count }, () => rig.loop.onHeartbeatRound());
    expect(rounds(10)).not.toContain(true);
    rig.turn(1, { persist: persist(1, 1, 0) });
    expect(rounds(STALLED_COMMIT_ROUNDS_MAX)).not.toContain(true);
    expect(rounds(2)).toEqual([true, true]);
    rig.finishCommit();
    expect(rounds(1)).toEqual([false]);
  });
});

describe('a message that depends on a write', () => {
  it('leaves after the commit of that write, not before', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0), send: [to(2, 'a')], sendAfterPersist: [to(2, 'b')] });
    expect(rig.sent).toEqual(['2: 1.a']);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 1.a', '2: 1.b']);
  });

  it('waits for its own commit, not for the one that is under way', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0), sendAfterPersist: [to(2, 'a')] });
    rig.turn(1, { persist: persist(1, 2, 1), sendAfterPersist: [to(2, 'b')] });
    expect(rig.sent).toEqual([]);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 1.a']);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 1.a', '2: 1.b']);
  });

  it('waits for the commit under way when its own turn wrote nothing', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0) });
    rig.turn(1, { sendAfterPersist: [to(2, 'a')] });
    expect(rig.sent).toEqual([]);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 1.a']);
  });

  it('waits for the next batch if an earlier turn of its group wrote into that batch', () => {
    const rig = new Rig();
    rig.turn(2, { persist: persist(2, 1, 0) });
    rig.turn(1, { persist: persist(1, 1, 0) });
    rig.turn(1, { sendAfterPersist: [to(2, 'a')] });
    rig.finishCommit();
    expect(rig.sent).toEqual([]);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 1.a']);
  });
});

describe('a loop that was stopped', () => {
  it('sends no message, starts no commit and runs no callback', () => {
    const rig = new Rig();
    rig.turn(1, { persist: persist(1, 1, 0), sendAfterPersist: [to(2, 'a')] });
    rig.loop.whenCommitted(() => expect.unreachable());
    rig.loop.stop();
    rig.finishCommit();
    rig.turn(1, { send: [to(2, 'b')] });
    expect(rig.sent).toEqual([]);
    expect(rig.storage.batches).toHaveLength(1);
  });
});

it('a completed commit and a simultaneous wake-up are handled in one turn', () => {
  const rig = new Rig();
  rig.groups.get(1)?.script.answers.push(() => ({ persist: persist(1, 1, 0) }));
  rig.loop.wake(1);
  rig.clock.settle();
  rig.storage.commits.finish();
  rig.loop.wake(2);
  rig.clock.settle();
  expect(rig.flushes).toBe(2);
});

it('a turn follows a commit even if no group has input, because the commit has freed memory', () => {
  const rig = new Rig();
  rig.turn(1, { persist: persist(1, 1, 0) });
  vi.spyOn(rig.groups.get(1)?.replica as GroupReplica, 'input').mockReturnValue();
  rig.finishCommit();
  expect(rig.flushes).toBe(2);
});

it('a heartbeat leaves at once, ahead of the messages of its turn', () => {
  const rig = new Rig();
  Object.assign(rig.transport, { sendUrgent: rig.transport.send.bind(rig.transport) });
  rig.loop.send(2, { type: 'layout-request' });
  rig.loop.send(2, { type: 'heartbeat-request', round: 1 });
  expect(rig.sent).toEqual(['2: heartbeat-request']);
  rig.clock.settle();
  expect(rig.sent).toEqual(['2: heartbeat-request', '2: layout-request']);
});

it('a turn that has spent its time leaves the remaining groups to the next one, where they go first', () => {
  const rig = new Rig([1, 2]);
  const slow = () => {
    vi.spyOn(rig.clock, 'monotonicMs').mockReturnValue(10);
    return { send: [to(2, 'a')], again: true };
  };
  rig.groups.get(1)?.script.answers.push(slow, () => ({ send: [to(2, 'c')] }));
  rig.loop.wake(1);
  rig.turn(2, { send: [to(2, 'b')] });
  expect(rig.sent).toEqual(['2: 1.a', '2: 2.b 1.c']);
  expect(rig.metrics.value('turns_cut_total')).toBe(1);
});

describe('a decide message', () => {
  /** Group 2 has decided, while a commit of group 1 is in flight unless `isCommitting` is false. */
  function decided(isCommitting = true, askingPeers = [2, 3]) {
    const rig = new Rig();
    for (const peer of askingPeers) rig.loop.onDecisionRequest(peer);
    const { core } = rig.groups.get(2)?.replica as GroupReplica;
    core.purposeAt = (bytes, start) => (text(bytes.subarray(start, start + 6)) === 'decide' ? 'decision' : 'other');
    if (isCommitting) rig.turn(1, { persist: persist(1, 1, 0), sendAfterPersist: [to(2, 'accepted')] });
    rig.turn(2, { send: [to(2, 'decide'), to(3, 'decide')] });
    return rig;
  }

  it('leaves at once while nothing is being written', () => {
    expect(decided(false).sent).toEqual(['2: 2.decide', '3: 2.decide']);
  });

  it('waits for the commit in flight, and shares a frame with its acknowledgements', () => {
    const rig = decided();
    expect(rig.sent).toEqual([]);
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 2.decide 1.accepted', '3: 2.decide']);
  });

  it('leaves ahead of any other message to its peer', () => {
    const rig = decided();
    rig.turn(2, { send: [to(3, 'accept')] });
    expect(rig.sent).toEqual(['3: 2.decide 2.accept']);
  });

  it('does not wait beyond the heartbeat round for a commit that hangs', () => {
    const rig = decided();
    rig.loop.onHeartbeatRound();
    rig.clock.settle();
    expect(rig.sent).toEqual(['2: 2.decide', '3: 2.decide']);
  });

  describe('for peers that have not asked for it', () => {
    it('outlasts a commit, and leaves with the next message or the heartbeat round', () => {
      const rig = decided(true, []);
      rig.finishCommit();
      expect(rig.sent).toEqual(['2: 2.decide 1.accepted']);
      rig.loop.onHeartbeatRound();
      rig.clock.settle();
      expect(rig.sent).toEqual(['2: 2.decide 1.accepted', '3: 2.decide']);
    });

    it('leaves when its peer asks, and so do later ones until the request lapses', () => {
      const rig = decided(false, []);
      rig.loop.onDecisionRequest(3);
      rig.clock.settle();
      expect(rig.sent).toEqual(['3: 2.decide']);
      for (const ms of [1999, 1]) {
        rig.clock.advance(ms);
        rig.turn(2, { send: [to(3, 'decide')] });
        expect(rig.sent).toEqual(['3: 2.decide', '3: 2.decide']);
      }
    });
  });

  it('waits for one commit only, even if the next begins at once', () => {
    const rig = decided();
    rig.turn(1, { persist: persist(1, 2, 1) });
    rig.finishCommit();
    expect(rig.sent).toEqual(['2: 2.decide 1.accepted', '3: 2.decide']);
  });
});
