import type { Limits } from '@kvorum/common';
import { MetricsRegistry, settingsWith } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { describe, expect, it } from 'vitest';
import { limitsWithin, MEMORY_BYTES_MIN } from '../../../src/config/memory-shares.ts';
import { transferRate } from '../../../src/config/values.ts';
import type { PeerMessage } from '../../../src/core/index.ts';
import { recordBytes } from '../../../src/core/hosting/transfer/parts.ts';
import { SnapshotReceiver } from '../../../src/core/hosting/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../../src/core/hosting/transfer/snapshot-sender.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const ROUND_MS = 100;

/**
 * Copies a group in virtual time. Rates are in MiB/s. The link is a queue, and the disk takes `syncMs` more for each
 * write.
 */
function copy({
  mib = 50,
  valueBytes = 64 * KIB,
  roundTripMs = 1,
  linkRate = 1000,
  diskRate = 200,
  syncMs = 1,
  hasSmallParts = false,
  limits = {} as Partial<Limits>,
  senderLimits = {} as Partial<Limits>,
}) {
  const clock = new ManualClock();
  const value = new Uint8Array(valueBytes);
  const count = (mib * MIB) / valueBytes;
  const seen = { writingMs: 0, writeBytesMax: 0, queuedMsMax: 0, partBytesMax: 0, views: 0 };
  const startMs = clock.monotonicMs();
  let tookMs: number | undefined;
  let linkFreeMs = 0;
  let written = 0;
  const storage = {
    snapshot: () => {
      let read = 0;
      seen.views += 1;
      const next = () => (read++ < count ? [{ key: Uint8Array.of(1, read >> 8, read), value }] : []);
      return { next, close: () => undefined };
    },
    install: () => ({
      add: (records, done) => {
        const ms = syncMs + (1000 * recordBytes(records)) / (diskRate * MIB);
        written += records.filter((record) => record.value === value).length;
        seen.writingMs += ms;
        seen.writeBytesMax = Math.max(seen.writeBytesMax, recordBytes(records));
        clock.setTimer(ms, done);
      },
      finish: (done) => done(),
      abort: () => undefined,
    }),
  };
  const send = (_: number, message: PeerMessage): void => {
    if (message.type === 'snapshot-request') {
      const request = hasSmallParts ? { ...message, bytes: undefined } : message;
      clock.setTimer(roundTripMs / 2, () => sender.onRequest(1, request));
    }
    if (message.type !== 'snapshot-part') return;
    const bytes = recordBytes(message.records);
    linkFreeMs = Math.max(linkFreeMs, clock.monotonicMs()) + (1000 * bytes) / (linkRate * MIB);
    const queuedMs = linkFreeMs - clock.monotonicMs();
    seen.queuedMsMax = Math.max(seen.queuedMsMax, queuedMs);
    seen.partBytesMax = Math.max(seen.partBytesMax, bytes);
    clock.setTimer(queuedMs + roundTripMs / 2, () => receiver.onPart(2, message));
  };
  const applied = {
    storedIndex: () => 1,
    snapshotProof: () => new Uint8Array(),
    checkSnapshotRecord: () => undefined,
    canInstall: () => true,
    beginReplacement: () => true,
  };
  const host = {
    send,
    applied: () => applied,
    isDelayed: () => false,
    othersOf: () => [2],
    incarnationOf: () => 1,
    isAlive: () => true,
    onInstalled: () => (tookMs = clock.monotonicMs() - startMs),
  };
  const metrics = new MetricsRegistry();
  const sender = new SnapshotSender(storage, host, settingsWith({ limits: senderLimits }), metrics);
  const receiver = new SnapshotReceiver({ clock, stateStorage: storage }, host, 1, settingsWith({ limits }), metrics);
  receiver.fetch(1, 2, 1);
  for (let round = 0; round < 10_000 && tookMs === undefined; round += 1) {
    clock.advance(ROUND_MS);
    receiver.onHeartbeatRound();
    sender.onHeartbeatRound();
  }
  expect(written).toBe(count);
  return { ...seen, rate: (1000 * mib) / tookMs, diskShare: seen.writingMs / tookMs };
}

describe('a replica snapshot', () => {
  it('takes about half of the time of a fast disk', () => {
    const { rate, diskShare } = copy({ mib: 100 });
    expect(rate).toBeGreaterThan(75);
    expect(diskShare).toBeLessThan(0.55);
  });

  it('puts more than a window of small parts into each write of a busy disk, within the memory budget', () => {
    const busy = { syncMs: 200, hasSmallParts: true };
    expect(copy(busy).writeBytesMax).toSatisfy((bytes) => bytes > 3 * MIB && bytes <= 4 * MIB);
    expect(copy({ ...busy, mib: 5, limits: limitsWithin(MEMORY_BYTES_MIN) }).writeBytesMax).toBeLessThan(640 * KIB);
  });

  it('fills most of a link with a long round trip', () => {
    const { rate, queuedMsMax } = copy({ mib: 150, roundTripMs: 300, linkRate: 12 });
    expect(rate).toBeGreaterThan(8);
    expect(queuedMsMax).toBeLessThan(300);
  });

  it('keeps parts of one chunk on a thin link', () => {
    expect(copy({ mib: 5, linkRate: 0.25 }).partBytesMax).toBeLessThan(65 * KIB);
  });

  it('queues less than 40 ms of data on a link that it saturates', () => {
    const { rate, queuedMsMax } = copy({ linkRate: 20 });
    expect(rate).toBeGreaterThan(17);
    expect(queuedMsMax).toBeLessThan(40);
  });

  it.each(['limits', 'senderLimits'])('keeps its parts within the smallest memory budget in %s', (side) => {
    const { partBytesMax } = copy({ mib: 20, roundTripMs: 300, [side]: limitsWithin(MEMORY_BYTES_MIN) });
    expect(partBytesMax).toBeLessThanOrEqual(320 * KIB);
  });

  it.each([1, 8, 30])('runs at a ceiling of %i MiB/s', (ceiling) => {
    const { rate } = copy({ limits: { snapshotBytesPerSecond: ceiling * MIB } });
    expect(rate / ceiling).toBeCloseTo(1, 1);
  });

  it('stays open at its sender through pauses that exceed the idle timeout', () => {
    expect(copy({ mib: 8, valueBytes: MIB, limits: { snapshotBytesPerSecond: 64 * KIB } }).views).toBe(1);
  });
});

describe('--transfer-rate', () => {
  it.each(['20M', '20MiB', '20MiB/s'])('accepts %s', (text) => {
    expect(transferRate(text)).toBe(20 * MIB);
  });

  it.each(['', '0', '20', '1KiB', '-5M', '100Mbit', '20M/h', '99999P'])('refuses "%s"', (text) => {
    expect(() => transferRate(text)).toThrow('at least 64KiB');
  });
});
