import type { NodeId } from '@kvorum/common';
import { crc32, defaultLimits, defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { b, text } from '@kvorum/test-support/core/values';
import { installedRecord, isInstalledRecord } from '../../../src/core/state/group-state.ts';
import type { PeerMessage } from '../../../src/core/index.ts';
import type { AppliedState } from '../../../src/core/index.ts';
import { CorruptRecord, seal, unseal } from '../../../src/core/index.ts';
import { SnapshotReceiver } from '../../../src/core/hosting/transfer/snapshot-receiver.ts';
import type { SenderHost } from '../../../src/core/hosting/transfer/snapshot-sender.ts';
import { SnapshotSender } from '../../../src/core/hosting/transfer/snapshot-sender.ts';
import { HEAD, partKey } from '../../../src/core/state/history/previous-records.ts';
import { ColdStorage } from '../cold-storage.ts';

const GROUP = 3;
/** More than a part asks for. */
const PAUSE_MS = 100;
const sealed = (body: Uint8Array): Uint8Array => seal(1, (writer) => writer.raw(body));
const asked = { type: 'snapshot-request', group: GROUP, atLeast: 10, resume: undefined } as const;
const old = [`old: 5 of ${crc32(b('state'))}`];

class Side {
  readonly clock = new ManualClock();
  readonly storage = new ColdStorage();
  readonly sent: { to: NodeId; message: PeerMessage }[] = [];
  installed = 0;
  stillOfUse = true;
  proof = b('proof 4');
  isMember = true;
  isBeingReplaced = false;
  durableIndex = 1000;
  /** Called with what `beginReplacement` is. */
  readonly replacing: number[] = [];
  /** Of the other side, as this one knows it. */
  incarnation = 1;
  suspects: NodeId[] = [];
  others: NodeId[] = [2];
  seesLeader = false;
  /** Whether the cluster version lets senders compare. */
  /** Whom it asked to keep the log, from where on. */
  readonly retained: [NodeId, number][] = [];
  readonly metrics = new MetricsRegistry();
  receiving: SnapshotReceiver;
  readonly restartReceiver: () => void;
  readonly sending: SnapshotSender;
  readonly host: SenderHost;

  constructor(firstTransfer = 100) {
    this.storage.commits.immediate = true;
    const host = {
      send: (to: NodeId, message: PeerMessage) =>
        message.type === 'snapshot-retain' ? this.retained.push([to, message.index]) : this.sent.push({ to, message }),
      othersOf: () => this.others,
      incarnationOf: () => this.incarnation,
      isAlive: (node: NodeId) => !this.suspects.includes(node),
      applied: () => (this.isMember ? this.#applied() : undefined),
      isDelayed: () => false,
      seesLeader: () => this.seesLeader,
      onInstalled: () => (this.installed += 1),
    };
    const ports = { clock: this.clock, stateStorage: this.storage };
    this.receiving = new SnapshotReceiver(ports, host, firstTransfer, defaultSettings, this.metrics);
    this.restartReceiver = () => {
      this.receiving.stop();
      this.receiving = new SnapshotReceiver(ports, host, 2 * firstTransfer, defaultSettings, this.metrics);
    };
    this.host = host;
    this.sending = new SnapshotSender(this.storage, host, defaultSettings, this.metrics);
  }

  #applied(): AppliedState {
    return {
      revision: 0,
      query: () => ({ type: 'value', found: undefined }),
      isBehind: false,
      hasUnflushed: false,
      unflushedBytes: 0,
      storedIndex: () => this.durableIndex,
      startFlush: () => undefined,
      isBeingReplaced: this.isBeingReplaced,
      snapshotProof: () => this.proof,
      entryOf: () => ({ key: new Uint8Array(), version: 0, value: undefined }),
      checkSnapshotRecord: ({ value }) => void (value && unseal(value, 'a record', 1)),
      canInstall: () => true,
      beginReplacement: (index) => {
        this.replacing.push(index);
        return this.stillOfUse;
      },
    };
  }

  rounds(count: number): void {
    for (let round = 0; round < count; round += 1) {
      this.receiving.onHeartbeatRound();
      this.sending.onHeartbeatRound();
    }
  }
}

/** A state as text, without the installed record: comparing megabytes element by element takes long. */
function stateOf(side: Side): string[] {
  const records = side.storage.dump(GROUP).filter((record) => !isInstalledRecord(record));
  return records.map(({ key, value }) => `${text(key)}: ${value?.length} of ${crc32(value ?? b(''))}`);
}

const installedRecordsOf = (side: Side): unknown => side.storage.dump(GROUP).filter(isInstalledRecord);

/** Node 1 fetches from node 2, or from node 3 where that is a member. */
class Pair {
  readonly receiver = new Side();
  readonly sender = new Side();
  readonly third = new Side();
  /** Parts that arrived, with their number of records. */
  readonly parts: number[] = [];

  constructor(values = 5, bytes = defaultLimits.snapshotChunkBytes / 2) {
    const records = Array.from({ length: values }, (_, i) => ({
      key: b(`k${i}`),
      value: sealed(new Uint8Array(bytes).fill(i)),
    }));
    for (const side of [this.sender, this.third]) side.storage.write(GROUP, records);
    this.receiver.storage.write(GROUP, [{ key: b('old'), value: b('state') }]);
  }

  /** Delivers what was sent, until nothing is, with the pauses in between; `drop` says which to lose. */
  exchange(drop: (message: PeerMessage) => boolean = () => false): void {
    for (;;) {
      this.receiver.clock.advance(PAUSE_MS);
      const from = this.sender.sent.length > 0 ? 2 : 3;
      const sideOf = (node: NodeId): Side => (node === 2 ? this.sender : this.third);
      const next = this.receiver.sent.shift() ?? sideOf(from).sent.shift();
      if (next === undefined) return;
      const { to, message } = next;
      if (drop(message)) continue;
      if (message.type === 'snapshot-request') sideOf(to).sending.onRequest(1, message);
      else if (message.type === 'snapshot-inventory') sideOf(to).sending.onInventory(1, message);
      else if (message.type === 'snapshot-part') {
        this.parts.push(message.records.length);
        this.receiver.receiving.onPart(from, message);
      } else if (message.type === 'snapshot-lost') this.receiver.receiving.onLost(from, message);
    }
  }

  get received(): string[] {
    return stateOf(this.receiver);
  }
}

describe('a transfer', () => {
  it("fetches all parts and replaces the old state with the sender's, plus an installed record", () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(pair.parts).toEqual([2, 2, 1, 0]);
    expect(pair.received).toEqual(stateOf(pair.sender));
    expect(installedRecordsOf(pair.receiver)).toEqual([installedRecord(b('proof 4'))]);
    expect(pair.receiver.installed).toBe(1);
    expect(pair.receiver.metrics.value('snapshot_transfers_total', { result: 'installed' })).toBe(1);
    const sent = pair.sender.metrics.value('snapshot_bytes_total', { direction: 'sent' });
    expect(sent).toBeGreaterThan(0);
    expect(pair.receiver.metrics.value('snapshot_bytes_total', { direction: 'received' })).toBe(sent);
  });

  it('from a slow disk sends each part once it is loaded, without a repeated request', () => {
    const pair = new Pair();
    const { storage } = pair.sender;
    storage.evictAll();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(pair.parts).toEqual([]);
    for (; storage.loading.length > 0; pair.exchange()) storage.load();
    expect([pair.parts, storage.waits]).toEqual([[2, 2, 1, 0], []]);
    expect(pair.received).toEqual(stateOf(pair.sender));
  });

  it('that has ended during a load sends nothing more', () => {
    const { sender } = new Pair();
    sender.storage.evictAll();
    sender.sending.onRequest(1, { ...asked, transfer: 1, part: 0 });
    sender.rounds(1000);
    sender.storage.load();
    expect([sender.sent, sender.storage.openViews]).toEqual([[], 0]);
  });

  it('fetches one group at a time, and paces its requests by the rate limit', () => {
    const pair = new Pair();
    const { receiver, sender } = pair;
    expect(receiver.receiving.fetch(GROUP, 2, 10)).toBe(true);
    expect(receiver.receiving.fetch(GROUP + 1, 2, 10)).toBe(false);
    expect([0, 1, 2].map((n) => receiver.receiving.isAwaited(GROUP + n))).toEqual([true, true, false]);
    const request = receiver.sent.shift()?.message as never;
    sender.sending.onRequest(1, request);
    const part = sender.sent.shift()?.message as never;
    receiver.receiving.onPart(2, part);
    const dueMs = (1000 * defaultLimits.snapshotChunkBytes) / defaultLimits.snapshotBytesPerSecond;
    receiver.clock.advance(dueMs);
    expect(receiver.sent).toEqual([]);
    receiver.clock.advance(dueMs);
    expect(receiver.sent.map(({ message }) => 'part' in message && message.part)).toEqual([1, 2, 3, 4]);
    pair.exchange();
    expect(receiver.installed).toBe(1);
    expect(receiver.receiving.fetch(GROUP + 1, 2, 10)).toBe(true);
  });

  it('throws CorruptRecord at the sender instead of sending a damaged record', () => {
    const pair = new Pair();
    const damaged = sealed(b('value')).fill(0x55, 5, 6);
    pair.sender.storage.write(GROUP, [{ key: b('k3'), value: damaged }]);
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    expect(() => pair.exchange()).toThrow(CorruptRecord);
    expect(pair.received).toEqual(old);
  });

  it('ends at a damaged record without stopping a sender that can record the damage', () => {
    const pair = new Pair();
    const found: Error[] = [];
    Object.assign(pair.sender.host, { scrub: { onDamage: (error: Error) => found.push(error) } });
    pair.sender.storage.write(GROUP, [{ key: b('k3'), value: sealed(b('value')).fill(0x55, 5, 6) }]);
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(found[0]).toBeInstanceOf(CorruptRecord);
    expect(pair.received).toEqual(old);
  });

  it('copies the state as of its start, although the sender writes meanwhile', () => {
    const pair = new Pair();
    const before = stateOf(pair.sender);
    let written = false;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => {
      if (message.type === 'snapshot-part' && !written) {
        written = true;
        pair.sender.storage.write(GROUP, [{ key: b('k4'), value: sealed(b('later')) }]);
        pair.sender.proof = b('proof 9');
      }
      return false;
    });
    expect(pair.received).toEqual(before);
    expect(installedRecordsOf(pair.receiver)).toEqual([installedRecord(b('proof 4'))]);
  });

  it("does not copy the sender's own installed record", () => {
    const pair = new Pair(1);
    pair.sender.storage.write(GROUP, [installedRecord(b('proof 1'))]);
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(installedRecordsOf(pair.receiver)).toEqual([installedRecord(b('proof 4'))]);
  });

  it('writes one part at a time, and keeps the old state until the last commit', () => {
    const pair = new Pair();
    pair.receiver.storage.commits.immediate = false;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    for (let commits = 0; commits < 5; commits += 1) {
      pair.exchange();
      expect(pair.received).toEqual(old);
      expect(pair.receiver.storage.commits.waiting).toHaveLength(1);
      expect(pair.receiver.installed).toBe(0);
      pair.receiver.storage.commits.finish();
    }
    expect(pair.received).toEqual(stateOf(pair.sender));
    expect(pair.receiver.installed).toBe(1);
  });
});

