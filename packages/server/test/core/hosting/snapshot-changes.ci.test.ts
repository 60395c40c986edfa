/** A snapshot transfer follows the flushes of its sender. */
import type { GroupId, KeyRange } from '@kvorum/common';
import { decodeUtf8, encodeCommands, MetricsRegistry, settingsWith, Writer } from '@kvorum/common';
import { ManualClock, MemoryStateStorage } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { expectMark } from '@kvorum/test-support/core/expect-mark';
import { at, MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b, put, setHistory } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import type { PeerMessage, StateRecord, StateSnapshot } from '../../../src/core/index.ts';
import type { LogState } from '../../../src/core/replication/applied-view.ts';
import { decodePeerFrame, writePeerMessage } from '../../../src/core/messages/peer-codec.ts';
import { SnapshotReceiver } from '../../../src/core/hosting/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../../src/core/hosting/transfer/snapshot-sender.ts';
import { isInstalledRecord } from '../../../src/core/state/group-state.ts';
import { SIDE_RECORD } from '../../../src/core/state/side-records.ts';
import { MACHINE_RECORD } from '../../../src/core/state/state-machine.ts';
import { spansOf } from '../../../src/core/storage/record-span.ts';

const GROUP = 1;
const TOMBSTONE = new Uint8Array();

/** Keys in ascending order, and whether each is deleted. Those from 8 on are records that a replica loads. */
const changes = fc
  .uniqueArray(fc.tuple(fc.nat(11), fc.boolean()), { selector: ([key]) => key, size: 'max', maxLength: 12 })
  .map((all) => all.sort(([a], [b]) => a - b));
type Changes = typeof changes extends fc.Arbitrary<infer T> ? T : never;

const event = fc.oneof(
  { weight: 10, arbitrary: fc.constantFrom('deliver' as const) },
  { weight: 3, arbitrary: changes },
  { weight: 2, arbitrary: fc.constantFrom('restart', 'restart the receiver', 'miss a flush', 'slow disk') },
);

const linesOf = (records: readonly StateRecord[]): string[] =>
  records.filter(({ value }) => value?.length !== 0).map(({ key, value }) => `${key.join()}=${value?.join()}`);

/**
 * Yields an empty value as a tombstone, as the LSM tree does for a deleted key. While it is cold, a read waits for
 * `load`.
 */
class SenderStorage extends MemoryStateStorage {
  isSlow = false;
  load = (): void => undefined;

  override snapshot(group: GroupId, range?: KeyRange): StateSnapshot {
    const view = super.snapshot(group, range);
    return {
      next: (bytes) => view.next(bytes).map(({ key, value }) => ({ key, value: value?.length ? value : undefined })),
      close: () => view.close(),
    };
  }

  prefetch(onLoaded: () => void) {
    const attempt = <T>(read: () => T): T | undefined => {
      if (!this.isSlow) return read();
      prefetch.isLoading = true;
      this.load = () => {
        this.isSlow = prefetch.isLoading = false;
        onLoaded();
      };
      return undefined;
    };
    const prefetch = { isLoading: false, attempt, complete: <T>(read: () => T): T => read() };
    return prefetch;
  }
}

class Transfer {
  readonly stored = new SenderStorage();
  readonly received = new MemoryStateStorage();
  /** The sender's state at each position. */
  readonly states: string[][] = [[]];
  installed: { index: number; proof: string; loaded: string[] } | undefined;
  readonly #settings;
  readonly #clock = new ManualClock();
  readonly #startReceiver: () => SnapshotReceiver;
  #receiver: SnapshotReceiver;
  readonly #sender: SnapshotSender;
  #packets: PeerMessage[] = [];
  #incarnation = 1;
  #durableIndex = 0;
  /** The size that every request names; 0 for none. */
  readonly #partBytes: number;

