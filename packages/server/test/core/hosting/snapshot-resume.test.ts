/**
 * A snapshot transfer is interrupted after every part in turn. The receiver must install exactly the state of one log
 * position, although keys are prefixes of each other and differ only in their lowest and highest bytes.
 */
import type { GroupId, KeyRange, NodeId } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock, MemoryStateStorage } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { b } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import type { AppliedState, PeerMessage, StateRecord, StateSnapshot } from '../../../src/core/index.ts';
import { SnapshotReceiver } from '../../../src/core/hosting/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../../src/core/hosting/transfer/snapshot-sender.ts';
import { installedRecord, isInstalledRecord } from '../../../src/core/state/group-state.ts';
import { MACHINE_RECORD } from '../../../src/core/state/state-machine.ts';

const GROUP = 3;
const RECEIVER = 1;
const SENDERS = [2, 3];
const FIRST_INDEX = 10;
const OLD_STATE = [{ key: Uint8Array.of(MACHINE_RECORD, 7), value: b('old') }];

const entries = fc.uniqueArray(
  fc.record({
    suffix: fc.array(fc.constantFrom(0x00, 0x01, 0xff), { maxLength: 3 }),
    isDeleted: fc.constantFrom(false, false, false, true),
  }),
  { selector: ({ suffix }) => suffix.join(), maxLength: 16, size: 'max' },
);
const interruption = fc.record({
  sender: fc.constantFrom('restarts', 'dies'),
  /** Whether the group applies more entries meanwhile, so that the sender must compare or start over. */
  advances: fc.constantFrom(false, false, true),
});
const scenario = fc.record({
  /** The state at each log position from FIRST_INDEX on. */
  states: fc.tuple(entries, entries, entries),
  chunkBytes: fc.constantFrom(1, 1, 8, 20),
  interruptions: fc.tuple(interruption, interruption),
  partsBetween: fc.integer({ min: 1, max: 4 }),
  reorders: fc.boolean(),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

/** Yields an empty value as a tombstone, as the LSM tree does for a deleted key. */
class StorageWithTombstones extends MemoryStateStorage {
  override snapshot(group: GroupId, range?: KeyRange): StateSnapshot {
    const view = super.snapshot(group, range);
    return {
      next: (maxBytes) =>
        view.next(maxBytes).map(({ key, value }) => ({ key, value: value?.length ? value : undefined })),
      close: () => view.close(),
    };
  }
}

const proofOf = (index: number): Uint8Array => b(`proof of ${index}`);

function appliedAt(index: number): AppliedState {
  return {
    revision: 0,
    query: () => ({ type: 'value', found: undefined }),
    isBehind: false,
    hasUnflushed: false,
    unflushedBytes: 0,
    storedIndex: () => index,
    startFlush: () => undefined,
    isBeingReplaced: false,
    snapshotProof: () => proofOf(index),
    entryOf: ({ key }) => ({ key, version: 0, value: undefined }),
    checkSnapshotRecord: () => undefined,
    canInstall: () => true,
    beginReplacement: () => true,
  };
}

function linesOf(records: readonly StateRecord[]): string[] {
  return records.map(({ key, value }) => `${key.join()}=${value?.join()}`).sort();
}

interface Packet {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: PeerMessage;
}

/** One receiver, and two senders that hold the same state. */
class Transfer {
  readonly received = new MemoryStateStorage();
  /** The records of all parts that were delivered in time. */
  readonly delivered: StateRecord[] = [];
  isInstalled = false;
  index = FIRST_INDEX;
  readonly #scenario: Scenario;
  readonly #settings;
  readonly #clock = new ManualClock();
  readonly #metrics = new MetricsRegistry();
  readonly #receiver: SnapshotReceiver;
  #senders = new Map<NodeId, SnapshotSender>();
  #packets: Packet[] = [];
  /** Parts that were in flight at the last interruption. They arrive after the transfer has resumed. */
  #late: Packet[] = [];
  #incarnation = 1;
  #asked: NodeId = 0;
  #dead: NodeId = 0;

  constructor(given: Scenario) {
    this.#scenario = given;
    this.#settings = {
      ...defaultSettings,
      limits: { ...defaultSettings.limits, snapshotChunkBytes: given.chunkBytes },
    };
    this.received.commits.immediate = true;
    this.received.write(GROUP, OLD_STATE);
    const host = {
      send: (to: NodeId, message: PeerMessage) => {
        if (message.type === 'snapshot-retain') return;
        this.#asked = to;
        this.#packets.push({ from: RECEIVER, to, message });
      },
      applied: () => appliedAt(0),
      isDelayed: () => false,
      othersOf: () => SENDERS,
      incarnationOf: () => this.#incarnation,
      isAlive: (node: NodeId) => node !== this.#dead,
      seesLeader: () => true,
      onInstalled: () => (this.isInstalled = true),
    };
    const ports = { clock: this.#clock, stateStorage: this.received };
    this.#receiver = new SnapshotReceiver(ports, host, 100, this.#settings, this.#metrics);
    this.#startSenders();
    this.#receiver.fetch(GROUP, 2, FIRST_INDEX);
  }

  /** What the senders hold now, tombstones included. */
  get state(): StateRecord[] {
    return (this.#scenario.states[this.index - FIRST_INDEX] ?? []).map(({ suffix, isDeleted }) => ({
      key: Uint8Array.of(MACHINE_RECORD, ...suffix),
      value: isDeleted ? new Uint8Array() : Uint8Array.of(this.index, suffix.length),
    }));
  }

  /** Delivers so many parts, or all that are left. */
  deliver(parts: number): void {
    for (let left = parts; left > 0 && !this.isInstalled;) {
      const packet = this.#scenario.reorders ? this.#packets.pop() : this.#packets.shift();
      if (packet === undefined) throw new Error('the transfer makes no progress');
      if (packet.message.type === 'snapshot-part') {
        expect(linesOf(this.received.dump(GROUP))).toEqual(linesOf(OLD_STATE));
        this.delivered.push(...packet.message.records);
        left -= 1;
      }
      for (const each of [...this.#late.splice(0), packet]) this.#receive(each);
    }
  }

  interrupt({ sender, advances }: Scenario['interruptions'][number]): void {
    if (this.isInstalled) return;
    this.#late = this.#packets.filter(({ to }) => to === RECEIVER);
    this.#packets = [];
    this.#dead = sender === 'dies' ? this.#asked : 0;
    this.#incarnation += 1;
    if (advances) this.index += 1;
    this.#startSenders();
    this.#receiver.onHeartbeatRound();
    // The leader repeats its offer.
    this.#receiver.fetch(GROUP, this.#dead === 2 ? 3 : 2, FIRST_INDEX);
  }

  #startSenders(): void {
    const storage = new StorageWithTombstones();
    // The senders once installed a snapshot themselves.
    storage.write(GROUP, [installedRecord(proofOf(0)), ...this.state]);
    const start = (from: NodeId): SnapshotSender => {
      const send = (to: NodeId, message: PeerMessage): void => void this.#packets.push({ from, to, message });
      const host = { send, applied: () => appliedAt(this.index), isDelayed: () => false };
      return new SnapshotSender(storage, host, this.#settings, this.#metrics);
    };
    this.#senders = new Map(SENDERS.map((node) => [node, start(node)]));
  }

  #receive({ from, to, message }: Packet): void {
    if (message.type === 'snapshot-request') this.#senders.get(to)?.onRequest(from, message);
    else if (message.type === 'snapshot-inventory') this.#senders.get(to)?.onInventory(from, message);
    else if (message.type === 'snapshot-part') this.#receiver.onPart(from, message);
    else if (message.type === 'snapshot-lost') this.#receiver.onLost(from, message);
    // Longer than the rate limit delays a whole window.
    this.#clock.advance(1000);
  }
}

it('a transfer that is interrupted after any part installs the state of one position', () => {
  let resumed = 0;
  const property = fc.property(scenario, (given) => {
    const [first, second] = given.interruptions;
    for (let boundary = 0; ; boundary += 1) {
      const transfer = new Transfer(given);
      transfer.deliver(boundary);
      if (transfer.isInstalled) return;
      transfer.interrupt(first);
      transfer.deliver(given.partsBetween);
      transfer.interrupt(second);
      transfer.deliver(100);

      const live = transfer.state.filter(({ value }) => value?.length !== 0);
      const expected = [installedRecord(proofOf(transfer.index)), ...live];
      expect(linesOf(transfer.received.dump(GROUP)), `after part ${boundary}`).toEqual(linesOf(expected));
      // Reordered parts are dropped at an interruption, and a part of tombstones only resumes at the first key.
      if (transfer.index > FIRST_INDEX || given.reorders || transfer.delivered.some(isInstalledRecord)) continue;
      expect(linesOf(transfer.delivered), 'no record is sent twice').toEqual(linesOf(live));
      resumed += 1;
    }
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(150) });
  expect(resumed).toBeGreaterThan(runsOf(50));
});