describe('a lost or repeated part', () => {
  it.each(['snapshot-request', 'snapshot-part'] as const)('(%s) is asked for again', (type) => {
    for (const lost of [0, 1, 2, 3]) {
      const pair = new Pair();
      const losses = new Set<string>();
      pair.receiver.receiving.fetch(GROUP, 2, 10);
      for (let round = 0; round < 10; round += 1) {
        pair.exchange((message) => {
          if (message.type !== type || message.part !== lost || losses.size > 0) return false;
          losses.add(`${message.part}`);
          return true;
        });
        pair.receiver.rounds(1);
        pair.sender.rounds(1);
      }
      expect(losses.size).toBe(1);
      expect(pair.received).toEqual(stateOf(pair.sender));
      expect(pair.receiver.installed).toBe(1);
    }
  });

  it('is not asked for while one is being written', () => {
    const pair = new Pair();
    pair.receiver.storage.commits.immediate = false;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    pair.receiver.rounds(100);
    expect(pair.receiver.sent).toEqual([]);
    expect(pair.receiver.storage.aborted).toBe(0);
  });

  it('is written only once, despite duplicates and parts with a wrong sender, transfer or number', () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => {
      if (message.type !== 'snapshot-part') return false;
      const records = [{ key: b('wrong'), value: b('part') }];
      pair.receiver.receiving.onPart(3, { ...message, records });
      pair.receiver.receiving.onPart(2, { ...message, records, transfer: message.transfer - 1 });
      pair.receiver.receiving.onPart(2, { ...message, records, part: message.part + 4 });
      pair.receiver.receiving.onPart(2, message);
      return false;
    });
    expect(pair.received).toEqual(stateOf(pair.sender));
    expect(pair.receiver.installed).toBe(1);
  });
});

