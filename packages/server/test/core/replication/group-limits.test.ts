import { defaultLimits, settingsWith } from '@kvorum/common';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { execute, Rig } from '@kvorum/test-support/core/rig';
import { toGroup } from '@kvorum/test-support/core/secured-cluster';
import { b } from '@kvorum/test-support/core/values';
import { describe, expect, it, vi } from 'vitest';
import { limitsWithin } from '../../../src/config/memory-shares.ts';
import { Prolongations } from '../../../src/core/replication/contention/prolongations.ts';
import { ReservationGaps } from '../../../src/core/replication/contention/reservation-gaps.ts';
import { Reservations } from '../../../src/core/replication/contention/reservations.ts';
import { GroupLimits } from '../../../src/core/support/group-limits.ts';
import { fitToVolume } from '../../../src/core/storage/fit-to-volume.ts';

const MIB = 2 ** 20;

function limitsOf(partitions: number, budgetMib = 1024): GroupLimits {
  const counts = { partitions: () => partitions, hostedGroups: () => partitions };
  return new GroupLimits({ ...defaultLimits, ...limitsWithin(budgetMib * MIB) }, counts);
}

it('leaves the stated limits to each of twelve partitions', () => {
  expect(limitsOf(12)).toMatchObject({
    pendingBytesMax: defaultLimits.pendingBytesPerGroupMax,
    pendingCommandsMax: defaultLimits.pendingCommandsPerGroupMax,
    pendingReadsMax: defaultLimits.pendingReadsPerGroupMax,
    acceptsInFlightMax: defaultLimits.acceptsInFlightMax,
    retainedBytesMax: defaultLimits.retainedBytesMax,
    retainedEntriesMax: defaultLimits.retainedEntriesMax,
    ringBytesMax: defaultLimits.watchHistoryBytesPerGroupMax,
  });
});

it.each([256, 512, 1024, 8192])('keeps the logs and undecided commands within a budget of %d MiB', (budgetMib) => {
  const { retainedBytesPerNodeMax, peerBacklogBytesMax } = limitsWithin(budgetMib * MIB);
  for (const partitions of [1, 2, 5, 12, 96]) {
    const { retainedBytesMax, pendingBytesMax } = limitsOf(partitions, budgetMib);
    expect(Math.floor(2 * partitions * retainedBytesMax)).toBeLessThanOrEqual(retainedBytesPerNodeMax);
    expect(pendingBytesMax).toBeLessThan(peerBacklogBytesMax);
  }
});

it('gives the only partition four shares at the smallest budget', () => {
  expect(limitsOf(1, 256).pendingReadsMax).toBe(4 * defaultLimits.pendingReadsPerGroupMax);
});

it('lets the logs take as much of a small volume with one partition as with twelve', () => {
  const space = { totalBytes: 64 * MIB, freeBytes: 16 * MIB, reserveBytes: 6 * MIB };
  const tailsOf = (partitions: number): number => {
    const { limits } = fitToVolume(settingsWith(), space, () => limitsOf(partitions).allShares);
    return partitions * new GroupLimits(limits, { partitions: () => partitions }).retainedBytesMax;
  };
  expect(tailsOf(1)).toBe(tailsOf(12));
});

it('a node keeps the log of twelve partitions for its only one, and trims it after a split', () => {
  const settings = settingsWith({ limits: { retainedEntriesMax: 2 } });
  const cluster = MemoryCluster.form(1, { partitions: 1, settings });
  const entriesAfterWrites = (): number => {
    for (let count = 0; count < 60; count += 1) cluster.ask(1, toGroup({ type: 'open-session', group: 1 }));
    cluster.run(3000);
    const { logLength, compactedIndex } = cluster.server(1).node.group(1).log;
    return logLength - compactedIndex;
  };
  expect(entriesAfterWrites()).toBe(24);
  cluster.split(6);
  expect(entriesAfterWrites()).toBe(4);
});

describe.each([
  [12, 1],
  [1, 12],
])('one of %d partitions has %d shares', (partitions, shares) => {
  it('of the prolongations of large transactions', () => {
    const prolongations = new Prolongations(limitsOf(partitions), { bytes: 0 });
    for (let name = 0; name < 1000; name += 1) prolongations.prolong(String(name), ['key'], 0, Infinity);
    expect(prolongations.size).toBe(64 * shares);
  });

  it('of the gaps for writers that cannot reserve', () => {
    const gaps = new ReservationGaps(limitsOf(partitions), defaultLimits.keyBytesMax);
    const locks = { shared: [], exclusive: ['key'] };
    for (let name = 0; name < 13_000; name += 1) gaps.open(String(name), locks, () => undefined);
    expect(gaps.size).toBe(1024 * shares);
  });

  it('of the size of reservations', () => {
    const seat = { clock: { monotonicMs: () => 0 }, settings: settingsWith(), limits: limitsOf(partitions) };
    const host = { inFlight: () => [], pass: vi.fn(), served: vi.fn(), wake: vi.fn() };
    const reservations = new Reservations(new Rig().state.coordination, seat, host);
    const writes = Array.from({ length: 64 }, () => new Uint8Array(1024));
    const request = { ...execute([{ type: 'reserve', key: b('key'), reads: [], writes }]), session: 1 };
    const refuse = vi.fn();
    for (let name = 1; name <= 50; name += 1) reservations.take({ ...request, reservation: name }, { reply: refuse });
    // A session may have a quarter of each MiB.
    expect(50 - refuse.mock.calls.length).toBe(Math.ceil((shares * MIB) / 4 / request.commands.weight));
  });
});