  constructor(
    first: Changes,
    limits: { snapshotChunkBytes: number; flushBytesPerNode: number; retainedForSnapshotBytesMax?: number },
    partBytes = 0,
  ) {
    this.#partBytes = partBytes;
    this.#settings = settingsWith({ limits });
    this.received.commits.immediate = true;
    const applied = {
      storedIndex: () => this.states.length - 1,
      snapshotProof: () => b(`proof of ${this.states.length - 1}`),
      checkSnapshotRecord: () => undefined,
      canInstall: (index, proof, records) => {
        const loaded = linesOf(records.filter((record) => !isInstalledRecord(record)));
        this.installed = { index, proof: decodeUtf8(proof), loaded };
        return true;
      },
      beginReplacement: () => true,
    } satisfies Partial<LogState>;
    Object.defineProperty(applied, 'durableIndex', { get: () => this.#durableIndex });
    const host = {
      send: (_: number, message: PeerMessage) => {
        const writer = new Writer();
        const size = message.type === 'snapshot-request' && this.#partBytes > 0 && { bytes: this.#partBytes };
        writePeerMessage(writer, { ...message, ...size });
        if (message.type !== 'snapshot-retain') this.#packets.push(...decodePeerFrame(writer.finish()));
      },
      applied: () => applied as unknown as LogState,
      isDelayed: () => false,
      othersOf: () => [2],
      incarnationOf: () => this.#incarnation,
      isAlive: () => true,
      seesLeader: () => true,
      onInstalled: () => undefined,
    };
    const metrics = new MetricsRegistry();
    this.#sender = new SnapshotSender(this.stored, host, this.#settings, metrics);
    const ports = { clock: this.#clock, stateStorage: this.received };
    this.#startReceiver = () => new SnapshotReceiver(ports, host, 100 * this.#incarnation, this.#settings, metrics);
    this.#receiver = this.#startReceiver();
    this.flush(first);
    this.#receiver.fetch(GROUP, 2, 1);
  }

  flush(keys: Changes, isTold = true): void {
    const records = keys.map(([key, isDeleted]) => ({
      key: key < 8 ? Uint8Array.of(MACHINE_RECORD, key) : Uint8Array.of(SIDE_RECORD, 2, key),
      value: isDeleted ? undefined : Uint8Array.of(this.states.length),
    }));
    this.stored.write(
      GROUP,
      records.map(({ key, value = TOMBSTONE }) => ({ key, value })),
    );
    this.states.push(linesOf(this.stored.dump(GROUP)));
    if (isTold) this.#sender.onFlushed({ group: GROUP, records: spansOf(records) });
    this.#durableIndex += 1;
  }

  deliver(): void {
    const message = this.#packets.shift();
    if (message === undefined) this.stored.load();
    else if (message.type === 'snapshot-request') this.#sender.onRequest(1, message);
    else if (message.type === 'snapshot-inventory') this.#sender.onInventory(1, message);
    else if (message.type === 'snapshot-part') this.#receiver.onPart(2, message);
    this.#clock.advance(1000);
  }

  /** The leader's log begins at this position. */
  offer(index: number): void {
    this.#receiver.fetch(GROUP, 2, index);
  }

  restartReceiver(): void {
    this.#receiver.stop();
    this.#packets = [];
    this.#incarnation += 1;
    this.#receiver = this.#startReceiver();
    this.#receiver.fetch(GROUP, 2, 1);
  }

  restartSender(): void {
    this.#sender.stop();
    this.#packets = [];
    this.#incarnation += 1;
    this.#receiver.onHeartbeatRound();
    this.#receiver.fetch(GROUP, 2, 1);
  }
}

it('a transfer installs the state of one position, whatever is flushed or interrupted meanwhile', () => {
  const limits = fc.record({
    snapshotChunkBytes: fc.constantFrom(1, 1, 8, 200),
    flushBytesPerNode: fc.constantFrom(1000, 1e6, 1e6),
  });
  let followed = 0;
  const events = fc.array(event, { maxLength: 80, size: 'max' });
  const sizes = fc.constantFrom(0, 0, 600, 1100);
  const property = fc.property(changes, limits, sizes, events, (first, limits, partBytes, events) => {
    const transfer = new Transfer(first, limits, partBytes);
    for (const each of [...events, ...Array<'deliver'>(1000).fill('deliver')]) {
      if (transfer.installed !== undefined) break;
      if (each === 'deliver') transfer.deliver();
      else if (each === 'restart') transfer.restartSender();
      else if (each === 'restart the receiver') transfer.restartReceiver();
      else if (each === 'slow disk') transfer.stored.isSlow = true;
      else if (each === 'miss a flush') transfer.flush([[0, false]], false);
      else transfer.flush(each);
    }
    const { index = 0, proof, loaded } = transfer.installed ?? {};
    const state = transfer.states[index] ?? [];
    expect(proof).toBe(`proof of ${index}`);
    expect(linesOf(transfer.received.dump(GROUP).filter((record) => !isInstalledRecord(record)))).toEqual(state);
    expect(loaded).toEqual(state.filter((line) => line.startsWith(`${SIDE_RECORD},`)));
    if (index > 3) followed += 1;
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(600) });
  expect(followed).toBeGreaterThan(runsOf(100));
});

it('a transfer stays at its position once the queued changes would exceed their bound', () => {
  const all: Changes = [0, 1, 2, 3].map((key) => [key, false]);
  const transfer = new Transfer(all, { snapshotChunkBytes: 1, flushBytesPerNode: 2000 });
  transfer.deliver();
  // Each flush queues 256 bytes for its part, and 259 for the only key that was sent.
  for (let flush = 0; flush < 10; flush += 1) transfer.flush(all);
  while (transfer.installed === undefined) transfer.deliver();
  expect(transfer.installed.index).toBe(1 + 3);
});

it('a transfer ends although each flush exceeds that bound, and the log is too short for a whole pass', () => {
  const all: Changes = Array.from({ length: 100 }, (_, key) => [key, false]);
  const transfer = new Transfer(all, { snapshotChunkBytes: 1, flushBytesPerNode: 1000 });
  let messages = 0;
  for (; transfer.installed === undefined && messages < 5000; messages += 1) {
    transfer.deliver();
    if (messages % 30 !== 0) continue;
    transfer.flush(all.slice(0, 4));
    transfer.offer(transfer.states.length - 3);
  }
  const { index = 0 } = transfer.installed ?? {};
  expect(index).toBeGreaterThanOrEqual(transfer.states.length - 3);
  const received = transfer.received.dump(GROUP).filter((record) => !isInstalledRecord(record));
  expect(linesOf(received)).toEqual(transfer.states[index]);
});

it.each([
  ['no history', { isEnabled: false }, { flushBytes: 2000, writesMax: 600, bytesMax: 1.2 * 60_000 }],
  // Only what was written before the copy reached the history is copied at its pace. Each put records two values.
  ['a history that grows faster than it', {}, { flushBytes: 1000, writesMax: 1400, bytesMax: 2 * 300_000 }],
])(
  'a move finishes with a short log, although its copy outlasts the retention many times, with %s',
  { tags: 'release' },
  (_, history, { flushBytes, writesMax, bytesMax }) => {
    expectMark('snapshot-followed-flush');
    const log = {
      sharesPerGroupMax: 1,
      retainedEntriesMax: 2,
      retainedBytesMax: 1000,
      retainedForSnapshotBytesMax: 30_000,
      flushBytes,
    };
    const limits = { ...log, snapshotChunkBytes: 1000, snapshotBytesPerSecond: 10_000 };
    const cluster = MemoryCluster.form(3, { partitions: 1, settings: settingsWith({ limits }) });
    const opened = cluster.ask(1, toGroup({ type: 'open-session', group: GROUP }));
    const session = opened?.type === 'session' ? opened.session : 0;
    let sequence = 0;
    const write = (command = put(`key ${(sequence * 7) % 60}`, `${sequence}`.repeat(1000).slice(0, 1000))): void => {
      const commands = encodeCommands([{ sequence: (sequence += 1), command }]);
      cluster.ask(1, toGroup({ type: 'execute', group: GROUP, session, floor: sequence, after: 0, commands }));
    };
    write(setHistory(history));
    while (sequence < 70) write();
    const { node, metrics, stateStorage } = cluster.startSpare(4);
    cluster.request(1, { type: 'add', addresses: [at(4)] });
    cluster.request(1, { type: 'drain', nodes: [3] });
    const copiedBytes = (): number => metrics.value('snapshot_bytes_total', { direction: 'received' }) ?? 0;
    let entriesMax = 0;
    while (!cluster.layout.groups[GROUP]?.members.includes(node.id) && sequence < writesMax) {
      write();
      const { logLength = 0, compactedIndex = 0 } = cluster.server(1).node.group(GROUP)?.log ?? {};
      entriesMax = Math.max(entriesMax, logLength - compactedIndex);
    }
    expect(sequence).toSatisfy((writes: number) => writes > 70 + 3 * 30 && writes < writesMax);
    expect(entriesMax).toBeLessThan(30);
    expect(copiedBytes()).toBeLessThan(bytesMax);
    cluster.run(2000);
    expect(linesOf(stateStorage.dump(GROUP))).toEqual(linesOf(cluster.server(1).stateStorage.dump(GROUP)));
  },
);