describe('a transfer that is interrupted', () => {
  /** The first part has come, from node 3 if that is a member. */
  function interrupted(others: NodeId[]): Pair {
    const pair = new Pair();
    pair.receiver.others = others;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => message.type === 'snapshot-request' && message.part > 0);
    return pair;
  }

  function expectResumed(pair: Pair): void {
    pair.exchange();
    expect(pair.parts).toEqual([2, 2, 1, 0]);
    expect(pair.received).toEqual(stateOf(pair.sender));
    expect(pair.receiver.storage.aborted).toBe(0);
  }

  it('resumes after the last received key when the sender restarts', () => {
    const pair = interrupted([2]);
    pair.sender.sending.stop();
    pair.receiver.incarnation = 2;
    pair.receiver.rounds(1);
    expectResumed(pair);
  });

  it.each(['first', 'second'])("ends with exactly the second sender's keys if the %s wrote history ahead", (ahead) => {
    const pair = new Pair(0);
    const value = sealed(new Uint8Array(defaultLimits.snapshotChunkBytes / 2));
    const partsOf = (segment: number) => [0, 1, HEAD].map((part) => ({ key: partKey(segment, part), value }));
    for (const side of [pair.third, pair.sender]) side.storage.write(GROUP, partsOf(1));
    (ahead === 'first' ? pair.third : pair.sender).storage.write(GROUP, partsOf(2));
    pair.receiver.others = [2, 3];
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => message.type === 'snapshot-request' && message.part > 0);
    pair.receiver.suspects = [3];
    pair.receiver.rounds(2);
    pair.exchange();
    const keysOf = ({ storage }: Side) =>
      storage.dump(GROUP).flatMap((each) => (isInstalledRecord(each) ? [] : each.key.join()));
    expect(pair.receiver.installed).toBe(1);
    expect(keysOf(pair.receiver)).toEqual(keysOf(pair.sender));
  });

  // chaos-5, seed 5340: the disk of the receiver hung for longer than the sender keeps a transfer.
  it('resumes after the sender has expired it', () => {
    const pair = interrupted([2]);
    pair.sender.rounds(51);
    pair.receiver.rounds(5);
    expectResumed(pair);
  });

  it('resumes from the same view after the receiver was cut off, though the sender has advanced', () => {
    const pair = interrupted([2, 3]);
    pair.receiver.suspects = [2, 3];
    pair.receiver.rounds(20);
    pair.exchange(() => true);
    pair.third.durableIndex += 1;
    pair.receiver.suspects = [];
    pair.receiver.rounds(5);
    expectResumed(pair);
  });

  it('resumes at another member that has the same log position', () => {
    const pair = interrupted([2, 3]);
    pair.receiver.suspects = [3];
    pair.receiver.rounds(2);
    expect(pair.receiver.sent.map(({ to }) => to)).toEqual([2]);
    expectResumed(pair);
  });

  /** Node 2 moves to a later position, at which it has deleted k0 and added k00. It keeps k1, which was received. */
  function advance({ sender }: Pair): void {
    sender.durableIndex += 1;
    sender.storage.write(GROUP, [
      { key: b('k0'), value: undefined },
      { key: b('k00'), value: sealed(b('new')) },
    ]);
  }

  function expectCompared(pair: Pair): void {
    pair.exchange();
    // After the first part come the request for lists, the two differences, and the three records that were left.
    expect(pair.parts.slice(0, 3)).toEqual([2, 0, 2]);
    expect(pair.parts.slice(3).reduce((sum, count) => sum + count)).toBe(3);
    expect(pair.received).toEqual(stateOf(pair.sender));
    expect([pair.receiver.installed, pair.receiver.storage.aborted, pair.receiver.storage.openViews]).toEqual([
      1, 0, 0,
    ]);
  }

  it('gets only the differences from a member that has another log position', () => {
    expectMark('snapshot-compared');
    const pair = interrupted([2, 3]);
    advance(pair);
    pair.receiver.suspects = [3];
    pair.receiver.rounds(2);
    expectCompared(pair);
  });

  it('compares with a member that has the same log position after a recovery', () => {
    const pair = interrupted([2, 3]);
    advance(pair);
    pair.sender.durableIndex = pair.third.durableIndex;
    pair.sender.proof = b('proof of the recovery');
    pair.receiver.suspects = [3];
    pair.receiver.rounds(2);
    expectCompared(pair);
  });

  it('keeps its records for as long as the receiver is cut off', () => {
    const pair = interrupted([2]);
    pair.receiver.suspects = [2];
    pair.receiver.rounds(1000);
    pair.exchange(() => true);
    advance(pair);
    pair.receiver.suspects = [];
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    expectCompared(pair);
  });

  it('keeps its records through a restart of the receiver', () => {
    expectMark('snapshot-kept-through-restart');
    const pair = interrupted([2]);
    pair.receiver.restartReceiver();
    advance(pair);
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    expectCompared(pair);
  });

  it.each([
    ['has a leader that offers no snapshot', { seesLeader: true }, 51],
    ['is no longer hosted', { isMember: false }, 1],
  ])('drops the records that it has kept once the group %s', (_, change, rounds) => {
    const { receiver } = interrupted([2]);
    receiver.restartReceiver();
    Object.assign(receiver, change);
    receiver.rounds(rounds - 1);
    expect(receiver.receiving.hasUnfinished).toBe(true);
    receiver.rounds(1);
    expect([receiver.receiving.hasUnfinished, receiver.storage.unfinishedInstalls().size]).toEqual([false, 0]);
  });

  it.each(['lost', 'corrupt'])('repeats a list of its records that was %s', (fault) => {
    const pair = interrupted([2]);
    pair.receiver.restartReceiver();
    advance(pair);
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => {
      if (message.type !== 'snapshot-inventory') return false;
      if (fault === 'corrupt') pair.sender.sending.onInventory(1, { ...message, digests: message.digests.slice(1) });
      return true;
    });
    pair.receiver.rounds(5);
    // The sender still knows the requests, and would answer their repetitions too.
    expect(pair.receiver.sent.splice(1).map(({ message }) => message.type)).toEqual(Array(4).fill('snapshot-request'));
    expectCompared(pair);
  });

  it('starts over if the records that it has kept are damaged', () => {
    const pair = interrupted([2]);
    const { receiver } = pair;
    const found: Error[] = [];
    Object.assign(receiver.host, { scrub: { onDamage: (error: Error) => found.push(error) } });
    const install = receiver.storage.unfinishedInstalls().get(GROUP);
    const snapshot = (): never => {
      throw new CorruptRecord('a block is corrupt');
    };
    Object.assign(receiver.storage, { unfinishedInstalls: () => new Map([[GROUP, { ...install, snapshot }]]) });
    receiver.restartReceiver();
    for (let offer = 0; offer < 2; offer += 1) {
      receiver.receiving.fetch(GROUP, 2, 10);
      pair.exchange();
    }
    expect([found.length, receiver.storage.aborted, pair.received]).toEqual([1, 1, stateOf(pair.sender)]);
  });

  it('fetches the differences before it installs a state that the logs no longer reach', () => {
    expectMark('snapshot-outrun-by-log');
    const pair = interrupted([2]);
    advance(pair);
    pair.receiver.receiving.fetch(GROUP, 2, pair.sender.durableIndex);
    pair.receiver.rounds(5);
    pair.exchange();
    expect(pair.parts.filter((count) => count > 0)).toEqual([2, 2, 1, 2]);
    expect([pair.receiver.installed, pair.received]).toEqual([1, stateOf(pair.sender)]);
  });

  it('resumes instead of restarting when the leader changes', () => {
    const pair = interrupted([2, 3]);
    expect(pair.receiver.receiving.fetch(GROUP, 3, 20)).toBe(false);
    pair.receiver.rounds(5);
    expectResumed(pair);
  });

  it('gives way to that of another group while its sender is out of reach', () => {
    const { receiver } = interrupted([2]);
    receiver.suspects = [2];
    expect(receiver.receiving.fetch(GROUP + 1, 4, 10)).toBe(false);
    receiver.rounds(2);
    expect(receiver.receiving.fetch(GROUP + 1, 4, 10)).toBe(true);
  });

  it('ends, keeping the old state, if no more parts arrive', () => {
    const pair = interrupted([2]);
    pair.receiver.rounds(2 * 51);
    expect(pair.receiver.receiving.isFetching).toBe(false);
    expect(pair.received).toEqual(old);
  });
});

describe('the sender', () => {
  it.each([
    ['a follower', 10, [0, 1]],
    ['the leader where no follower is far enough', 9, [1, 0]],
  ])('is %s', (_, index, views) => {
    const pair = new Pair();
    pair.receiver.others = [2, 3];
    pair.third.durableIndex = index;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect([pair.sender.storage.openViews, pair.third.storage.openViews]).toEqual(views);
    expect(pair.receiver.installed).toBe(1);
  });
});

describe('a transfer, from start to cleanup,', () => {
  it.each(['key', 'value'])('replaces nothing if a %s was corrupted in transit', (field) => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => {
      if (message.type !== 'snapshot-part') return false;
      const records = message.records.map((record) =>
        text(record.key) === 'k3' ? { ...record, [field]: b('k3x') } : record,
      );
      pair.receiver.receiving.onPart(2, { ...message, records });
      return true;
    });
    expect(pair.received).toEqual(old);
    expect(pair.receiver.receiving.isFetching).toBe(false);
  });

  it("closes the sender's view when the receiver stops requesting parts", () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => message.type === 'snapshot-part');
    expect(pair.sender.storage.openViews).toBe(1);
    pair.sender.rounds(51);
    expect(pair.sender.storage.openViews).toBe(0);
  });

  it('is not installed when the log has caught up meanwhile', () => {
    expectMark('snapshot-cancelled');
    const pair = new Pair();
    pair.receiver.stillOfUse = false;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(pair.received).toEqual(old);
    expect(pair.receiver).toMatchObject({ installed: 0 });
    expect(pair.receiver.storage.aborted).toBe(1);
  });

  it('passes the requested log index to the replica when the replacement begins', () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect(pair.receiver.replacing).toEqual([10]);
  });

  it('releases its storage on both sides when the replicas close', () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => message.type === 'snapshot-part' && message.part === 1);
    pair.sender.sending.forget(GROUP + 1);
    expect(pair.sender.storage.openViews).toBe(1);
    pair.sender.sending.forget(GROUP);
    pair.receiver.receiving.forget(GROUP);
    expect(pair.sender.storage.openViews).toBe(0);
    expect(pair.receiver.storage.aborted).toBe(1);
    pair.exchange();
    expect(pair.received).toEqual(old);
    expect(pair.receiver.receiving.fetch(GROUP, 2, 10)).toBe(true);
  });

  it('asks all members to retain their logs, and the retention expires unless renewed', () => {
    const pair = new Pair();
    const { receiver, sender } = pair;
    receiver.others = [2, 3];
    receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange((message) => message.type === 'snapshot-part' && message.part === 1);
    receiver.rounds(1);
    expect(receiver.retained.join(' ')).toBe('2,10 3,10 2,1000 3,1000');
    sender.sending.onRetain(1, { type: 'snapshot-retain', group: GROUP, index: 1000 });
    sender.rounds(50);
    expect([GROUP, GROUP + 1].map((group) => sender.sending.retainFrom(group))).toEqual([1000, Infinity]);
    sender.rounds(1);
    expect(sender.sending.retainFrom(GROUP)).toBe(Infinity);
  });

  // aimed-5, seed 42: a replica that had applied 584 entries fell back to 543, and its log no longer had those between.
  it("is not installed if the sender's index is below the requested one", () => {
    const pair = new Pair();
    pair.sender.durableIndex = 9;
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.exchange();
    expect([pair.receiver.installed, pair.receiver.replacing, stateOf(pair.receiver)]).toEqual([0, [], old]);
    expect(pair.receiver.receiving.fetch(GROUP, 2, 9)).toBe(true);
    pair.exchange();
    expect(pair.receiver.installed).toBe(1);
  });

  it('is not started while another one of the same group runs', () => {
    const pair = new Pair();
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.receiver.receiving.fetch(GROUP, 3, 10);
    expect(pair.receiver.sent).toHaveLength(1);
  });

  it('gets snapshot-lost if it starts at a later part, or if the sender is not a member', () => {
    const sender = new Side();
    sender.sending.onRequest(1, { ...asked, transfer: 5, part: 2 });
    const lost = { type: 'snapshot-lost', group: GROUP, transfer: 5 };
    expect(sender.sent.splice(0)).toEqual([{ to: 1, message: lost }]);
    sender.isMember = false;
    sender.sending.onRequest(1, { ...asked, transfer: 5, part: 0 });
    expect(sender.sent).toEqual([{ to: 1, message: lost }]);
    expect(sender.storage.openViews).toBe(0);
  });

  it("gets snapshot-lost while a snapshot replaces the sender's own state", () => {
    const sender = new Side();
    const request = { ...asked, transfer: 5, part: 0 } as const;
    sender.isBeingReplaced = true;
    sender.sending.onRequest(1, request);
    expect(sender.sent.splice(0)).toMatchObject([{ message: { type: 'snapshot-lost' } }]);
    sender.isBeingReplaced = false;
    sender.sending.onRequest(1, request);
    expect(sender.sent).toMatchObject([{ message: { type: 'snapshot-part' } }]);
  });

  it('releases its storage when the node stops or the receiver starts over', () => {
    const pair = new Pair();
    for (const transfer of [5, 6, 7]) {
      pair.sender.sending.onRequest(1, { ...asked, transfer, part: 0 });
      expect(pair.sender.storage.openViews).toBe(1);
    }
    pair.receiver.receiving.fetch(GROUP, 2, 10);
    pair.sender.sending.stop();
    pair.receiver.receiving.stop();
    expect(pair.sender.storage.openViews).toBe(0);
    expect(pair.receiver.storage.aborted).toBe(1);
  });
});

it('the sender lists a transfer by name only while the transfer reads the storage', () => {
  const { sending } = new Pair().sender;
  sending.onRequest(1, { ...asked, transfer: 7, part: 0 });
  expect(sending.names).toEqual(['transfer 7 of group 3 to n1']);
  for (let part = 1; part < 10; part += 1) sending.onRequest(1, { ...asked, transfer: 7, part });
  expect(sending.names).toEqual([]);
});
